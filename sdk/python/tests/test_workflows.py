"""Live runs on one real node, with workers in this process. The conformance test has the rules that
all SDKs share. Each test has its own workflow type or app."""

import asyncio
import contextlib
import dataclasses
import itertools
import logging
import os
import subprocess
import sys
import threading
import uuid
from datetime import timedelta
from typing import Annotated, Any

import pydantic
import pytest

import troupe
from conformance_app import Approve
from earlier_rules import begin_runs_with
from troupe._workflow.live import runs
from troupe.testing import Cluster, wait_until

pytestmark = pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
MS, HOUR = timedelta(milliseconds=1), timedelta(hours=1)
names = (f"app{number}" for number in itertools.count())


@pytest.fixture(scope="module")
def cluster():
    with Cluster(1) as made:
        yield made


class Worker(threading.Thread):
    def __init__(self, app, cluster, **options):
        super().__init__(daemon=True)
        self.loop = asyncio.new_event_loop()
        self.task = self.loop.create_task(
            app.serve(**{"endpoints": cluster.endpoints, "grace": timedelta(0), **options}))
        self.start()

    def run(self):
        self.loop.run_until_complete(asyncio.wait([self.task]))

    def stop(self):
        self.loop.call_soon_threadsafe(self.task.cancel)
        self.join()


class Site:
    """One app, whose workflow `W` the test deploys."""

    def __init__(self, cluster):
        self.cluster, self.name, self.workers = cluster, next(names), []

    def deploy(self, function, version=1, *, declare=None, serve=None, stops=True, **options):
        if stops:
            self.stop()
        self.app = troupe.App(self.name, version=version)
        self.flow = self.app.workflow(**{"name": "W", "signals": [Approve], **options})(function)
        if declare:
            declare(self.app)
        self.options = serve or {}
        self.serve()
        return self.run()

    def serve(self):
        with contextlib.suppress(FileNotFoundError):
            os.unlink(ready := self.cluster._directory / "ready")
        os.environ["TROUPE_READY_FILE"] = str(ready)
        try:
            self.workers.append(Worker(self.app, self.cluster, **self.options))
            wait_until(lambda: self.cluster._take_readiness(ready) or self.workers[-1].task.done())
        finally:
            del os.environ["TROUPE_READY_FILE"]
        if self.workers[-1].task.done():
            self.workers.pop().task.result()

    def run(self, key="k"):
        return self.cluster.client.workflow(self.flow, key)

    def post(self, name, key="k", **params):
        return self.cluster.client.ref(f"{self.name}/W", key).call(name, **params)

    def steps(self, *fields, key="k"):
        return [tuple(step[field] for field in fields) for step in self.post("steps", key)["steps"]]

    def stop(self):
        while self.workers:
            self.workers.pop().stop()

    def take_over(self, run, steps):
        """Once the run has that many steps, a new worker must replay it."""
        wait_until(lambda: run.status().steps >= steps)
        self.stop()
        self.serve()


@pytest.fixture
def site(cluster):
    made = Site(cluster)
    yield made
    made.stop()


def settled(run):
    return wait_until(lambda: (status := run.status()).phase not in ("", "running") and status)


def outcome(site, function, *args, **options):
    run = site.deploy(function, **options)
    run.start(*args)
    status = settled(run)
    return status.result if status.phase == "completed" else f"{status.phase}: {status.error}"


def test_the_function_stays_alive_and_a_replay_repeats_no_log_line(site, caplog):
    starts, seen = [], []

    async def flow(w: troupe.Workflow) -> bool:
        def draw() -> float:
            return w.random.random()

        starts.append(1)
        began = w.now
        w.log("hello %s", "there")
        await w.step("draw", draw)
        await w.sleep(20 * MS)
        seen.append((w.random.random(), w.now, asyncio.get_running_loop().time()))
        await w.signal(Approve)
        return w.now >= began + 20 * MS

    run = site.deploy(flow)
    with caplog.at_level(logging.INFO):
        run.start()
        wait_until(lambda: seen)
        assert starts == [1]
        site.take_over(run, 3)
        run.signal(Approve(True))
        assert run.result() is True
    assert seen == [seen[0]] * 2 and seen[0][1].timestamp() == seen[0][2]
    assert caplog.text.count("hello there") == 1


def test_asyncio_tools_give_the_same_order_in_a_replay(site):
    traces = []

    async def flow(w: troupe.Workflow) -> None:
        trace, two = [], asyncio.Semaphore(2)

        async def branch(number):
            async with two:
                await asyncio.sleep(0.001 * (6 - number))
                trace.append(await w.step("echo", int, number))
            return number

        pending = {asyncio.create_task(branch(number)) for number in range(6)}
        while pending:
            done, pending = await asyncio.wait(pending, return_when=asyncio.FIRST_COMPLETED)
            trace += [hash(task) for task in (*done, *pending)]
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(w.signal(Approve), 0.001)
        trace.append(await asyncio.wait_for(w.step("quick", int, 7), 3600))
        for each in asyncio.as_completed([w.step("echo", int, number) for number in range(3)]):
            trace.append(await each)
        traces.append(trace)
        await w.signal(Approve)

    run = site.deploy(flow)
    run.start()
    site.take_over(run, 20)
    run.signal(Approve(True))
    run.result()
    assert traces == [traces[0]] * 2
    assert ("deadline", "abandoned") in site.steps("name", "state")


def test_a_signal_that_loses_a_wait_or_a_timeout_stays_queued(site):
    async def flow(w: troupe.Workflow) -> list[bool]:
        await asyncio.wait([w.signal(Approve), w.sleep(MS)], return_when=asyncio.FIRST_COMPLETED)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(0.001):
                await w.signal(Approve)
        return [each.ok for each in await asyncio.gather(w.signal(Approve), w.signal(Approve))]

    run = site.deploy(flow)
    run.start()
    wait_until(lambda: run.status().steps == 6)
    run.signal(Approve(True))
    run.signal(Approve(False))
    assert run.result() == [True, False]


def decline() -> None:
    raise troupe.Reject("declined")


def test_a_task_group_fails_the_run_but_lets_a_shielded_scope_end(site):
    done = []

    async def flow(w: troupe.Workflow) -> None:
        async def careful():
            with w.shielded():
                await w.signal(Approve)
                await w.step("shielded", done.append, 1)
            await w.step("after", done.append, 2)

        async with asyncio.TaskGroup() as group:
            group.create_task(careful())
            group.create_task(asyncio.sleep(3600))
            group.create_task(w.step("decline", decline))

    run = site.deploy(flow)
    run.start()
    wait_until(lambda: ("sleep", "abandoned") in site.steps("kind", "state"))
    run.signal(Approve(True))
    status = settled(run)
    assert (status.phase, status.error, done) == ("failed", "declined", [1])


async def uses_a_thread(w: troupe.Workflow) -> None:
    with contextlib.suppress(BaseException):
        await asyncio.to_thread(int)


async def opens_a_socket(w: troupe.Workflow) -> None:
    await asyncio.open_connection("127.0.0.1", 1)


async def waits_forever(w: troupe.Workflow) -> None:
    await asyncio.Event().wait()


async def awaits_another_loop(w: troupe.Workflow) -> None:
    with contextlib.closing(asyncio.new_event_loop()) as other:
        await other.create_future()


async def spins(w: troupe.Workflow) -> None:
    while True:
        await asyncio.sleep(0)


async def has_a_bug_in_a_branch(w: troupe.Workflow) -> None:
    async def branch():
        return {}["missing"]

    asyncio.create_task(branch())
    await w.sleep(HOUR)


async def exits(w: troupe.Workflow) -> None:
    sys.exit()


async def forgets_await(w: troupe.Workflow) -> int:
    return w.sleep(HOUR)


async def unfit_result(w: troupe.Workflow) -> None:
    await w.step("odd", object)


async def too_large(w: troupe.Workflow) -> None:
    await w.step("large", "x".ljust, 1 << 20)


async def unfit_arguments(w: troupe.Workflow) -> None:
    await w.step("decline", decline, 1)


async def nested_step(w: troupe.Workflow) -> None:
    def outer() -> None:
        w.sleep(HOUR)

    await w.options(retries=0).step("outer", outer)


def test_a_mistake_makes_only_its_run_stuck_and_names_the_line(site):
    mistakes = {
        uses_a_thread: "only its own steps", opens_a_socket: "only its own steps",
        waits_forever: "no step can end", awaits_another_loop: "only its own steps", spins: "spins",
        has_a_bug_in_a_branch: "KeyError", exits: "SystemExit", forgets_await: "return await",
        unfit_result: "does not fit", too_large: "1 MiB", unfit_arguments: "too many positional",
        nested_step: "cannot use the workflow's steps"}
    declared = {}
    site.deploy(exits, declare=lambda app: declared.update(
        {each: app.workflow(each) for each in mistakes}))
    for function, text in mistakes.items():
        run = site.cluster.client.workflow(declared[function], "k")
        run.start()
        status = settled(run)
        assert status.phase == "stuck" and text in status.error, function
        assert "(test_workflows.py:" in status.error or function in (unfit_result, too_large)


def test_a_branch_may_raise_what_its_parent_reads_later(site):
    async def flow(w: troupe.Workflow) -> str:
        async def branch():
            raise ValueError("expected")

        return str((await asyncio.gather(branch(), w.sleep(MS), return_exceptions=True))[0])

    assert outcome(site, flow) == "expected"


def test_every_attempt_sees_the_arguments_as_they_were_and_changes_none(site):
    seen = []

    def note(*values):
        seen.append(repr(values))
        values[-1].append("changed")
        if troupe.attempt().number == 1:
            raise troupe.Retry(timedelta(0))
        return values[-1]

    async def flow(w: troupe.Workflow) -> list[str]:
        names, steps = [], []
        for name in "ab":
            names.append(name)
            steps.append(w.step("note", note, name, names))
        for step in steps:
            (await step).append("read")
        return names + await steps[0]

    assert outcome(site, flow) == ["a", "b", "a", "changed"]
    assert sorted(seen) == ["('a', ['a'])"] * 2 + ["('b', ['a', 'b'])"] * 2


@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")
def test_a_dropped_run_starts_nothing_and_continues_by_a_replay(site, monkeypatch):
    monkeypatch.setattr(runs, "IDLE_RUNS_MAX", 0)
    unwound, cleaned = [], []

    async def flow(w: troupe.Workflow) -> None:
        try:
            while True:
                with contextlib.suppress(BaseException):
                    await w.signal(Approve)
                    break
                unwound.append(w.key)
                await w.step("wrong", cleaned.append, "wrong")
        finally:
            await w.step("clean", cleaned.append, w.key)

    site.deploy(flow)
    for key in map(str, itertools.count()):
        site.run(key).start()
        wait_until(lambda: site.run(key).status().steps)
        if "0" in unwound:
            break
    site.run("0").signal(Approve(True))
    site.run("0").result()
    assert cleaned == ["0"]


def test_attempts_count_against_the_concurrency(site):
    running, peaks = set(), []

    async def part() -> None:
        running.add(key := troupe.attempt().key)
        peaks.append(len(running))
        await asyncio.sleep(0.005)
        running.remove(key)

    async def flow(w: troupe.Workflow) -> None:
        await asyncio.gather(*(w.step("part", part) for _ in range(10)))

    site.deploy(flow, serve={"concurrency": 3})
    for key in "abc":
        site.run(key).start()
    for key in "abc":
        site.run(key).result()
    assert len(peaks) == 30 and max(peaks) <= 3


def test_a_stopping_worker_reports_its_attempt_and_starts_no_other(site, caplog):
    begun, gate = [], threading.Event()

    def hold(name: str) -> None:
        begun.append(name)
        gate.wait()

    async def flow(w: troupe.Workflow) -> None:
        for name in "ab":
            await w.step(name, hold, name)

    run = site.deploy(flow, serve={"grace": HOUR})
    run.start()
    wait_until(lambda: begun)
    with caplog.at_level(logging.INFO):
        worker = site.workers.pop()
        worker.loop.call_soon_threadsafe(worker.task.cancel)
        wait_until(lambda: "stopping" in caplog.text)
    gate.set()
    worker.join()
    assert (begun, site.steps("state")) == (["a"], [("completed",), ("pending",)])
    site.serve()
    run.result()
    assert begun == ["a", "b"]


def test_more_records_than_one_append_holds_survive_a_takeover(site):
    async def flow(w: troupe.Workflow) -> int:
        total = sum(await asyncio.gather(*(w.step("echo", int, number) for number in range(1100))))
        await w.signal(Approve)
        return total

    run = site.deploy(flow)
    run.start()
    site.take_over(run, 1101)
    run.signal(Approve(True))
    assert run.result() == sum(range(1100))


def test_an_async_attempt_publishes_and_learns_of_a_cancellation(site):
    undone = []

    async def stream() -> str:
        troupe.attempt().publish({"token": "a"})
        await troupe.attempt().until_cancelled()
        return troupe.attempt().key

    def undo() -> None:
        undone.append(troupe.attempt())

    async def flow(w: troupe.Workflow) -> str:
        try:
            await asyncio.gather(w.step("stream", stream).undo(undo),
                                 *(asyncio.sleep(3600) for _ in range(150)))
        except troupe.RunCancelled:
            return "stopped"

    run = site.deploy(flow)
    run.start()
    event = next(each.value for each in run.watch() if each.value.step)
    assert (event.attempt, event.data) == (1, {"token": "a"})
    run.cancel()
    assert settled(run).undone
    (attempt,) = undone
    assert attempt.undone_key == attempt.result != attempt.key and not attempt.cancelled


def test_a_cancellation_stops_a_function_that_waits_for_a_queue(site):
    undone = []

    async def flow(w: troupe.Workflow) -> None:
        queue = asyncio.Queue()

        async def feed():
            await queue.put(await w.signal(Approve))

        await w.step("do", int).undo(undone.append, 1)
        asyncio.create_task(feed())
        await asyncio.wait_for(queue.get(), 3600)

    run = site.deploy(flow)
    run.start()
    wait_until(lambda: run.status().steps == 3)
    run.cancel()
    assert (settled(run).error, undone) == ("the run was cancelled", [1])


@pytest.mark.parametrize("has_options", [False, True])
def test_a_function_that_cleans_up_after_a_child_takes_keywords_as_in_w_step(site, has_options):
    undone = []

    def revoke(*, retries: int) -> object:
        undone.append(retries)
        return object()  # The result of an undo step is not stored.

    async def flow(w: troupe.Workflow, is_parent: bool) -> None:
        if is_parent:
            step = w.child(site.flow, "child", False)
            await (step.undo_options() if has_options else step).cleanup(revoke, retries=3)
            raise troupe.Reject("no")

    assert (outcome(site, flow, True), undone) == ("failed: no", [3])


def test_an_undo_step_may_be_a_call(site):
    def declare(app):
        @app.actor
        class Stock:
            count: int = 0

            @troupe.api
            def add(self, c: troupe.Context, by: int) -> int:
                self.count += by
                return self.count

        site.stock = Stock

    async def flow(w: troupe.Workflow) -> None:
        stock = site.stock
        await w.call(stock, "k", stock.add, 5).undo(stock, "k", stock.add, by=-4)
        raise troupe.StepFailed("no")

    assert outcome(site, flow, declare=declare) == "failed: no"
    assert site.cluster.client.ref(site.stock, "k").call(site.stock.add, 0) == 1


def test_a_stored_run_keeps_the_rule_interrupt_under_the_new_version(site, monkeypatch):
    begin_runs_with(monkeypatch, "interrupt")
    gate = threading.Event()

    def reserve() -> str:
        gate.wait()
        return "booking"

    async def flow(w: troupe.Workflow) -> str:
        made = await w.step("reserve", reserve)
        try:
            await asyncio.sleep(3600)
        except troupe.RunCancelled:
            await w.signal(Approve)
            return f"released {made}"

    run = site.deploy(flow)
    run.start()
    run.cancel()
    gate.set()
    wait_until(lambda: run.status().steps == 3)
    monkeypatch.undo()
    with pytest.raises(troupe.Error, match="follow the steps in the changelog, and raise"):
        site.deploy(flow)
    site.deploy(flow, 2)
    run.signal(Approve(True))
    assert run.result() == "released booking"


def test_a_restart_waits_for_effects_and_keeps_signals(site):
    said = []

    async def flow(w: troupe.Workflow, again: bool) -> bool:
        step = w.step("say", said.append, again)
        if again:
            w.restart(again=False)
        await step
        return (await w.signal(Approve)).ok and not w.should_restart

    run = site.deploy(flow)
    run.start(True)
    run.signal(Approve(True))
    assert (run.result(), said) == (True, [True, False])


def test_a_cancellation_ends_the_retries_that_a_restart_waits_for(site):
    tried = threading.Event()

    def fail() -> None:
        tried.set()
        raise ConnectionError

    async def flow(w: troupe.Workflow, again: bool) -> None:
        if again:
            w.options(retry_delay_min=HOUR, retry_delay_max=HOUR).step("fail", fail)
            w.restart(again=False)
        await w.sleep(HOUR)

    run = site.deploy(flow)
    run.start(True)
    wait_until(tried.is_set)
    run.cancel()
    wait_until(lambda: run.status().phase == "failed")
    assert "cancelled" in run.status().error


def test_a_timeout_and_a_step_s_own_cancelled_error_are_retried_with_one_key(site):
    attempts = []

    async def flaky() -> int:
        attempts.append(troupe.attempt())
        if len(attempts) == 1:
            await asyncio.Event().wait()
        if len(attempts) < 4:
            raise asyncio.CancelledError
        return 1

    async def flow(w: troupe.Workflow) -> int:
        return await w.options(retries=2, retry_delay_min=MS).step("flaky", flaky).within(HOUR)

    assert "unknown outcome" in outcome(site, flow, step_timeout=100 * MS)
    site.run().resume()
    assert site.run().result() == 1
    assert [each.number for each in attempts[:4]] == [1, 2, 3, 1] and attempts[0].cancelled
    assert len({each.key for each in attempts}) == 1


def test_changed_steps_make_a_run_stuck_until_a_version_test_keeps_them(site):
    def code(keeps_old):
        async def flow(w: troupe.Workflow) -> int:
            await w.step("old" if keeps_old(w) else "new", int)
            await w.signal(Approve)
            return w.version
        return flow

    run = site.deploy(code(lambda w: True))
    run.start()
    wait_until(lambda: run.status().steps == 2)
    site.deploy(code(lambda w: False), 2)
    run.signal(Approve(True))
    assert "step 1 (effect old) is now effect new (test_workflows.py:" in settled(run).error
    run.resume()  # Without a fix, it must not lose its version.
    assert (settled(run).phase, run.status().version) == ("stuck", 1)
    site.deploy(code(lambda w: w.version == 1), 3)
    run.resume()
    assert run.result() == 1


def test_a_worker_with_keep_runs_continues_the_runs_of_its_version(site):
    def code(name):
        async def flow(w: troupe.Workflow) -> str:
            await w.signal(Approve)
            return name
        return flow

    site.deploy(code("old"), serve={"keep_runs": True}).start()
    site.deploy(code("new"), 2, stops=False)
    site.run("later").start()
    for key, name in {"later": "new", "k": "old"}.items():
        site.run(key).signal(Approve(True))
        assert site.run(key).result() == name


def test_a_result_or_an_argument_may_gain_a_field_but_not_lose_or_change_one(site):
    def code(renamed, narrowed, *added):
        kinds = {"renamed": [(renamed, int, 0)], "narrowed": [("price", narrowed, 0)],
                 "added": [("count", int, 0), *added], "argument": [("count", int, 0), *added]}

        async def flow(w: troupe.Workflow, kind: str) -> None:
            cls = dataclasses.make_dataclass("Item", kinds[kind])

            def make(_) -> cls:
                return cls(19.99 if kind == "narrowed" else 5)

            await w.step("make", make, [{"a": cls(1)}] if kind == "argument" else None)
            await w.signal(Approve)
        return flow

    site.deploy(code("total", float))
    errors = {"renamed": "total: is no longer a field", "narrowed": "19.99 would be read as 19",
              "added": "", "argument": ""}
    for kind in errors:
        site.run(kind).start(kind)
        wait_until(lambda: site.run(kind).status().steps == 2)
    site.deploy(code("amount", int, ("note", str, "")), 2)
    for kind, error in errors.items():
        site.run(kind).signal(Approve(True))
        status = settled(site.run(kind))
        assert error in status.error and status.phase == ("stuck" if error else "completed")


class Ticket(pydantic.BaseModel):
    id: uuid.UUID = pydantic.Field(default_factory=uuid.uuid4)
    seats: Annotated[int, pydantic.Field(gt=0)] = 1


def test_inputs_and_signals_are_validated_and_keep_their_generated_defaults(site):
    seen: list[Any] = []

    async def flow(w: troupe.Workflow, first: Ticket) -> None:
        seen.append((first, await w.signal(Ticket)))
        await w.signal(Approve)

    run = site.deploy(flow, signals=[Ticket, Approve])
    with pytest.raises(troupe.Error, match="invalid_argument"):
        run.start(Ticket.model_construct(seats=0))
    site.stop()  # A worker would have them rejected.
    site.post("start", "invalid", first={"seats": 0})
    site.post("start", first={})
    for seats in (0, 2):
        site.post("ticket", seats=seats)
    site.serve()
    assert settled(site.run("invalid")).error == "first.seats: Input should be greater than 0"
    site.take_over(run, 2)
    run.signal(Approve(True))
    run.result()
    assert seen == [seen[0]] * 2 and (seen[0][1].seats, run.status().queued_signals) == (2, 0)


def test_the_released_engine_is_imported_only_for_its_runs():
    subprocess.run([sys.executable, "-c", "import sys, conformance_app as c; c.app.schema(); "
                    "assert 'troupe._workflow.released' not in sys.modules"], check=True,
                   cwd=os.path.dirname(__file__))


def test_a_watch_after_the_result_has_the_events_since_the_start(site):
    async def flow(w: troupe.Workflow) -> None:
        await w.sleep(MS)

    async def last_phase():
        async with troupe.AsyncClient(endpoints=site.cluster.endpoints) as client:
            run = client.workflow(site.flow, "k")
            await run.start()
            await run.result()
            async with contextlib.aclosing(run.watch()) as events:
                return await anext(event.value.phase async for event in events
                                   if event.value.phase != "running")

    site.deploy(flow)
    assert asyncio.run(asyncio.wait_for(last_phase(), 20)) == "completed"


def test_users_text_cannot_forge_a_log_record_or_control_a_terminal(site, caplog):
    text = "é 5%s\nforged\r\x1b[2J\x9b\u2028\u202e"

    def fail() -> None:
        raise ValueError(text) from OSError(text)

    async def flow(w: troupe.Workflow) -> None:
        w.log(text)
        await w.options(retries=0).step(text, fail)

    site.deploy(flow)
    with caplog.at_level(logging.INFO):
        (run := site.run(text)).start()
        assert text in settled(run).error
    lines = caplog.text.split("\n")
    assert all(line.isprintable() and not line.startswith("forged") for line in lines)
    for start in ("': ", "  | ValueError: ", "  | OSError: "):
        assert start + "é 5%s\n  | forged\\x0d\\x1b[2J\\x9b\\u2028\\u202e\n" in caplog.text
    assert ValueError in [record.exc_info[0] for record in caplog.records if record.exc_info]


def test_a_formatter_can_hide_an_exception_from_the_log(caplog, monkeypatch):
    class Hiding(logging.Formatter):
        def formatException(self, info):
            return "(hidden)"

    # The first handler that formats a stack stores it for all others.
    monkeypatch.setattr(logging.getLogger(), "handlers", [caplog.handler])
    monkeypatch.setattr(caplog.handler, "formatter", Hiding())
    logging.getLogger("troupe").error("failed", exc_info=ValueError("secret"))
    assert caplog.text == "failed\n(hidden)\n"
