from pathlib import Path

import pytest

import troupe
from troupe.testing import wait_until


def test_a_seat_is_held_once_and_released_by_its_timer(troupe_cluster):
    troupe_cluster.start_worker(Path(__file__).with_name("theatre.py"))
    client = troupe_cluster.client
    assert client.ref("theatre/Seat", "a1").call("hold", guest="Ann") == "a1 is yours"
    with pytest.raises(troupe.Error, match="held by Ann"):
        client.ref("theatre/Seat", "a1").call("hold", guest="Bo")
    client.ref("theatre/Seat", "a2").call("hold", guest="Bo", seconds=0)
    wait_until(lambda: list(client.keys("theatre/Seat")) == ["a1"])
    wait_until(lambda: client.ref("theatre/Hall", "main").call("show") == 1)
