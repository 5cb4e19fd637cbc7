"""Clients inside an app's own code, and their waits."""

import asyncio
import os
from datetime import timedelta

import pytest

import troupe
from troupe.testing import Cluster

pytestmark = pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
app = troupe.App("uses")
running = []


@app.actor(event=int)
class Counter:
    count: int

    @troupe.api
    def add(self, c: troupe.Context) -> None:
        self.count += 1
        c.publish(self.count)

    @troupe.query
    def show(self, c: troupe.Context) -> int:
        return self.count

    @troupe.api
    def abort(self, c: troupe.Context) -> None:
        c.start(failing, c.key)
        c.cancel(failing, c.key)

    @troupe.api
    def block(self, c: troupe.Context) -> None:
        running[0].client.ref("uses/Counter", c.key).call("add")

    @troupe.api
    async def wait(self, c: troupe.Context, key: str) -> None:
        client = running[0].async_client
        await client.ref(Counter, c.key).call(Counter.show)
        running.append(asyncio.create_task(client.ref(Counter, c.key).call(Counter.add)))
        await client.ref(Counter, key).call(Counter.add)


@app.workflow
async def calling(w: troupe.Workflow, blocks: bool) -> None:
    if blocks:
        running[0].client.ref(Counter, "a").call(Counter.add)
    await running[0].async_client.ref(Counter, "a").call(Counter.add)


@app.workflow
async def reading(w: troupe.Workflow) -> list[int]:
    with troupe.Client(timeout=timedelta(minutes=1)) as client:
        return [client.ref(Counter, "a").call(Counter.show) for _ in range(2)]


@app.workflow
async def failing(w: troupe.Workflow) -> None:
    await w.step("parse", int, "many")


@pytest.fixture
def sim(troupe_simulation):
    running[:] = [troupe_simulation(app)]
    return running[0]


def test_a_handler_cannot_wait_for_its_own_actor(sim):
    counter = sim.client.ref(Counter, "a")
    for call in (Counter.block,), (Counter.wait, "a"):
        with pytest.raises(troupe.Error, match="call to itself"):
            counter.call(*call)
    counter.call(Counter.wait, "b")
    sim.advance(timedelta(seconds=1))
    assert counter.call(Counter.show) == 2


def test_a_workflow_cannot_use_a_client(sim):
    run = sim.client.workflow(calling, "awaits")
    run.start(False)
    with pytest.raises(TimeoutError, match=r"stuck.*w\.call.*test_client_use.py"):
        run.result(timedelta(seconds=2))
    with pytest.raises(RuntimeError, match="cannot block"):
        sim.client.workflow(calling, "blocks").start(True)
        sim.advance(timedelta(seconds=2))


def test_a_worker_only_warns_of_a_blocking_call_in_a_workflow():
    with Cluster(1) as cluster:
        worker = cluster.start_worker(__file__)
        run = cluster.client.workflow(reading, "a")
        run.start()
        assert run.result(timedelta(minutes=1)) == [0, 0]
        assert worker.output.count("every replay repeats") == 1


def test_a_timeout_names_the_error_of_a_step_that_is_retried(sim):
    run = sim.client.workflow(failing, "a")
    run.start()
    with pytest.raises(TimeoutError, match="parse.*ValueError.*many"):
        run.result(timedelta(seconds=5))


def test_an_actor_cancels_a_run(sim):
    sim.client.ref(Counter, "a").call(Counter.abort)
    with pytest.raises(troupe.Error, match="cancelled"):
        sim.client.workflow(failing, "a").result()


def test_follow_gives_the_latest_result_after_events(sim):
    counter = sim.client.ref(Counter, "a")
    counts = counter.follow(Counter.show)
    for expected in 0, 2, 4:
        assert next(counts) == expected
        counter.call(Counter.add)
        counter.call(Counter.add)
    for command in Counter.add, "add":
        with pytest.raises(TypeError, match="is a command"):
            next(counter.follow(command))


if __name__ == "__main__":
    app.run()
