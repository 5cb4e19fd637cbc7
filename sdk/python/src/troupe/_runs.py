"""A workflow run as an actor: records what arrives, runs a pass, and starts the new steps."""

import dataclasses
import hashlib
import inspect
import re
from collections.abc import Callable, Sequence
from datetime import timedelta
from functools import cached_property
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Generic, ParamSpec, TypeVar

from pydantic_core import from_json, to_json

from . import _journal, _run_views
from ._actors import ActorType, Handler, internal, response, signature_of
from ._context import Context, Response
from ._errors import CodedReject, Reject, bounded, log, misdeclared
from ._journal import BYTES_MAX, Entry, Journal, canonical, tag_of
from ._steps import StepActor
from ._values import VOID, Codec, Field, fields_of, is_struct, same
from ._workflow import Outcome, Pass

if TYPE_CHECKING:
    from ._app import App

P = ParamSpec("P")
R = TypeVar("R", covariant=True)
_SIGNALS_MAX = 1000
_SIGNAL_BYTES_MAX = 512 << 10
# One handler starts steps up to this size, and a timer starts the rest.
_STARTED_BYTES_MAX = 1 << 20
_TOO_LARGE = "the run would exceed its size limit"
_ROUTES = ("start", "cancel", "resume", "status", "steps")


@dataclasses.dataclass
class WorkflowEvent:
    phase: str = ""
    error: str = ""


class WorkflowType(Generic[P, R]):
    """What `@app.workflow` makes of a function. Pass it to `Client.workflow`, `Workflow.child`
    or `Context.start`."""

    def __init__(self, app: "App", function: Callable[..., Any], name: str,
                 signals: Sequence[type], step_timeout: timedelta) -> None:
        if not inspect.iscoroutinefunction(function):
            raise misdeclared(function, "a workflow must be an async function")
        self.name = name
        self.__doc__ = function.__doc__
        self._app = app
        self._function = function
        self._signals: dict[type, str] = {}
        for kind in signals:
            route = re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "_", kind.__name__).lower()
            if not is_struct(kind):
                raise misdeclared(function, f"the signal {kind.__name__} must be a dataclass or "
                                            "a Pydantic model")
            if route in (*_ROUTES, *self._signals.values()) or route.startswith("troupe_"):
                raise misdeclared(function, f"the name of the signal {route} is taken")
            self._signals[kind] = route
        self._runs = _RunType(self)
        self._steps = ActorType(app.name, app._known, type(name, (StepActor,), {"workflow": self}),
                                f"{name}_step", timeout=step_timeout)

    @cached_property
    def _signature(self) -> tuple[list[Field], Codec]:
        return signature_of(self._function, self._app._known, ("w: troupe.Workflow",))

    @property
    def _result(self) -> Codec:
        return self._signature[1]

    @property
    def _start(self) -> Handler:
        return self._runs.handlers["start"]

    def _input(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> dict[str, Any]:
        return self._start.message(args, kwargs)

    def _signal_name(self, kind: type) -> str:
        if kind not in self._signals:
            raise TypeError(f"{kind.__name__} is not a signal of {self.name}; list it in "
                            "@app.workflow(signals=[...])")
        return self._signals[kind]

    def _signal(self, signal: object) -> tuple[str, dict[str, Any]]:
        return self._signal_name(type(signal)), self._app._known.codec(type(signal)).encode(signal)


class _RunType(ActorType):
    def __init__(self, workflow: WorkflowType[Any, Any]) -> None:
        app = workflow._app
        super().__init__(app.name, app._known,
                         type(workflow.name, (RunActor,), {"workflow": workflow}), workflow.name,
                         event=WorkflowEvent, indexes=["phase"])
        self._options["is_workflow"] = True
        self._workflow = workflow

    def _declare_handlers(self) -> list[Handler]:
        known, workflow = self._known, self._workflow

        def signal(kind: type, name: str) -> Handler:
            def queue(run: RunActor, c: Context, /, **_: Any) -> None:
                try:
                    known.codec(kind).decode(c._item["params"])
                except ValueError as error:
                    raise CodedReject("invalid_argument", str(error)) from None
                run.queue(c, name, c._item["params"])
            return Handler(name, "api", queue, known, fields_of(kind), VOID)

        return [
            *super()._declare_handlers(),
            Handler("start", "api", RunActor.start, known, workflow._signature[0], VOID),
            Handler("cancel", "api", RunActor.cancel, known, [], VOID),
            Handler("resume", "api", RunActor.resume, known, [], VOID),
            *_run_views.queries(known, workflow.name, workflow._result),
            *(signal(kind, name) for kind, name in workflow._signals.items()),
        ]


def _digest(*parts: Any) -> str:
    return hashlib.blake2b(canonical(list(parts)), digest_size=16).hexdigest()


def _arrive(journal: Journal) -> int:
    journal["arrivals"] += 1
    return journal["arrivals"]


class RunActor:
    workflow: ClassVar[WorkflowType[..., Any]]
    phase: str = ""
    version: Annotated[int, Codec("uint32", same, int)] = 0
    error: str = ""
    journal: str = ""

    def start(self, c: Context, /, **_: Any) -> None:
        given = c._item["params"]
        if not self.phase:
            self._begin(c, given, {})
        elif _journal.read(self.journal)["first"] != _digest(given):
            raise Reject("the run has already started with another input")

    def queue(self, c: Context, name: str, value: Any) -> None:
        journal = self._unfinished()
        signals = journal["signals"]
        signals.append({"name": name, "value": value, "order": _arrive(journal),
                        "ended": c._turn["now_ms"]})
        if len(signals) > _SIGNALS_MAX or len(to_json(signals)) > _SIGNAL_BYTES_MAX:
            raise CodedReject("too_large", f"a run queues up to {_SIGNALS_MAX} signals or 512 KiB")
        if len(to_json(journal)) > BYTES_MAX:
            raise CodedReject("too_large", _TOO_LARGE)
        self._continue(c, journal)

    def cancel(self, c: Context) -> None:
        journal = self._unfinished()
        if journal.get("cancel_requested"):
            return
        journal["cancel_requested"] = True
        journal["cancel"] = [_arrive(journal), c._turn["now_ms"]]
        for number, entry in enumerate(journal["steps"], 1):
            if entry["kind"] == "child" and "order" not in entry and not entry.get("unsent"):
                _send(c, entry, "troupe_cancel_child", {"tag": tag_of(journal, number)})
        self._continue(c, journal)

    def resume(self, c: Context) -> None:
        journal = self._unfinished()
        if self.phase != "stuck":
            return
        for version in (c.version, self.version):
            probe = Pass(self.workflow, c.key, version, _journal.read(self.journal),
                         c._turn["now_ms"], is_quiet=True).run()
            if not probe.has_diverged:
                self.version = version
                escaped = probe.raised.get(probe.cause) if probe.cause else None
                for number, entry in enumerate(journal["steps"], 1):
                    # Steps that started after a result was read may depend on it.
                    if entry["kind"] == "effect" and entry.get("uncertain") and (
                            number not in probe.consumed
                            or number == escaped and probe.consumed[number] == probe.started):
                        del entry["order"], entry["ended"], entry["error"], entry["uncertain"]
                        entry["unsent"] = True
                break
        self._enter(c, "running")
        self._continue(c, journal)

    @response
    def troupe_response(self, c: Context, outcome: Response[Any]) -> None:
        journal, entry = self._pending(outcome.note)
        if entry is None:
            return
        result: Entry
        if outcome.error:
            result = {"error": bounded(outcome.error.message)}
            if entry["kind"] == "effect":  # Its actor rejects nothing, so the attempts were lost.
                result["uncertain"] = True
        elif entry["kind"] == "child":
            return  # It has started, and reports its end later.
        else:
            value = c._item.get("value")
            result = from_json(outcome.result()) if entry["kind"] == "effect" else {"value": value}
        self._record(c, journal, outcome.note, result)

    @internal
    def troupe_result(self, c: Context, tag: str, result: str = "{}") -> None:
        """From a sleep's timer or a child."""
        journal, entry = self._pending(tag)
        if entry is not None:
            self._record(c, journal, tag, from_json(result))

    @internal
    def troupe_start_child(self, c: Context, tag: str, input: str, is_cancelled: bool) -> None:
        if self.phase:
            raise Reject(f"the run {self.workflow.name}/{c.key} already exists")
        journal: Journal = {"parent": [*(c.sender or ()), tag]}
        if is_cancelled:
            journal.update({"cancel_requested": True, "cancel": [1, c._turn["now_ms"]]})
        defaults = {name: field["default"] for name, field
                    in self.workflow._start.params.schema.items()
                    if "default" in field and not field.get("retired")}
        self._begin(c, defaults | from_json(input), journal)

    @internal
    def troupe_cancel_child(self, c: Context, tag: str) -> None:
        if self.phase in ("running", "stuck") and tag in _journal.read(self.journal).get(
                "parent", [])[2:]:
            self.cancel(c)

    @internal
    def troupe_continue(self, c: Context) -> None:
        if self.phase:
            self._continue(c, _journal.read(self.journal))

    @internal
    def troupe_expire(self, c: Context) -> None:
        c.destroy()

    def _unfinished(self) -> Journal:
        if self.phase not in ("running", "stuck"):
            raise Reject(f"the run has {self.phase or 'not started'}")
        return _journal.read(self.journal)

    def _pending(self, tag: str) -> tuple[Journal, Entry | None]:
        journal = _journal.read(self.journal)
        identifier, _, number = tag.partition("-")
        if journal.get("id") != identifier or self.phase not in ("running", "stuck"):
            return journal, None
        entry = journal["steps"][int(number) - 1]
        return journal, None if "order" in entry else entry

    def _begin(self, c: Context, given: dict[str, Any], journal: Journal) -> None:
        now = c._turn["now_ms"]
        journal.update({"id": _digest(c.idempotency_key), "first": _digest(given), "input": given,
                        "started": now, "began": now, "arrivals": 1, "steps": [], "signals": []})
        if len(to_json(journal)) > BYTES_MAX:
            raise CodedReject("too_large", _TOO_LARGE)
        self.version = c.version
        self._enter(c, "running")
        self._continue(c, journal)

    def _record(self, c: Context, journal: Journal, tag: str, result: Entry) -> None:
        number = int(tag.partition("-")[2])
        entry = journal["steps"][number - 1]
        if result and len(self.journal.encode()) + len(to_json(result)) > BYTES_MAX:
            result = {"uncertain": True, "error": _TOO_LARGE}
        entry.update(result)
        entry.update({"order": _arrive(journal), "ended": max(c._turn["now_ms"], entry["began"])})
        self._continue(c, journal, needs_pass=number in journal.get("waiting", ()))

    def _enter(self, c: Context, phase: str, error: str = "") -> None:
        self.phase, self.error = phase, error
        c.publish(WorkflowEvent(phase, error))

    def _continue(self, c: Context, journal: Journal, needs_pass: bool = True) -> None:
        outcome, value = None, None
        if needs_pass and self.phase == "running":
            before = to_json(journal)
            current = Pass(self.workflow, c.key, self.version, journal, c._turn["now_ms"]).run()
            outcome, value = current.outcome, current.value
            if current.is_cancel_raised:
                journal["cancel_raised"] = True
            if len(to_json([journal, value])) > BYTES_MAX:
                outcome, value = Outcome.STUCK, f"{_TOO_LARGE}; use w.restart"
                journal = from_json(before)
            elif current.has_diverged:
                journal = from_json(before)
            if outcome is Outcome.STUCK:
                log.error("%s %r is stuck: %s", self.workflow.name, c.key, value,
                          exc_info=current.cause)
                self._enter(c, "stuck", value)
        is_over = outcome in (Outcome.COMPLETED, Outcome.FAILED, Outcome.RESTARTED)
        self._update_timers(c, journal, is_over)
        has_more = not self._start_steps(c, journal)
        if has_more or outcome is Outcome.RESTARTED:
            # With steps left to start, a later pass comes to the same end.
            c.set_timer("continue", timedelta(0), RunActor.troupe_continue)
        if is_over and not has_more:
            self._end(c, journal, outcome, value)
        self.journal = to_json(journal).decode()

    def _end(self, c: Context, journal: Journal, outcome: Outcome | None, value: Any) -> None:
        now = c._turn["now_ms"]
        if outcome is Outcome.RESTARTED:
            if journal.pop("cancel_raised", False):
                del journal["cancel"]
            journal.update({"id": _digest(journal["id"]), "input": value, "began": now,
                            "steps": [], "logged": 0})
            self.version = c.version
            return
        journal.update({"ended": now, "signals": []})
        if outcome is Outcome.COMPLETED:
            journal["result"] = value
            self._enter(c, "completed")
        else:
            self._enter(c, "failed", value)
        if "parent" in journal:
            parent, key, tag = journal["parent"]
            result = to_json({"value" if outcome is Outcome.COMPLETED else "error": value})
            c._send(parent, key, "troupe_result", {"tag": tag, "result": result.decode()})
        c.set_timer("retention", timedelta(milliseconds=c._app._retention_ms),
                    RunActor.troupe_expire)

    def _update_timers(self, c: Context, journal: Journal, is_over: bool) -> None:
        """A pending sleep has a timer while the function could still wait for it."""
        for number, entry in enumerate(journal["steps"], 1):
            if entry["kind"] != "sleep" or "order" in entry:
                continue
            is_needed = not is_over and not (entry["name"] and entry.get("abandoned"))
            if is_needed and entry.pop("unsent", False):
                c._act({"do": "set_timer", "timer": f"step-{number}", "name": "troupe_result",
                        "params": {"tag": tag_of(journal, number)}, "at_ms": entry["due"]})
            elif not is_needed and not entry.get("unsent"):
                entry["unsent"] = True
                c.cancel_timer(f"step-{number}")

    def _start_steps(self, c: Context, journal: Journal) -> bool:
        """Returns whether all have started."""
        size, known = 0, 0
        for number, entry in enumerate(journal["steps"], 1):
            kind = entry["kind"]
            if kind != "sleep" and entry.get("unsent"):
                if size > _STARTED_BYTES_MAX:
                    return False
                del entry["unsent"]
                if kind != "signal":
                    size += len(to_json(self._start_step(c, journal, number, known)))
            if "order" in entry and kind != "send":
                known = number
        return True

    def _start_step(self, c: Context, journal: Journal, number: int, known: int) -> dict[str, Any]:
        """No step between `known` and `number` has a result, so a replay does not need them."""
        entry, tag = journal["steps"][number - 1], tag_of(journal, number)
        if entry["kind"] == "effect":
            replayed: Journal = {"id": journal["id"], "input": journal["input"], "signals": [],
                                 "began": journal["began"], "steps": journal["steps"][:known]}
            if "cancel" in journal:
                replayed["cancel"] = journal["cancel"]
            action = c._send(self.workflow._steps.name, tag, "run", {
                "key": c.key, "version": self.version, "journal": to_json(replayed).decode(),
                "number": number, "name": entry["name"]})
        elif entry["kind"] == "child":
            action = _send(c, entry, "troupe_start_child", {
                "tag": tag, "input": to_json(entry["args"]).decode(),
                "is_cancelled": "cancel" in journal and not journal.get("cancel_raised")})
        else:
            action = _send(c, entry, entry["name"], entry["args"])
        if entry["kind"] == "send":
            entry.update({"order": _arrive(journal), "ended": entry["began"]})
        else:
            action.update(do="request", tag=f"troupe_response:{tag}")
        return action


def _send(c: Context, entry: Entry, name: str, params: dict[str, Any]) -> dict[str, Any]:
    target, _, key = entry["to"].partition("/")
    return c._send(target, key, name, params)
