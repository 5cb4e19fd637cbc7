"""A workflow run as an actor: records what arrives, runs a pass, and starts the new steps."""

import math
from collections.abc import Callable
from typing import Any

from pydantic_core import from_json, to_json

from ..._definitions.context import Context, Response
from ..._definitions.workflows import RunFields, WorkflowSteps, WorkflowType
from ..._errors import CodedReject, Reject, bounded, log
from . import views
from . import journal as _journal
from .journal import BYTES_MAX, Entry, Journal, arrive, digest, tag_of
from .replay import Outcome, Pass

_SIGNALS_MAX = 1000
_SIGNAL_BYTES_MAX = 512 << 10
# One handler starts steps up to this size, and a timer starts the rest.
_STARTED_BYTES_MAX = 1 << 20


class RunActor(RunFields):
    def __init__(self, workflow: WorkflowType[..., Any], fields: dict[str, Any]) -> None:
        self._workflow = workflow
        self.__dict__.update(fields)

    def status(self, c: Context) -> Any:
        return views.read_status(self, self._workflow._status)

    def steps(self, c: Context, **page: int) -> WorkflowSteps:
        return views.read_steps(self, page["from"], page["limit"])

    def start(self, c: Context, /, **values: Any) -> None:
        start = self._workflow._start
        given = start.params.encode(values)
        if not self.phase:
            self._begin(c, given, {})
            return
        journal = _journal.read(self.journal)
        first = journal.get("first", journal["input"])
        if digest(start.upgrade(first)) != digest(start.upgrade(given)):
            raise Reject(f"{self._name(c)} was started with another input; use another key")

    def signal(self, c: Context, kind: type, /, **_: Any) -> None:
        codec = self._workflow._app._known.receiving_signals.struct(kind)
        try:
            decoded = codec.decode(c._item["params"])
        except ValueError as error:
            raise CodedReject("invalid_argument", str(error)) from None
        name, value = self._workflow._signals[kind], codec.encode(decoded)
        journal = self._unfinished(c)
        signals = journal["signals"]
        signals.append({"name": name, "value": value, "arrived": arrive(journal, _now(c))})
        if len(signals) > _SIGNALS_MAX or len(to_json(signals)) > _SIGNAL_BYTES_MAX:
            raise CodedReject("too_large", f"a run queues up to {_SIGNALS_MAX} signals or 512 KiB")
        if len(to_json(journal)) > BYTES_MAX:
            raise CodedReject("too_large", _too_large("the signal"))
        self._continue(c, journal, lambda entry: entry["kind"] == "signal")

    def cancel(self, c: Context) -> None:
        journal = self._unfinished(c)
        if "cancel" in journal:
            return
        journal["cancel"] = arrive(journal, _now(c))
        for tag, child in _pending_children(journal):
            if child.get("unsent"):
                child["cancelled"] = True
            else:
                _cancel_child(c, child, tag)
        self._continue(c, journal, lambda _: True)

    def resume(self, c: Context) -> None:
        journal = self._unfinished(c)
        journal.pop("wake", None)  # An operator may have cancelled the timer,
        for tag, child in _pending_children(journal):  # deleted a child or purged its result.
            if not child.get("unsent") and not child.get("live"):
                _send(c, child, "troupe_check_child", {"tag": tag})
        if self.phase == "running":
            self._continue(c, journal)
            return
        self._enter(c, "running")
        own_version, self.version = self.version, c.version
        current = self._pass(c, journal)
        if current.has_diverged and own_version != self.version:
            self.version = own_version
            current = self._pass(c, current.journal)
        if current.outcome is Outcome.STUCK and current.retry_uncertain():
            current = self._pass(c, current.journal)
        self._conclude(c, current)

    def troupe_response(self, c: Context, outcome: Response[Any]) -> None:
        journal, entry = self._pending(outcome.note)
        if entry is None:
            return
        result: Entry
        if outcome.error:
            result = {"error": bounded(outcome.error.message)}
            # The actor of an effect rejects nothing, so its attempts were lost.
            if entry["kind"] == "effect" or outcome.error.code == "outcome_unknown":
                result["uncertain"] = True
        elif entry["kind"] == "child" and not entry.get("live"):
            return  # It has started, and reports its end later.
        elif entry["kind"] == "effect":
            result = from_json(outcome.result())
        else:
            result = {"value": outcome.result()}
        self._record(c, journal, entry, result)

    def troupe_child_ended(self, c: Context, tag: str, result: str) -> None:
        journal, entry = self._pending(tag)
        if entry is not None:
            self._record(c, journal, entry, from_json(result))

    def troupe_start_child(self, c: Context, tag: str, input: str) -> None:
        if self.phase:
            raise Reject(f"{self._name(c)} already exists; give the child another key")
        start = self._workflow._start
        try:
            values = start.validate(from_json(input))
        except ValueError as error:
            raise Reject(str(error)) from None
        self._begin(c, start.params.encode(values), {"parent": _parent(c, tag)})

    def troupe_cancel_child(self, c: Context, tag: str) -> None:
        if self._is_unfinished and _journal.read(self.journal).get("parent") == _parent(c, tag):
            self.cancel(c)

    def troupe_check_child(self, c: Context, tag: str) -> None:
        journal = _journal.read(self.journal)
        if journal.get("parent") != _parent(c, tag):
            _report(c, _parent(c, tag), {"error": f"{self._name(c)} was deleted"})
        elif not self._is_unfinished:
            self._report_end(c, journal)

    def troupe_wake(self, c: Context) -> None:
        """For the earliest sleep, the first pass after a restart, unsent steps or the deletion."""
        journal = _journal.read(self.journal)
        journal.pop("wake", None)
        now = max(_now(c), c._item["time_ms"])
        if not self.phase or now >= journal.get("ended", math.inf) + c._app._retention_ms:
            c.destroy()
            return
        for sleep in sorted(_sleeping(journal), key=lambda each: each["due"]):
            if sleep["due"] <= now:
                sleep["ended"] = arrive(journal, now)
        self._continue(c, journal)

    @property
    def _is_unfinished(self) -> bool:
        return self.phase in ("running", "stuck")

    def _name(self, c: Context) -> str:
        return f"run {self._workflow.name}/{c.key}"

    def _unfinished(self, c: Context) -> Journal:
        if not self._is_unfinished:
            state = f"already {self.phase}" if self.phase else "not been started"
            raise Reject(f"{self._name(c)} has {state}")
        return _journal.read(self.journal)

    def _pending(self, tag: str) -> tuple[Journal, Entry | None]:
        journal = _journal.read(self.journal)
        identifier, _, number = tag.partition("-")
        if journal.get("id") != identifier or not self._is_unfinished:
            return journal, None
        entry = journal["steps"][int(number) - 1]
        return journal, None if "ended" in entry else entry

    def _enter(self, c: Context, phase: str, error: str = "") -> None:
        self.phase, self.error = phase, error
        c.publish(self._workflow._event(phase, error))

    def _begin(self, c: Context, given: dict[str, Any], journal: Journal) -> None:
        journal.update({"id": digest(c.idempotency_key), "input": given, "started": _now(c),
                        "began": _now(c), "arrivals": 0, "steps": [], "signals": [], "waiting": []})
        if len(to_json(journal)) > BYTES_MAX:
            raise CodedReject("too_large", _too_large("the input"))
        self.version = c.version
        self._enter(c, "running")
        self._continue(c, journal)

    def _record(self, c: Context, journal: Journal, entry: Entry, result: Entry) -> None:
        if len(self.journal.encode()) + len(to_json(result)) > BYTES_MAX:
            result = {"uncertain": True, "error": "its result exceeds the run's size limit"}
        entry.update(result)
        entry["ended"] = arrive(journal, _now(c))
        self._continue(c, journal)

    def _continue(self, c: Context, journal: Journal,
                  ends_wait: Callable[[Entry], bool] = lambda entry: "ended" in entry) -> None:
        """Runs a pass if that can get further than the last one."""
        waiting = [journal["steps"][number - 1] for number in journal["waiting"]]
        if self.phase == "running" and (not waiting or any(map(ends_wait, waiting))):
            self._conclude(c, self._pass(c, journal))
        else:
            self._start_steps(c, journal)
            self._save(c, journal)

    def _pass(self, c: Context, journal: Journal) -> Pass:
        """Continue with its `journal`, which is as before if the pass must have no effect."""
        before = to_json(journal)
        current = Pass(self._workflow, c.key, self.version, journal, _now(c)).run()
        # A restart replaces the journal, so it is the way out of a full one.
        is_restarted = current.outcome is Outcome.RESTARTED
        kept = ([journal["signals"], journal.get("first", journal["input"])] if is_restarted
                else journal)
        is_full = len(to_json([kept, current.value])) > BYTES_MAX
        if is_full and not current.has_diverged:
            current.outcome, current.value = Outcome.STUCK, _too_large("a step or the result")
        if is_full or current.has_diverged:
            current.journal, current.steps = from_json(before), []
        return current

    def _conclude(self, c: Context, current: Pass) -> None:
        journal = current.journal
        # With steps left to start, a later pass comes to the same end.
        has_started_all = self._start_steps(c, journal)
        if current.outcome is Outcome.STUCK:
            log.error("%s is stuck: %s", self._name(c), current.value, exc_info=current.cause)
            journal["waiting"] = []
            self._enter(c, "stuck", current.value)
        elif current.outcome is Outcome.RESTARTED and has_started_all:
            if not current.is_cancel_pending:
                journal.pop("cancel", None)
            journal.setdefault("first", journal["input"])
            journal.update({"id": digest(journal["id"]), "began": _now(c), "steps": [], "logged": 0,
                            "input": self._workflow._start.params.with_defaults(current.value)})
            self.version = c.version
        elif current.outcome is not Outcome.WAITING and has_started_all:
            journal["ended"] = _now(c)
            if current.outcome is Outcome.COMPLETED:
                journal["result"] = current.value
                self._enter(c, "completed")
            else:
                self._enter(c, "failed", current.value)
            if "parent" in journal:
                self._report_end(c, journal)
        self._save(c, journal)

    def _report_end(self, c: Context, journal: Journal) -> None:
        _report(c, journal["parent"],
                {"value": journal["result"]} if "result" in journal else {"error": self.error})

    def _save(self, c: Context, journal: Journal) -> None:
        due: int | None
        if "ended" in journal:
            due = journal["ended"] + c._app._retention_ms
        elif (self.phase == "running" and not journal["waiting"]
              or any("unsent" in entry for entry in journal["steps"])):
            due = 0
        else:
            due = min((sleep["due"] for sleep in _sleeping(journal)), default=None)
        if due is None:
            if journal.pop("wake", None) is not None:
                c.cancel_timer("wake")
        elif due != journal.get("wake"):
            journal["wake"] = due
            c._act({"do": "set_timer", "timer": "wake", "name": "troupe_wake", "at_ms": due})
        self.journal = to_json(journal).decode()

    def _start_steps(self, c: Context, journal: Journal) -> bool:
        """Returns whether all have started."""
        size, known = 0, 0
        for number, entry in enumerate(journal["steps"], 1):
            if "unsent" in entry:
                if size > _STARTED_BYTES_MAX:
                    return False
                del entry["unsent"]
                size += len(to_json(self._start_step(c, journal, number, known)))
            if "place" in entry or "ended" in entry and entry["kind"] != "send":
                known = number
        return True

    def _start_step(self, c: Context, journal: Journal, number: int, known: int) -> dict[str, Any]:
        """No step between `known` and `number` has a result, so a replay does not need them."""
        entry, tag = journal["steps"][number - 1], tag_of(journal, number)
        if entry["kind"] == "effect":
            replayed: Journal = {"id": journal["id"], "input": journal["input"], "signals": [],
                                 "began": journal["began"], "arrivals": journal["arrivals"],
                                 "steps": journal["steps"][:known]}
            if number > known:
                replayed["steps"] += [Entry()] * (number - known - 1) + [entry]
            if "cancel" in journal:
                replayed["cancel"] = journal["cancel"]
            # With the arguments, because a run that is restored may take another path.
            key = digest(tag, entry["name"], entry.get("check", entry.get("args")))
            action = c._send(self._workflow._steps.name, key, "run", {
                "key": c.key, "version": self.version, "journal": to_json(replayed).decode(),
                "number": number})
        elif entry["kind"] == "child":
            if c._turn.get("has_live_runs"):
                entry["live"] = True
                action = _send(c, entry, "troupe_run_child", entry["args"])
            else:
                action = _send(c, entry, "troupe_start_child",
                               {"tag": tag, "input": to_json(entry["args"]).decode()})
            if entry.pop("cancelled", False):
                _cancel_child(c, entry, tag)
        else:
            action = _send(c, entry, entry["name"], entry["args"])
        if entry["kind"] != "send":
            action.update(do="request", tag=f"troupe_response:{tag}")
        return action


def _now(c: Context) -> int:
    return int(c._turn["now_ms"])


def _too_large(what: str) -> str:
    return (f"{what} exceeds the run's size limit of {BYTES_MAX} bytes; use smaller values, or "
            "continue with w.restart")


def _sleeping(journal: Journal) -> list[Entry]:
    return [each for each in journal["steps"] if each["kind"] == "sleep" and "ended" not in each]


def _pending_children(journal: Journal) -> list[tuple[str, Entry]]:
    return [(tag_of(journal, number), entry) for number, entry in enumerate(journal["steps"], 1)
            if entry["kind"] == "child" and "ended" not in entry]


def _cancel_child(c: Context, child: Entry, tag: str) -> None:
    if child.get("live"):
        _send(c, child, "troupe_run_cancel", {"tag": f"troupe_response:{tag}"})
    else:
        _send(c, child, "troupe_cancel_child", {"tag": tag})


def _parent(c: Context, tag: str) -> list[str]:
    return [*(c.sender or ()), tag]


def _report(c: Context, parent: list[str], result: Entry) -> None:
    kind, key, tag = parent
    c._send(kind, key, "troupe_child_ended", {"tag": tag, "result": to_json(result).decode()})


def _send(c: Context, entry: Entry, name: str, params: dict[str, Any]) -> dict[str, Any]:
    target, _, key = entry["to"].partition("/")
    return c._send(target, key, name, params)
