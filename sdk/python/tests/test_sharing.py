"""What a worker does so that several can share an app's work."""

import asyncio
import threading
from typing import Any

import pytest

import troupe
from test_exchanges import Dealer, node, run
from troupe._backoff import pause_ms
from troupe._worker.threads import Threads
from troupe.testing import wait_until

app = troupe.App("a")


@app.actor(name="Probe", retry_exceptions=True)
class Failing:
    @troupe.api
    def fail(self, c: troupe.Context) -> None:
        raise ConnectionError("down")


@app.workflow
async def render(w: troupe.Workflow) -> None:
    pass


def serve(dealer: Dealer, results: int, **options: Any) -> None:
    async def scenario() -> None:
        async with node(dealer.respond) as endpoints:
            dealer.worker = asyncio.create_task(app.serve(endpoints=endpoints, **options))
            await dealer.until(lambda: len(dealer.requests) > 1 and len(dealer.results) == results)
            dealer.worker.cancel()
            await asyncio.wait([dealer.worker])

    run(scenario())


@pytest.mark.parametrize("types, listed", [
    (None, None), ([Failing, "Probe"], "Probe"), ([render], "render,render_step")])
def test_every_exchange_names_the_served_types(types: Any, listed: str | None) -> None:
    dealer = Dealer()
    serve(dealer, 0, types=types)
    assert {each.get("types") for each in dealer.requests if "finished" in each} == {listed}


@pytest.mark.parametrize("types", [[], "Probe", ["Failing"], [int], [None]])
def test_types_that_the_app_lacks_are_rejected(types: Any) -> None:
    with pytest.raises(ValueError, match="types"):
        serve(Dealer(), 0, types=types)


def test_handlers_that_fail_together_get_different_pauses() -> None:
    dealer = Dealer(*((str(n), "fail", False) for n in range(20)))
    for turn in dealer.turns:
        turn["items"][0]["attempt"] = 5
    serve(dealer, 20)
    assert len({result["retry_ms"] for result, in dealer.results.values()}) > 10


@pytest.mark.parametrize("attempts, pauses", [
    (1, range(4, 7)), (3, range(8, 25)), (1000, range(20, 41))])
def test_jitter_stays_within_the_bounds(attempts: int, pauses: range) -> None:
    assert {pause_ms(attempts, 4, 40, has_jitter=True) for _ in range(1000)} == set(pauses)


def test_threads_are_bounded_and_end_when_idle() -> None:
    gate = threading.Event()
    used: list[threading.Thread] = []

    def block(_: int) -> None:
        used.append(threading.current_thread())
        gate.wait(60)

    threads = Threads(block, count_max=3, idle_seconds=0.01)
    threads.submit(range(10))
    wait_until(lambda: threads.is_exhausted and len(used) == 3)
    gate.set()
    wait_until(lambda: len(used) == 10 and not any(each.is_alive() for each in used))
    assert len(set(used)) == 3 and not threads.is_exhausted
    threads.submit([10])
    wait_until(lambda: len(used) == 11)
