"""The simulation: time, waits, faults, and handlers that use the real world."""

import asyncio
import concurrent.futures
import itertools
import os
import sys
import threading
import time
import urllib.request
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from unittest import mock

import aiohttp
import pytest

import troupe
from troupe.testing._simulation import watchdog
from troupe.testing import Cluster, Failure, Simulation

pytestmark = pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
SECOND, HOUR, DAY = timedelta(seconds=1), timedelta(hours=1), timedelta(days=1)
app = troupe.App("trips", shards=2)


@dataclass
class Approve:
    ok: bool


@app.actor(event=int)
class Account:
    cents: int = 0

    @troupe.api
    def add(self, c: troupe.Context, cents: int) -> int:
        assert cents != 13, "unlucky"
        if self.cents + cents < 0:
            raise troupe.Reject("overdrawn")
        self.cents += cents
        c.publish(self.cents)
        return self.cents

    @troupe.api
    def save(self, c: troupe.Context, period: timedelta) -> None:
        c.set_timer("saving", troupe.Every(period), Account.add, 1)


def reserve(guest: str) -> str:
    return f"room of {guest}"


@app.workflow(signals=[Approve])
async def booking(w: troupe.Workflow, guest: str, cents: int) -> str:
    await w.step("reserve", reserve, guest).undo(int)
    try:
        await w.signal(Approve).within(48 * HOUR)
    except troupe.StepTimeout:
        await w.step("release", int)
        return "undone"
    await w.call(Account, guest, Account.add, -cents)
    return "booked"


def simulate(troupe_simulation, function, *, version=1, **options):
    """Returns the simulation, and a run of this function that has started."""
    own = troupe.App("own", version=version)
    flow = own.workflow(name="flow", signals=[Approve])(function)
    own.actor(Ticker)
    sim = troupe_simulation(own, **options)
    run = sim.client.workflow(flow, "k")
    run.start()
    return sim, run


def one_step(troupe_simulation, step, **options):
    def named():  # A step's function may not be a lambda.
        return step()

    async def flow(w: troupe.Workflow) -> str:
        function = named if step.__name__ == "<lambda>" else step
        return str(await w.options(**options).step("step", function))

    return simulate(troupe_simulation, flow)


class Ticker:
    @troupe.api
    def begin(self, c: troupe.Context) -> None:
        c.set_timer("tick", troupe.Every(60 * SECOND), Ticker.tick)

    @troupe.api
    def tick(self, c: troupe.Context) -> str:
        return "tock"


def started(sim, key="t1"):
    run = sim.client.workflow(booking, key)
    run.start(guest="Ann", cents=0)
    return run


def test_an_unapproved_trip_is_undone(troupe_simulation):
    sim = troupe_simulation(app)
    run = sim.client.workflow(booking, "t1")
    run.start(guest="Ann", cents=250_000)
    sim.kill_worker()
    sim.kill_leader()
    sim.advance(timedelta(hours=49))
    assert run.result() == "undone"


def test_waiting_lets_time_pass_only_as_far_as_needed(troupe_simulation):
    begin = datetime(2041, 2, 3, tzinfo=timezone.utc)
    sim = troupe_simulation(app, now=begin, nodes=1)
    run = started(sim)
    with pytest.raises(TimeoutError, match="is running"):
        run.result(HOUR)
    assert HOUR <= sim.now - begin < HOUR + SECOND
    assert run.result() == "undone"
    account = sim.client.ref(Account, "a")
    account.call(Account.save, DAY)
    assert run.result() == "undone"
    assert 48 * HOUR <= sim.now - begin < 48 * HOUR + 2 * SECOND
    assert [event.value for event in itertools.islice(account.watch(), 2)] == [1, 2]
    sim.advance(DAY)
    assert sim.state(Account, "a").cents == 3 and sim.state(Account, "b").cents == 0
    assert list(sim.actors(Account)) == ["a"]
    before = sim.now
    sim.advance(HOUR, settle=False)
    assert sim.now == before + HOUR


def test_the_same_seed_gives_the_same_history():
    def history(seed):
        with Simulation(app, seed=seed) as sim:
            sim.start_worker()
            keys = []
            sim.stub("reserve", lambda guest: keys.append(troupe.attempt().key) or "")
            sim.fail_step("release", times=3)
            runs = [started(sim, f"t{number}") for number in range(6)]
            sim.kill_worker()
            sim.start_node(sim.kill_leader(1))
            runs[0].signal(Approve(True))
            sim.pause_worker()
            return [run.result() for run in runs], keys, sim.timeline

    assert history(5) == history(5) != history(6)


def test_a_wait_that_cannot_end_fails_with_the_reason(troupe_simulation):
    async def flow(w: troupe.Workflow) -> None:
        await w.signal(Approve)
        await w.options(retries=1).step("divide", divmod, 1, 0)

    sim, run = simulate(troupe_simulation, flow, busy_max=60 * SECOND)
    ticker = sim.client.ref(Ticker, "t")
    with pytest.raises(Failure, match="flow/k does not end: it is running, and waits for signal "
                                      "approve; no message, step or timer is left"):
        run.result()
    with pytest.raises(Failure, match="no event of flow/k arrives"):
        list(run.watch())
    ticker.call(Ticker.begin)
    with pytest.raises(Failure, match="signal approve; the app is never idle.*tick of Ticker/t"):
        run.result()
    with pytest.raises(Failure, match="advancing would take too long.*tick of Ticker/t"):
        sim.advance(365 * DAY)
    run.signal(Approve(True))
    with pytest.raises(Failure, match="it is stuck: .*ZeroDivisionError"):
        run.result()
    sim.stub("divide", lambda *_: 1)
    run.resume()
    assert run.result() is None


def test_a_wait_names_the_faults_that_hold_it_up(troupe_simulation):
    sim = troupe_simulation(app)
    with pytest.raises(Failure, match="has not been started"):
        sim.client.workflow(booking, "t1").result()
    sim.kill_worker(replace=False)
    run = started(sim)
    sim.kill_node(1)
    sim.isolate_node(2)
    with pytest.raises(Failure, match="node 1 is down; node 2 is isolated; no worker is running"):
        run.result()
    sim.reconnect_node(2)
    sim.start_worker()
    assert run.result() == "undone"


def test_a_step_can_be_replaced_failed_and_repeated(troupe_simulation):
    sim = troupe_simulation(app)
    attempts = []
    sim.stub("reserve", lambda guest: attempts.append(troupe.attempt()) or guest)
    sim.stub("undo reserve", undo := mock.AsyncMock(return_value=None))
    sim.fail_step("reserve", times=2)
    sim.repeat_step("reserve")
    sim.fail_step("release", troupe.Reject("too late"))
    with pytest.raises(troupe.Error, match="too late"):
        started(sim).result()
    assert [each.number for each in attempts] == [3, 4] and attempts[0].key == attempts[1].key
    undo.assert_awaited_once_with()
    sim.fail_step("reserve", OSError("down"), times=None)
    run = started(sim, "t2")
    sim.advance(60 * SECOND)
    assert sim.timeline[-1].endswith('attempt 6 ["Ann"] fails without running: down')
    sim.fail_step("reserve", times=0)
    assert run.result() == "undone"


def test_a_fault_of_a_step_that_never_runs_is_named():
    with pytest.warns(UserWarning, match="no step named relaese, resevre, so"):
        with Simulation(app, nodes=1) as sim:
            sim.fail_step("resevre")
            sim.repeat_step("relaese")
            sim.repeat_step("release")
            started(sim).result()


def test_a_stub_can_crash_its_own_worker(troupe_simulation):
    def step():
        if troupe.attempt().number == 1:
            sim.kill_worker()
        return troupe.attempt().number

    sim, run = one_step(troupe_simulation, step)
    assert run.result() == "2"
    assert sum("completes" in line for line in sim.timeline) == 1


def test_a_step_with_at_most_once_is_not_repeated(troupe_simulation):
    step = mock.Mock(return_value=1)
    sim, run = one_step(troupe_simulation, lambda: step(), at_most_once=True)
    sim.repeat_step("step")
    with pytest.raises(Failure, match="unknown outcome"):
        run.result()
    step.assert_called_once()


@pytest.mark.parametrize("stub, error, text", [
    (lambda guest: pytest.fail("wrong guest"), pytest.fail.Exception, "wrong guest"),
    (mock.AsyncMock(side_effect=AssertionError("not now")), AssertionError, "not now"),
    (mock.Mock(side_effect=KeyboardInterrupt("ctrl")), KeyboardInterrupt, "ctrl"),
    (lambda: "", TypeError, "the stub of reserve does not take the step's arguments")])
def test_a_failure_in_a_stub_fails_the_test_at_once(troupe_simulation, stub, error, text):
    sim = troupe_simulation(app)
    sim.stub("reserve", stub)
    began = sim.now
    with pytest.raises(error, match=text):
        started(sim).result()
    assert sim.now - began < SECOND


def test_an_assertion_in_a_handler_or_workflow_fails_the_test(troupe_simulation):
    async def flow(w: troupe.Workflow) -> None:
        assert w.key == "other"

    with pytest.raises(AssertionError, match="unlucky"):
        troupe_simulation(app).client.ref(Account, "a").call(Account.add, 13)
    with pytest.raises(AssertionError, match="other"):
        simulate(troupe_simulation, flow)[0].advance(SECOND)


def test_a_run_stays_with_its_version_until_that_has_no_worker(troupe_simulation):
    def version(number):
        made = troupe.App("own", version=number)

        @made.workflow
        async def flow(w: troupe.Workflow) -> None:
            await w.step(f"step {number}", int)
            await w.sleep(HOUR)
            await w.sleep(HOUR)

        return made, flow

    (old, flow), (new, _) = version(1), version(2)
    sim = troupe_simulation(old, keep_runs=True)
    run = sim.client.workflow(flow, "k")
    run.start()
    sim.start_worker(new)
    sim.advance(1.5 * HOUR)
    assert run.status().steps == 3
    sim.kill_worker(replace=False)
    with pytest.raises(Failure, match="stuck.*is now effect step 2"):
        run.result()
    sim.start_worker(old, keep_runs=True)
    assert run.result() is None
    with pytest.raises(troupe.Error, match="superseded"):
        sim.start_worker(old)


def test_after_going_back_a_running_step_finishes_and_no_other_begins(troupe_simulation):
    ended = []

    async def pay(name: str) -> None:
        await asyncio.sleep(5)
        ended.append(name)

    def version(number):
        made = troupe.App("own", version=number)

        @made.workflow
        async def flow(w: troupe.Workflow) -> None:
            for name in "ab":
                await w.options(at_most_once=True).step(name, pay, name)

        return made, flow

    def activate(number):
        request = {"node": 1, "client": "operator", "method": "POST",
                   "target": f"/admin/v1/apps/own/activate?version={number}"}
        assert sim._world.block_on(sim._world.request(request, None))["status"] == 200

    (old, flow), (new, _) = version(1), version(2)
    sim = troupe_simulation(old, keep_runs=True)
    sim.start_worker(new)
    run = sim.client.workflow(flow, "k")
    run.start()
    sim.advance(SECOND, settle=False)
    activate(1)
    sim.advance(HOUR)
    assert (ended, run.status().phase) == (["a"], "running")
    activate(2)
    run.result()
    assert ended == ["a", "b"]


def test_an_app_without_workflows_may_have_keep_runs(troupe_simulation):
    plain = troupe.App("own")
    plain.actor(Ticker)
    sim = troupe_simulation(plain, keep_runs=True)
    assert sim.client.ref(Ticker, "t").call(Ticker.tick) == "tock"


@pytest.fixture
def service():
    class Slow(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self):
            time.sleep(0.05)
            self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")

    with ThreadingHTTPServer(("127.0.0.1", 0), Slow) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


def test_virtual_time_waits_for_real_io_and_threads(troupe_simulation, service, monkeypatch):
    monkeypatch.setattr("troupe.testing._simulation.world._STANDSTILL_SECONDS", 600)

    def fetch():
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(service) as response:
            return response.read().decode()

    async def step():
        loop, event, seen = asyncio.get_running_loop(), asyncio.Event(), []
        began = loop.time()
        async with aiohttp.ClientSession() as session:
            seen.append(await (await session.get(service)).text())
            await asyncio.sleep(20)  # With an idle connection.
        seen.append(await asyncio.to_thread(fetch))
        with concurrent.futures.ThreadPoolExecutor() as pool:
            seen.append(await asyncio.wrap_future(pool.submit(fetch)))
        threading.Timer(0.05, loop.call_soon_threadsafe, [event.set]).start()
        await event.wait()
        return [" ".join(seen), round(loop.time() - began, 3)]

    assert one_step(troupe_simulation, step)[1].result() == "['ok ok ok', 20.0]"
    assert one_step(troupe_simulation, lambda: asyncio.run(asyncio.to_thread(fetch)))[1].result()


def test_a_stopped_process_does_not_time_out_real_io(troupe_simulation, monkeypatch):
    polls, polled = itertools.count(), threading.Event()

    def monotonic():  # An hour passes after the first poll, and the I/O ends with the tenth.
        if (number := next(polls)) == 9:
            polled.set()
        return 3600.0 * (number > 0)

    monkeypatch.setattr("troupe.testing._simulation.world.time", mock.Mock(monotonic=monotonic))
    run = one_step(troupe_simulation, lambda: asyncio.to_thread(polled.wait),
                   timeout=SECOND / 10, at_most_once=True)[1]
    assert run.result() == "True"


def test_a_timeout_ends_a_step_that_hangs(troupe_simulation, monkeypatch):
    monkeypatch.setattr("troupe.testing._simulation.world._STANDSTILL_SECONDS", 0)
    gate = threading.Event()
    for step, timeout in ((lambda: asyncio.Event().wait(), 5 * SECOND),
                          (lambda: troupe.attempt().wait_cancelled(), 5 * SECOND),
                          (lambda: asyncio.to_thread(gate.wait), SECOND / 10)):
        run = one_step(troupe_simulation, step, timeout=timeout, at_most_once=True)[1]
        with pytest.raises(Failure, match="timed out"):
            run.result()
    gate.set()


def test_a_plain_step_that_blocks_for_good_fails_the_test(troupe_simulation, monkeypatch):
    monkeypatch.setattr("troupe.testing._simulation.watchdog._SECONDS_MIN", 0)
    run = one_step(troupe_simulation, lambda: threading.Event().wait(), timeout=SECOND / 10)[1]
    with pytest.raises(Failure, match=r"a plain function .*test_simulation.py.*make it async"):
        run.result()


def test_a_function_that_an_ended_thread_has_woken_is_not_deadlocked(monkeypatch):
    woken, frames = threading.Condition(), []

    def release():  # Its caller is about to block.
        frames.append(sys._getframe(1))
        assert watchdog._is_deadlocked(frames[0])
        woken.notify()
        assert not watchdog._is_deadlocked(frames[0])

    monkeypatch.setattr(threading, "active_count", lambda: 2)
    monkeypatch.setattr(woken, "_release_save", release)
    monkeypatch.setattr(woken, "_acquire_restore", lambda _: None)
    with woken:
        woken.wait()
    assert frames


@pytest.mark.filterwarnings("ignore:in the workflow")
def test_steps_and_other_threads_can_use_the_clients(troupe_simulation):
    def tick():
        return sim.client.ref(Ticker, "t").call(Ticker.tick)

    async def careless():
        return tick()

    for step in (tick, lambda: asyncio.to_thread(tick),
                 lambda: sim.async_client.ref(Ticker, "t").call(Ticker.tick)):
        sim, run = one_step(troupe_simulation, step)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            assert pool.submit(run.result).result() == "tock"
    sim, run = one_step(troupe_simulation, careless)
    with pytest.raises(RuntimeError, match="use its async_client"):
        run.result()


def test_an_async_test_can_use_both_clients():
    async def test():
        with Simulation(app) as sim:
            account = sim.async_client.ref(Account, "Ann")
            totals = await asyncio.gather(*(account.call(Account.add, 5) for _ in range(3)))
            assert sorted(totals) == [5, 10, 15]
            run = sim.async_client.workflow(booking, "t1")
            await run.start("Ann", 4)
            result = asyncio.create_task(run.result())
            for _ in range(100):  # The wait for the result must not skip to the deadline.
                await run.status()
            await run.signal(Approve(True))
            assert await result == "booked" and sim.state(Account, "Ann").cents == 11
            assert started(sim, "t2").result() == "undone"
            await account.call(Account.save, DAY)
            assert (await anext(account.watch())).value == 12

    asyncio.run(test())


def test_a_worker_starts_no_attempt_after_a_pause_has_outlasted_its_lease(troupe_simulation):
    """Whenever the pause begins, the reservation does not follow its undo step."""
    for delay_ms in range(2, 12, 2):
        sim, calls = troupe_simulation(app), []
        sim.stub("reserve", lambda guest: calls.append("reserve") or "")
        sim.stub("undo reserve", lambda: calls.append("undo"))
        run = started(sim)
        sim.advance(timedelta(milliseconds=delay_ms), settle=False)
        paused = sim.pause_worker()
        run.cancel()
        sim.start_worker()
        with pytest.raises(troupe.Error, match="cancelled"):
            run.result()
        paused.resume()
        sim.advance(SECOND)
        assert calls[-1:] != ["reserve"], delay_ms


def test_a_running_attempt_stops_after_a_pause_has_outlasted_its_lease(troupe_simulation):
    calls = []

    async def step():
        await asyncio.sleep(5)
        calls.append(troupe.attempt().number)

    sim, run = one_step(troupe_simulation, step)
    sim.advance(SECOND)
    worker = sim.pause_worker()
    sim.advance(9 * SECOND)
    worker.resume()
    run.result()
    assert calls == [2]


@pytest.mark.parametrize("looks, result", [(False, "1"), (True, "2")])
def test_a_plain_attempt_outlasts_a_pause_unless_it_has_stopped(troupe_simulation, looks, result):
    def step():
        if troupe.attempt().number == 1:
            worker = sim.pause_worker()
            sim.advance(9 * SECOND)
            worker.resume()
            sim.advance(SECOND / 100, settle=False)
            assert not looks or troupe.attempt().cancelled
        return troupe.attempt().number

    sim, run = one_step(troupe_simulation, step)
    assert run.result() == result


def scenario(client, kill_worker, kill_leader):
    account = client.ref(Account, "Ann")
    seen = [account.call(Account.add, 10)]
    runs = [client.workflow(booking, f"t{number}") for number in range(3)]
    for run in runs:
        run.start("Ann", 7)
    kill_worker()
    kill_leader()
    for run, end in zip(runs, (Approve(True), Approve(True), None)):
        run.signal(end) if end else run.cancel()
        try:
            seen.append(run.result())
        except troupe.Error as error:
            seen.append(str(error))
    return seen, list(client.keys(booking, phase="failed")), account.call(Account.add, 0)


def test_a_scenario_has_the_same_results_on_real_processes():
    with Simulation(app) as sim:
        simulated = scenario(sim.client, sim.kill_worker, sim.kill_leader)
    with Cluster() as cluster:
        worker = cluster.start_worker(__file__)
        real = scenario(cluster.client, worker.restart, lambda: cluster.leader("trips").kill())
    assert simulated == real == (
        [10, "booked", "refused: overdrawn", "refused: the run was cancelled"], ["t1", "t2"], 3)


def test_time_jumps_while_a_due_timer_waits_for_a_worker(troupe_simulation):
    sim = troupe_simulation(app, busy_max=60 * SECOND)
    account = sim.client.ref(Account, "ann")
    account.call(Account.save, 20 * HOUR)
    sim.workers[0].kill()
    sim.advance(10 * DAY + HOUR)
    sim.start_worker()
    assert account.call(Account.add, 0) >= 1


def test_the_simulator_has_time_to_remove_its_files():
    with Simulation(app, nodes=1) as sim:
        pass
    assert sim._simulator._process.returncode == 0


def test_a_missing_simulator_is_named(monkeypatch):
    monkeypatch.setenv("TROUPE_SIMULATOR", "/nowhere/simulator")
    with pytest.raises(FileNotFoundError, match="/nowhere/simulator.*TROUPE_SIMULATOR"):
        Simulation(app)


if __name__ == "__main__":
    app.run()
