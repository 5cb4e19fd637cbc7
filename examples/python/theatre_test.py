import pytest

import theatre
import troupe
from theatre import Hall, Seat
from troupe.testing import explore, wait_until


def test_a_seat_is_held_once_and_released_by_its_timer(troupe_cluster):
    troupe_cluster.start_worker(theatre.__file__)
    client = troupe_cluster.client
    assert client.ref("theatre/Seat", "a1").call("hold", guest="Ann") == "a1 is yours"
    with pytest.raises(troupe.Error, match="held by Ann"):
        client.ref("theatre/Seat", "a1").call("hold", guest="Bo")
    client.ref("theatre/Seat", "a2").call("hold", guest="Bo", seconds=0)
    wait_until(lambda: list(client.keys("theatre/Seat")) == ["a1"])
    wait_until(lambda: client.ref("theatre/Hall", "main").call("show") == 1)


def try_holds(t):
    t.may_call(Seat, ["a1", "a2"], Seat.hold, guest=lambda: t.pick(["Ann", "Bo"]),
               seconds=lambda: t.number(0, 600))
    t.always(Hall, "counts at most both seats", lambda hall: 0 <= hall.held <= 2)

    t.run()

    t.check("every hold expires", not t.actors(Seat) and t.state(Hall, "main").held == 0)


def test_no_plan_leaves_a_seat_held():
    explore("theatre", theatre.app, try_holds, seeds=3)  # Try 1,000.
