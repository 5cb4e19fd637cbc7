"""What a live run knows from its records, and the records that it has not had confirmed yet."""

from collections import defaultdict, deque
from typing import Any, NamedTuple

from pydantic_core import from_json, to_json

from ..steps import DETACH, RUN_RESULT, UNDO_CHILD

Record = dict[str, Any]
# A `failure` that 0.3.0 has stored has no `cause`, and the start of its error stands for it.
TIMED_OUT = "the attempt timed out"
NOT_BEGUN = "the attempt did not begin"


class ResumePoint(NamedTuple):
    """The first three fields are the place at which the function was stuck."""

    deliveries: int
    steps: int
    time_reads: int  # Since its last step or delivery.
    time_ms: int
    stops: bool  # The run had been cancelled under the rule "stop".
    undoes: bool  # It was cancelled while it was stuck.


class UndoPoint(NamedTuple):
    """The place at which the undoing of a failed function began, under rules 8."""

    deliveries: int
    steps: int
    error: str


class Entry:
    """The facts about one step."""

    __slots__ = ("number", "record", "began_ms", "result", "position", "delivery", "step", "plan",
                 "execution", "is_ready", "attempts", "timeouts", "is_lost", "ran_before", "error",
                 "new_keys", "is_stopped", "rejection", "queued_at_ms", "queued_for_ms",
                 "must_not_begin", "key_basis", "is_new", "is_unknown", "is_troubled")

    def __init__(self, record: Record, time_ms: int) -> None:
        self.number: int = record["step"]
        self.record = record
        self.is_new = "number" not in record  # This owner has just started it.
        self.position = 0  # Of its result, among the arrivals.
        self.delivery: Record | None = None  # As recorded by an earlier owner.
        # The modules above this one attach their objects here.
        self.step: Any = None  # The LiveStep, from its start to its delivery.
        self.plan: Any = None  # The Plan of a pending effect.
        self.execution: Any = None  # Its attempt, from the moment it is recorded.
        self.ran_before = False  # Before a `repeat`, and with the same key.
        self.key_basis: list[Any] = []  # An effect's key is a hash of this and `new_keys`.
        self.new_keys = 0
        self.is_stopped = False  # It gets no further attempt.
        self.must_not_begin = False  # It gets no first one.
        self.begin(time_ms)

    def begin(self, time_ms: int) -> None:
        self.began_ms = time_ms  # Of its first attempt, once it has had one.
        self.queued_at_ms = time_ms  # The start of its last wait for a permit.
        self.queued_for_ms = 0  # All such waits since `began_ms`.
        self.result: Record | None = None
        self.is_ready = not self.record.get("limit")
        self.attempts = self.timeouts = 0
        self.is_lost = False  # Its last attempt, by an earlier owner.
        self.error = ""
        self.is_unknown = False  # It is among `Journal.faulty`, but has no bug.
        self.is_troubled = False  # Under rules 8, it is among `Journal.faulty` for any reason.
        self.rejection: Record | None = None  # The class and fields of its final exception.

    def end_wait(self, time_ms: int) -> None:
        self.queued_for_ms += max(time_ms - self.queued_at_ms, 0)
        self.queued_at_ms = time_ms

    def count_attempt(self, time_ms: int) -> None:
        """A step ages from its first attempt, before which no service knows its key."""
        if not self.attempts:
            self.began_ms = self.queued_at_ms = time_ms
            self.queued_for_ms = 0
        self.attempts += 1
        self.rejection = None

    @property
    def may_have_run(self) -> bool:
        return self.attempts > 0 or self.ran_before

    def __str__(self) -> str:
        return f"step {self.number} ({label(self.record)})"


def label(step: Record) -> str:
    """Such as "effect reserve" or "call hold to Seat/a1"."""
    target = f"{step['type']}/{step['key']}" if step.get("type") else ""
    if step["do"] == "child":
        return f"{'undo of ' * (step['name'] == UNDO_CHILD)}child {target}"
    if (step["do"], step["name"]) == ("call", DETACH):
        return f"detached child {target}"
    return f"{step['do']} {step['name']}{target and ' to '}{target}".strip()


def only_waits(step: Record) -> bool:
    """Such a step changes nothing, so a cancellation need not wait for its outcome."""
    return step["do"] in ("sleep", "signal") or (step["do"], step["name"]) == ("call", RUN_RESULT)


def is_deadline(step: Record) -> bool:
    return bool(step["do"] == "sleep" and step["name"] == "deadline")


def _cause_of(failure: Record) -> str:
    if "cause" in failure:
        return str(failure["cause"])
    if failure["error"].startswith(NOT_BEGUN):
        return "not_begun"
    return "timeout" if failure["error"].startswith(TIMED_OUT) else "error"


class Journal:
    def __init__(self, history: list[Record]) -> None:
        self.start = history[0]
        # Any other journal has one of the earlier rules: "interrupt", "stop" or plain "strict".
        self.has_rules_8 = self.start.get("rules") == 8
        self.is_strict = self.has_rules_8 or bool(self.start.get("strict"))
        self.has_ended = bool(self.start.get("has_ended"))  # Before this owner took the run.
        self.cancel_position = 0  # Among the arrivals; 0 without a cancellation.
        self.is_undo_requested = False  # It is undone where it would be stuck.
        self.is_undo_demanded = False  # It is also undone if its function returns.
        self.faulty: dict[int, Entry] = {}  # Steps that need an operator, until their `repeat`.
        # The undo steps that children have made needless: the steps so far, and the child's.
        self.skipped: set[tuple[int, int]] = set()
        self.resume_points: list[ResumePoint] = []
        self.undone_at: UndoPoint | None = None
        self.last_resume: Record | None = None  # Until a function has continued after it.
        self.time_reads = 0  # Of a stuck function, since its last step or delivery.
        self.reported: set[int] = set()  # Cancelled steps that have become dead letters.
        # From which step on a Python of 3.12 or later, or else an earlier one, has run it.
        self.pythons: list[tuple[int, bool]] = []
        self.options: dict[str, Any] = {}
        self.validated: dict[int, Any] = {}  # Signals that validation has changed, by number.
        self.entries: dict[int, Entry] = {}  # Until their delivery.
        self.recorded_steps = 0
        self.is_new = True  # No function has run on it yet.
        self.deliveries: deque[Record] = deque()
        self.notices: dict[int, Record] = {}  # Undelivered, and so are the signals.
        self.signals: defaultdict[str, dict[int, Record]] = defaultdict(dict)
        self.changed: deque[Entry] = deque()  # Steps with a new result, and effects to decide on.
        self.unconfirmed: list[Record] = []
        self._arrivals = 0
        self._last = 0
        for record in history:
            self.read(record)

    @property
    def is_cancel_requested(self) -> bool:
        return self.cancel_position > 0

    def read(self, record: Record) -> None:
        if record["number"] <= self._last:
            return
        number = self._last = record["number"]
        if record.get("peek") and record["step"] in self.reported:
            return  # The function has not seen it.
        if record["kind"] in ("step", "deliver"):
            self.last_resume, self.time_reads = None, 0
        match record["kind"]:
            case "signal":
                record["position"] = self._arrive()
                self.signals[record["name"]][number] = record
            case "cancel" | "near_limit" | "resume":
                record["position"] = self._arrive()
                self.notices[number] = record
                if record["kind"] == "cancel":
                    self.cancel_position = self.cancel_position or record["position"]
                self.is_undo_requested |= bool(record.get("undoes"))
                self.is_undo_demanded |= bool(
                    record.get("demanded" if self.has_rules_8 else "undoes"))
                if record["kind"] == "resume":
                    if (self.last_resume or {}).get("undoes"):  # No function has seen that one.
                        record = {**record, "undoes": True}
                    self.last_resume = record
            case "options":
                self.is_new = False
                self._note_options(from_json(record["text"]))
            case "step":
                self.is_new = False
                self.recorded_steps = record["step"]
                self.entries[record["step"]] = Entry(record, record["time_ms"])
            case "deliver":
                self.deliveries.append(record)
                if "record" in record:
                    record["taken"] = self.take(record["record"])
                elif not record.get("peek") and (entry := self.entries.get(record["step"])):
                    entry.delivery = record
            case _:
                if entry := self.entries.get(record.get("step", 0)):
                    self._update(entry, record)

    def _update(self, entry: Entry, record: Record) -> None:
        kind = record["kind"]
        if kind == "repeat":
            if entry.delivery:
                entry.delivery["is_void"] = True
            entry.new_keys += bool(record.get("new_key"))
            entry.ran_before = entry.may_have_run and not record.get("new_key")
            entry.begin(record["time_ms"])
            self.faulty.pop(entry.number, None)
        elif entry.result:
            return
        elif kind == "result":
            entry.result, entry.position = record, self._arrive()
            if self.is_strict and (entry.record["do"], record["state"]) == ("call", "uncertain"):
                self._note_options({"unknown": entry.number})
            elif self.has_rules_8 and record.get("threw") and entry.record["do"] != "send":
                self._note_options({"faulty": entry.number})
        elif kind == "attempt":
            entry.count_attempt(record["time_ms"])
            entry.is_lost = True
        elif kind == "failure":
            entry.is_ready = entry.is_lost = False
            entry.queued_at_ms = record["time_ms"] + record["retry_ms"]
            if (cause := _cause_of(record)) == "not_begun":
                entry.attempts -= 1
            else:
                entry.error = record["error"]
                entry.timeouts += cause == "timeout"
        elif kind == "wait":
            entry.is_ready, entry.queued_at_ms = False, record["time_ms"]
        elif kind == "ready":
            if entry.record.get("limit") or entry.is_ready:  # A second one ends a pause.
                entry.end_wait(record["time_ms"])
            entry.is_ready = True
        if entry.step is not None:
            self.changed.append(entry)

    def _note_options(self, options: dict[str, Any]) -> None:
        """The engine does not interpret these. Journals store them, so none may change.

        - `{"faulty": N}` precedes the `uncertain` result of a step with a bug. The run is stuck
          instead of delivering it, unless it no longer needs the step. A `repeat` voids it.
        - `{"unknown": N}`: step N is uncertain, and makes a strict run stuck.
        - `{"skipped": S, "child": N}`: after S steps, the undo step of child N was skipped.
        - `{"undone_from": N}`: the function has returned or restarted, but a cancellation undoes
          the run once N steps have started, including cleanup steps.
        - `{"undone_at": [deliveries, steps, error]}`: where the function has failed. It is null
          again, for a `retry`, if the run fails without another step.
        - `{"reported": N}`: the following `deliver` makes this cancelled step a dead letter.
        - `{"python_3_12": B, "from_step": N}`: see task_order.py.
        - `{"bug": [error, first, last]}`: these steps started while the function handled the
          error that made it stuck.
        - `{"step": N, "rejection": {"listed", "name", "attributes"}}` precedes a `failed` result,
          for the class at that index of `rejects`. Attributes are JSON text, which is empty for an
          omitted value. Stored journals may have `classes` instead; see reject_classes.py.
        """
        if "signal" in options:
            self.validated[options["signal"]] = options["value"]
        elif "resumed" in options:
            self.resume_points.append(ResumePoint(*options["resumed"]))
            self.last_resume = None
        elif "undone_at" in options:
            self.undone_at = options["undone_at"] and UndoPoint(*options["undone_at"])
        elif "reported" in options:
            self.reported.add(options["reported"])
        elif "faulty" in options or "unknown" in options:
            if entry := self.entries.get(options.get("faulty") or options["unknown"]):
                self.faulty[entry.number] = entry
                entry.is_unknown, entry.is_troubled = "unknown" in options, self.has_rules_8
        elif "skipped" in options:
            self.skipped.add((options["skipped"], options["child"]))
        elif "python_3_12" in options:
            self.pythons.append((options["from_step"], options["python_3_12"]))
        elif "time_reads" in options:
            self.time_reads = options["time_reads"]
        elif "rejection" in options:
            if (entry := self.entries.get(options["step"])) and not entry.result:
                entry.rejection = options["rejection"]
        else:
            self.options |= options

    def set_options(self, **options: Any) -> None:
        self._note_options(options)
        self.write({"kind": "options", "text": to_json(options).decode()})

    def set_undone_at(self, point: UndoPoint | None) -> None:
        if not self.has_ended:
            self.set_options(undone_at=point and list(point))

    def record_resume(self, has_stop_rule: bool) -> None:
        """Before a replay. A journal that went on without this record replays as it always has."""
        if resume := self.last_resume:
            undoes = bool(resume.get("undoes")) if self.has_rules_8 else self.is_undo_requested
            self.set_options(resumed=list(ResumePoint(
                len(self.deliveries), self.recorded_steps, self.time_reads, resume["time_ms"],
                has_stop_rule and self.is_cancel_requested, undoes)))

    def take(self, number: int) -> Record | None:
        """Removes a signal or notice from those that await delivery."""
        for queue in (self.notices, *self.signals.values()):
            if number in queue:
                return queue.pop(number)
        return None

    def write(self, record: Record) -> None:
        self.unconfirmed.append(record)

    def end(self, entry: Entry, state: str, time_ms: int, **members: Any) -> None:
        """Records a step's result."""
        record = {"kind": "result", "step": entry.number, "state": state, **members}
        self.write(record)
        entry.result, entry.position = {**record, "time_ms": time_ms}, self._arrive()
        self.changed.append(entry)

    def give_up(self, entry: Entry, error: str, time_ms: int, is_at_limit: bool) -> None:
        """Ends an effect as uncertain. Unless the program has asked for that, a strict run is then
        stuck, because its function might answer a mere outage by undoing its steps."""
        if self.is_strict and not is_at_limit and not entry.is_stopped:
            self.set_options(unknown=entry.number)
        self.end(entry, "uncertain", time_ms, error=error)

    def fail(self, entry: Entry, cause: str, error: str, time_ms: int, retry_ms: int) -> None:
        """Records the end of an attempt that is followed by another."""
        record = {"kind": "failure", "step": entry.number, "error": error, "retry_ms": retry_ms,
                  "cause": cause}
        self.write(record)
        self._update(entry, {**record, "time_ms": time_ms})

    def _arrive(self) -> int:
        self._arrivals += 1
        return self._arrivals
