"""One period in which this worker owns a run: its turns, appends and attempts.

Any thread may `post` work to a run. `drain` does that work on a pool thread, one thread at a time.
An attempt begins only when a turn has confirmed its record. At most one append is unconfirmed.
"""

import threading
from collections import deque
from collections.abc import Callable, Iterator
from functools import partial
from itertools import chain
from typing import Any, Protocol

from pydantic_core import to_json

from ..._definitions.workflows import WorkflowType
from ..._errors import describe, log
from ..._values.codecs import milliseconds
from .executions import GRACE_MS, Execution, final_error
from .function import Function
from .journal import Entry, Journal, Record

# A turn has a time limit, so a function that is busy for longer than this asks for another.
_BUSY_SECONDS_MAX = 1.0
_RECORDS_MAX = 1000
_BYTES_MAX = 1 << 19  # Proxies often accept 1 MiB.
_EVENT_BYTES_MAX = 8 << 20  # Of a run's events that wait to be sent, each counted with 200 more.


class Append:
    __slots__ = ("members", "records")

    def __init__(self, records: list[bytes], **members: Any) -> None:
        self.members = members
        self.records = records


def _stuck(problem: str) -> bytes:
    return to_json({"kind": "end", "phase": "stuck", "error": problem})


class RunTurn:
    """It gives its run up, unless it is finished with another append."""

    __slots__ = ("id", "data", "append", "rejections", "asked_at", "received_at")

    def __init__(self, turn: dict[str, Any], asked_at: float, received_at: float) -> None:
        self.id: str = turn["id"]
        self.data = turn
        self.append = Append([], release=True)
        self.rejections = 0
        self.asked_at = asked_at
        self.received_at = received_at

    @property
    def address(self) -> tuple[str, str]:
        return self.data["type"], self.data["key"]

    def __str__(self) -> str:
        return f"run {'/'.join(self.address)}"

    def encoded(self) -> bytes:
        return b'{"id":%b,"append":%b,"records":[%b]}}' % (
            to_json(self.id), to_json(self.append.members)[:-1], b",".join(self.append.records))

    def keep_first_result(self) -> bool:
        """The run sends the other records when these are confirmed."""
        records = self.append.records
        if len(records) < 2:
            return False
        del records[len(records) // 2:]
        self.append.members["more"] = True
        self.append.members.pop("release", None)
        return True

    def fail_first_item(self, problem: str) -> None:
        self.append.records[:] = [_stuck(problem)]
        self.append.members.pop("more", None)
        self.append.members["release"] = True


class Runs(Protocol):
    """What a run needs from the table of its worker's runs."""

    solo: "LiveRun | None"

    def clock(self) -> float: ...
    def was_paused(self, since: float) -> bool: ...
    def is_draining(self, run: "LiveRun") -> bool: ...
    def schedule(self, run: "LiveRun") -> None: ...
    def expect_turn(self, run: "LiveRun", expects: bool) -> None: ...
    def finish(self, turn: RunTurn) -> None: ...
    def forget(self, run: "LiveRun") -> None: ...
    def reserve(self, execution: Execution) -> bool: ...
    def free(self, execution: Execution) -> None: ...


class LiveRun:
    # The simulation observes these through subclasses.
    journal_type: type[Journal] = Journal
    function_type: type[Function] = Function
    execution_type: type[Execution] = Execution

    def __init__(self, host: Runs, workflow: WorkflowType[..., Any], turn: RunTurn) -> None:
        self.address = turn.address
        self.owner: str = turn.data["run"]["owner"]
        self.traceparent: str | None = turn.data["run"].get("traceparent")
        self.latest = turn  # This and `idle_ticks` belong to the exchanges' loop.
        self.idle_ticks = 0
        self.is_leaving = False  # It starts no attempt, and gives the run up after the last.
        self.is_dropped = False
        self.executions: dict[Execution, None] = {}
        self.asked_at = turn.asked_at  # For the last turn that has confirmed its ownership.
        self._host = host
        self._workflow = workflow
        self._inbox: deque[Callable[[], None]] = deque()
        self._lock = threading.Lock()
        self._history: list[Record] = []
        self._replaying: Iterator[bool] | None = None  # It yields to finish a turn.
        self._pause_at = 0.0
        self._is_busy = False  # The function has paused, and needs another turn.
        self._journal: Journal | None = None  # Once the replay is complete.
        self._function: Function | None = None
        self._end: Record | None = None  # Once it is written.
        self._keeps_version = False
        self._turn: RunTurn | None = None  # Until it is finished.
        self._must_finish = False
        self._position: Any = None
        self._sent = 0
        self._append: Append | None = None  # The last one, until it is confirmed.
        self._confirmed = 0  # Records.
        self._runnable: dict[Entry, None] = {}
        # New steps with a limit. Their attempts are offered before they have their permits.
        self._offerable: dict[Entry, None] = {}
        self._offers: dict[int, Execution] = {}  # By step, until they are confirmed or declined.
        self._makes_offers = True
        self._has_more = False  # A later page may decline an offer.
        self._recorded: deque[Execution] = deque()  # Until they begin.
        self._begun: list[Execution] = []
        self._event_bytes = 0
        self._has_warned = False
        self._clock_offset = 0.0

    def __str__(self) -> str:
        return f"{self.address[0]} {self.address[1]!r}"

    def now_ms(self) -> int:
        """Cluster time."""
        return int(self._clock_offset + 1000 * self._host.clock())

    @property
    def may_be_lost(self) -> bool:
        """Another worker may have taken it over during a pause, and even have undone its steps."""
        return self._host.was_paused(self.asked_at)

    # Any thread calls these, and then has `drain` called.

    def post_turn(self, turn: RunTurn) -> None:
        self._inbox.append(partial(self._take, turn))

    def poke(self) -> None:
        self._inbox.append(lambda: None)

    def abort(self) -> None:
        """Takes effect at once, even if the function hangs."""
        self.is_dropped = True
        self._abort_attempts()
        self.poke()

    def _abort_attempts(self) -> None:
        for execution in list(self.executions):
            execution.abort()
            self._host.free(execution)

    def report(self, execution: Execution, record: Callable[[Journal], None]) -> None:
        def ended() -> None:
            if self._journal and execution in self.executions:
                self._forget(execution)
                if not execution.entry.result:
                    record(self._journal)

        self._inbox.append(ended)

    def publish(self, execution: Execution, text: str) -> None:
        def write() -> None:
            if not self._journal or execution not in self.executions:
                return
            if self._event_bytes <= _EVENT_BYTES_MAX:
                self._event_bytes += len(text) + 200
                self._journal.write({"kind": "event", "step": execution.entry.number,
                                     "attempt": execution.number, "text": text})
            elif not self._has_warned:
                self._has_warned = True
                log.warning("%s publishes faster than the cluster accepts; events are lost", self)

        if not execution.is_over:
            self._inbox.append(write)
            self._host.schedule(self)

    def drain(self) -> list[Execution]:
        """Returns the attempts to run."""
        begun: list[Execution] = []
        while self._inbox and self._lock.acquire(blocking=False):
            try:
                self._work()
            except Exception as error:
                log.exception("the engine has failed in %s", self)
                self._give_up(f"the SDK has failed: {describe(error)}")
            finally:
                begun += self._begun
                self._begun.clear()
                self._lock.release()
        return begun

    def _work(self) -> None:
        self._pause_at = self._host.clock() + _BUSY_SECONDS_MAX
        self._is_busy = False
        for _ in range(len(self._inbox)):
            work = self._inbox.popleft()
            if not self.is_dropped:
                work()
        if self._replaying and self._turn and not (self.is_dropped or self.is_leaving):
            self._is_busy = next(self._replaying, False)
        if self._journal and not self.is_dropped:
            if self._function:
                self._advance(self._function, self._journal)
            self._begin_confirmed()
            self._record_attempts(self._journal)
        if not self.is_dropped:
            self._finish_turn()
        if self.is_dropped:
            self._drop_function()
            self._abort_attempts()
            self._host.forget(self)

    def _must_pause(self) -> bool:
        return self._host.clock() > self._pause_at

    def _give_up(self, problem: str) -> None:
        if self._turn and not self.is_dropped:
            self._turn.append = Append([_stuck(problem)], position=self._position, release=True)
            self._host.finish(self._turn)
        if not self.is_dropped:
            self.abort()

    def _drop_function(self) -> None:
        function, self._function, self._replaying = self._function, None, None
        if function:
            function.drop()

    # Turns.

    def _take(self, turn: RunTurn) -> None:
        run = turn.data["run"]
        self._clock_offset = turn.data["now_ms"] - 1000 * turn.received_at
        if self._append and run["appends"] == self._sent - 1:
            self._turn, turn.append = None, self._append
            self._host.finish(turn)
            return
        if run["appends"] != self._sent:
            self._host.finish(turn)
            self.abort()
            return
        self._confirm()
        self.asked_at = turn.asked_at
        self._turn, self._position = turn, run["position"]
        records = run.get("records", [])
        self._has_more = bool(run.get("more"))
        self._must_finish = bool(records or run.get("more") or self._replaying)
        if self._journal is None:
            self._history += records
            if self._host.is_draining(self) or any(each["kind"] == "terminate" for each in records):
                self.is_leaving = True
            elif not run.get("more") and not self._replaying:
                self._replaying = self._replay(run)
        else:
            self._read(self._journal, records)

    def _read(self, journal: Journal, records: list[Record]) -> None:
        for record in records:
            if record["kind"] in ("resume", "repeat"):  # Only a replay can repair the function.
                self.is_leaving = True
                self._drop_function()
            elif record["kind"] == "terminate":
                self._terminate()
            elif record["kind"] == "wait" and (offer := self._offers.pop(record["step"], None)):
                self._makes_offers = False
                offer.entry.attempts -= 1
                self._forget(offer)
            journal.read(record)

    def _terminate(self) -> None:
        """The engine waits for the attempts that have permits."""
        self.is_leaving = True
        self._drop_function()
        self._recorded.clear()
        for execution in list(self.executions):
            execution.terminate()

    def _confirm(self) -> None:
        if self._append and self._journal:
            count = len(self._append.records)
            for record in self._journal.unconfirmed[:count] if self._event_bytes else ():
                if record["kind"] == "event":
                    self._event_bytes -= len(record["text"]) + 200
            del self._journal.unconfirmed[:count]
            self._confirmed += count
        self._append = None

    def _replay(self, run: dict[str, Any]) -> Iterator[bool]:
        history, self._history = self._history, []
        # If neither version fits, the run must still find the workers and code of its earlier one.
        for member in [each for each in ("version", "earlier_version") if each in run]:
            journal = self.journal_type(history)
            function = self._function = self.function_type(
                self._workflow, self.address[1], run[member], run["seed"], journal, self.now_ms)
            function.begin()
            while not function.catch_up(self._must_pause):
                yield True
            if not function.has_diverged:
                break
            function.drop()
            journal.unconfirmed.clear()
        self._keeps_version = member == "earlier_version"
        self._journal, self._replaying = journal, None
        self._read(journal, self._history)  # These have arrived during the replay.

    def _finish_turn(self) -> None:
        turn = self._turn
        pending = self._journal.unconfirmed if self._journal else []
        if turn is None:
            sent = len(self._append.records) if self._append else 0
            self._host.expect_turn(
                self, bool(self.executions or self._replaying) or len(pending) > sent)
            return
        is_idle = not self.executions
        self._must_finish |= self._is_busy
        # Such a turn has nothing to wait for, so a new owner must find out why it came.
        is_needless = is_idle and not (pending or self._must_finish or self._runnable)
        leaves = is_idle and (self.is_leaving or is_needless or self._host.is_draining(self))
        if not (pending or self._must_finish or leaves):
            return
        records, size = [], 0
        for record in pending[:_RECORDS_MAX]:
            records.append(to_json(record))
            size += len(records[-1])
            if size > _BYTES_MAX:
                break
        append = Append(records, position=self._position)
        if self._keeps_version:
            append.members["keeps_version"] = True
            self._keeps_version = False
        if len(records) < len(pending):
            append.members["more"] = True
        elif leaves:
            append.members["release"] = True
        elif self._is_busy:
            append.members["more"] = True
        self._turn, self._append, turn.append = None, append, append
        self._sent += 1
        self._host.expect_turn(self, not is_idle or "more" in append.members)
        if "release" in append.members:
            self._drop_function()
            self.is_leaving = True
        self._host.finish(turn)

    # The function and its effects.

    def _advance(self, function: Function, journal: Journal) -> None:
        has_delivered = False
        while True:
            while journal.changed:
                self._decide(journal.changed.popleft(), function, journal)
            if has_delivered and self._turn and not function.end and self._must_pause():
                self._is_busy = True
                break
            has_delivered = function.deliver_next()
            if not has_delivered and not journal.changed:
                break
        end = function.end
        if end and self._end is None and (end["kind"] == "end" or not function.effects):
            self._end = end
            journal.write(end)
            if function.is_stuck:
                self._runnable.clear()
                self._offerable.clear()
                log.error("run %s/%s is stuck: %s", *self.address, end["error"],
                          exc_info=function.cause)
        if self._end and not function.effects:
            self._drop_function()
            journal.entries.clear()

    def _decide(self, entry: Entry, function: Function, journal: Journal) -> None:
        execution, plan = entry.execution, entry.plan
        is_new, entry.is_new = entry.is_new, False
        if execution and execution.deadline is None and (
                entry.result or entry.is_stopped or not entry.is_ready):
            entry.attempts -= 1
            self._forget(execution)
        self._runnable.pop(entry, None)
        self._offerable.pop(entry, None)
        if entry.result:
            if plan:
                entry.plan = None
                function.effects -= 1
            if entry.step is not None:
                function.offer(entry.step)
        elif plan is None or entry.execution or function.is_stuck:
            pass
        elif entry.is_stopped and not entry.may_have_run:
            journal.end(entry, "abandoned", self.now_ms())
        elif entry.must_not_begin and not entry.may_have_run:
            journal.end(entry, "failed", self.now_ms(),
                        error="its run was undone while it waited for a permit")
        elif error := final_error(entry, plan, self.now_ms()):
            journal.give_up(entry, error, self.now_ms(), plan.effect.is_exhausted(entry.attempts)
                            or entry.is_lost and plan.effect.is_at_most_once)
        elif entry.is_ready and entry.is_lost and plan.effect.has_rate:
            # That attempt has spent its permit.
            journal.fail(entry, "lost", "its worker was lost", self.now_ms(), 0)
        elif entry.is_ready:
            self._runnable[entry] = None
        elif is_new and self._makes_offers:
            self._offerable[entry] = None

    def _record_attempts(self, journal: Journal) -> None:
        # A later offer might get no turn, and would keep its place meanwhile.
        offerable, self._offerable = self._offerable, {}
        if not (self._runnable or offerable) or self.is_leaving or self._host.is_draining(self):
            return
        started = []
        for entry in chain(self._runnable, offerable):
            assert entry.plan
            timeout = entry.plan.effect.timeout
            timeout_ms = milliseconds(timeout) if timeout else self._workflow._step_timeout_ms
            execution = self.execution_type(self, entry, entry.plan, timeout_ms,
                                            self._confirmed + len(journal.unconfirmed) + 1)
            if not self._host.reserve(execution):
                break
            entry.count_attempt(self.now_ms())
            entry.execution, entry.is_lost = execution, False
            self.executions[execution] = None
            self._recorded.append(execution)
            record = {"kind": "attempt", "step": entry.number, "timeout_ms": timeout_ms}
            if execution.has_permit:
                record["holds_permit"] = True
                record["timeout_ms"] = timeout_ms + GRACE_MS
            if not entry.is_ready:
                record["offered"] = entry.is_ready = True
                self._offers[entry.number] = execution
            journal.write(record)
            started.append(entry)
        for entry in started:
            self._runnable.pop(entry, None)
        if self._host.solo is self:  # Other work waits for it.
            self.is_leaving = True

    def _begin_confirmed(self) -> None:
        if self._offers and self._has_more:
            return
        while self._recorded and self._recorded[0].place <= self._confirmed:
            execution = self._recorded.popleft()
            if execution in self.executions:
                self._offers.pop(execution.entry.number, None)
                execution.begin(self._host.clock())
                self._begun.append(execution)

    def _forget(self, execution: Execution) -> None:
        execution.entry.execution = None
        self._offers.pop(execution.entry.number, None)
        del self.executions[execution]
        self._host.free(execution)
