"""What `@app.workflow` declares: the actor types of a workflow's runs and steps.

Both engines register the same schema, because a version may still have runs of the released one.
The handlers here run only for those runs, and forward to `_workflow.released`.
"""

import inspect
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass, make_dataclass
from datetime import datetime, timedelta
from typing import Annotated, Any, Generic, ParamSpec, TypeVar, get_args, get_origin

from .._errors import DefinitionError, misdeclared
from .._lazy import lazy
from .._values.codecs import (JSON, VOID, Codec, Field, fields_of, from_time_ms, is_struct,
                              milliseconds, or_null, same)
from .actors import ActorType, Catalog, Handler, signature_of

P = ParamSpec("P")
R = TypeVar("R", covariant=True)
# Makes an actor of the released engine from its fields.
Loader = Callable[["WorkflowType[..., Any]", dict[str, Any]], object]
PAGE_MAX = 100
# This handler is never called. It tells the nodes that new runs of this version can have rules 8,
# and it keeps this SDK from registering under a version that an earlier one has.
RULES_MARKER = "troupe_rules_8"
_ROUTES = ("start", "cancel", "resume", "status", "steps")
_Count = Annotated[int, Codec("uint32", same, int)]


class RunFields:
    phase: str = ""
    version: _Count = 0
    error: str = ""
    journal: str = ""


@dataclass
class WorkflowEvent:
    phase: str = ""
    error: str = ""


@dataclass
class WorkflowWait:
    number: _Count
    kind: str
    name: str
    target: str
    due_ms: int | None


@dataclass
class WorkflowStep(WorkflowWait):
    state: str
    started_ms: int
    ended_ms: int | None
    arguments: str | None
    result: str | None
    error: str
    truncated: bool


@dataclass
class WorkflowSteps:
    input: str | None
    next: _Count | None
    steps: list[WorkflowStep]


@dataclass(frozen=True)
class RunStatus(Generic[R]):
    phase: str  # "" before the start, "running", "stuck", "completed" or "failed"
    version: int
    result: R | None
    error: str
    cancel_requested: bool
    started: datetime | None
    ended: datetime | None
    steps: int
    queued_signals: int
    waiting_for: list[dict[str, Any]]
    progress: Any = None  # The last value of `w.set_progress`, with the declared type.
    undone: bool = False  # It has ended, and has undone its steps.


def _stored(codec: Codec) -> Any:
    """The hint of a field that has such a value in its encoded form, or null."""
    is_nullable = codec in (VOID, JSON) or "optional" in codec.type
    return Annotated[Any, Codec({"optional": codec.type} if not is_nullable
                                else "json" if codec is VOID else codec.type, same, same,
                                or_null(codec.json_schema))]


def _has_rules(hint: Any) -> bool:
    """False only for types of which the cluster checks everything."""
    if get_origin(hint) is list and get_args(hint):
        return _has_rules(get_args(hint)[0])
    return hint not in (str, int, float, bool, bytes, Any)


class WorkflowType(Generic[P, R]):
    """What `@app.workflow` makes of a function. Pass it to `Client.workflow`, `Workflow.child`
    or `Context.start`."""

    def __init__(self, app: Catalog, function: Callable[..., Any], name: str,
                 signals: Sequence[type], step_timeout: timedelta, shard_separator: str | None,
                 progress: Any, load_run: Loader, load_step: Loader) -> None:
        if not inspect.iscoroutinefunction(function):
            raise misdeclared(function, "a workflow must be an async function")
        self.name = name
        self.__doc__ = function.__doc__
        self._app = app
        self._function = function
        self._progress_hint = progress
        self._load_run, self._load_step = load_run, load_step
        self._signals: dict[type, str] = {}
        for kind in signals:
            route = re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "_", kind.__name__).lower()
            if not is_struct(kind):
                raise misdeclared(function, f"the signal {kind.__name__} must be a dataclass or "
                                            "a Pydantic model")
            if route in (*_ROUTES, *self._signals.values()) or route.startswith("troupe_"):
                raise misdeclared(function, f"the name of the signal {route} is taken")
            self._signals[kind] = route
        self._step_timeout_ms = milliseconds(step_timeout)
        self._runs = _RunType(self, shard_separator)
        self._steps = _StepType(self, step_timeout)

    @lazy
    def _signature(self) -> tuple[list[Field], Codec]:
        return signature_of(self._function, self._app._known, ("w: troupe.Workflow",))

    @property
    def _result(self) -> Codec:
        return self._signature[1]

    @lazy
    def _progress(self) -> Codec:
        try:
            return self._app._known.result(self._progress_hint)
        except DefinitionError as error:
            raise misdeclared(self._function, f"progress: {error}") from None

    def _progress_fields(self) -> list[Any]:
        """Only a workflow that declares progress has it in its schema."""
        return [] if self._progress is VOID else [("progress", _stored(self._progress), None)]

    @lazy
    def _event(self) -> type:
        if fields := self._progress_fields():
            return make_dataclass(f"{self.name}_run_event", fields, bases=(WorkflowEvent,))
        return WorkflowEvent

    @lazy
    def _status(self) -> type:
        return make_dataclass(f"{self.name}_run_status", [
            ("phase", str), ("version", _Count), ("result", _stored(self._result)), ("error", str),
            ("cancel_requested", bool), ("started_ms", int | None), ("ended_ms", int | None),
            ("steps", _Count), ("queued_signals", _Count), ("waiting_for", list[WorkflowWait]),
            *self._progress_fields()])

    def _decode_status(self, body: dict[str, Any]) -> RunStatus[Any]:
        result = self._result.decode(body["result"]) if body["phase"] == "completed" else None
        started, ended = (None if body[name] is None else from_time_ms(body[name])
                          for name in ("started_ms", "ended_ms"))
        return RunStatus(body["phase"], body["version"], result, body["error"],
                         body["cancel_requested"], started, ended, body["steps"],
                         body["queued_signals"], body["waiting_for"], self._decode_progress(body),
                         body.get("undone", False))

    def _decode_progress(self, body: dict[str, Any]) -> Any:
        return None if body.get("progress") is None else self._progress.decode(body["progress"])

    @property
    def _needs_checks(self) -> bool:
        """Whether a start or signal that the cluster accepts may be invalid."""
        fields = self._signature[0] + [each for kind in self._signals for each in fields_of(kind)]
        return any(_has_rules(each.hint) for each in fields) or any(
            hasattr(kind, "__post_init__") or hasattr(kind, "__pydantic_validator__")
            or not getattr(kind, "__dataclass_params__").init for kind in self._signals)

    def _validate(self, name: str, message: dict[str, Any]) -> None:
        """For `start` or a signal. Raises what its validators raise."""
        self._runs.handlers[name].validate(message)
        for kind, route in self._signals.items():
            if route == name:
                self._app._known.receiving_signals.struct(kind).decode(message)

    @property
    def _start(self) -> Handler:
        return self._runs.handlers["start"]

    def _input(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> dict[str, Any]:
        return self._start.message(args, kwargs)

    def _signal_name(self, kind: type) -> str:
        if not inspect.isclass(kind) and kind not in list(self._signals):  # It may be unhashable.
            raise TypeError(f"expected the class of a signal of {self.name}, not {kind!r}")
        if kind not in self._signals:
            raise TypeError(f"{kind.__name__} is not a signal of {self.name}; list it in "
                            "@app.workflow(signals=[...])")
        return self._signals[kind]

    def _signal(self, signal: object) -> tuple[str, dict[str, Any]]:
        if isinstance(signal, (str, dict, type)) and type(signal) not in self._signals:
            raise TypeError(f"a signal of {self.name} is an instance of one of "
                            f"{[kind.__name__ for kind in self._signals]}, not {signal!r:.80}")
        name = self._signal_name(type(signal))
        return name, self._app._known.signals.struct(type(signal)).encode(signal)


def _forward(method: str, *leading: object) -> Callable[..., Any]:
    def forward(actor: object, c: object, /, *args: Any, **params: Any) -> Any:
        return getattr(actor, method)(c, *leading, *args, **params)
    return forward


class _RunType(ActorType):
    is_of_earlier_engine = True

    def __init__(self, workflow: WorkflowType[Any, Any], shard_separator: str | None) -> None:
        app = workflow._app
        super().__init__(app.name, app._known, RunFields, workflow.name, indexes=["phase"],
                         shard_separator=shard_separator, retry_exceptions=False)
        self._options["is_workflow"] = True
        self._workflow = workflow
        self.responses = {"troupe_response": _forward("troupe_response")}

    @lazy
    def event(self) -> Codec:
        return self._known.codec(self._workflow._event)

    def load(self, state: dict[str, Any], rows: object = None) -> Any:
        return self._workflow._load_run(self._workflow, self.state.decode(state))

    def decode_response(self, sender: ActorType, name: str, value: Any) -> Any:
        """The journal takes it as it is, and awaiting the step reports what does not fit."""
        return value

    def _declare_handlers(self) -> list[Handler]:
        known, workflow = self._known, self._workflow

        def handler(name: str, kind: str, *params: Field, result: Any = None) -> Handler:
            return Handler(name, kind, _forward(name), known, params, known.codec(result))

        tag = Field("tag", str)
        return [
            handler("troupe_child_ended", "internal", tag, Field("result", str)),
            handler("troupe_start_child", "internal", tag, Field("input", str)),
            handler("troupe_cancel_child", "internal", tag),
            handler("troupe_check_child", "internal", tag),
            handler("troupe_wake", "internal"),
            handler(RULES_MARKER, "internal"),
            handler("start", "api", *workflow._signature[0]),
            handler("cancel", "api"),
            handler("resume", "api"),
            handler("status", "query", result=workflow._status),
            handler("steps", "query", Field("from", _Count, 1), Field("limit", _Count, PAGE_MAX),
                    result=WorkflowSteps),
            *(Handler(name, "api", _forward("signal", kind), known, fields_of(kind), VOID)
              for kind, name in workflow._signals.items()),
        ]


class _StepType(ActorType):
    is_of_earlier_engine = True

    def __init__(self, workflow: WorkflowType[Any, Any], timeout: timedelta) -> None:
        app = workflow._app
        super().__init__(app.name, app._known, type(workflow.name, (), {}),
                         f"{workflow.name}_step", timeout=timeout, retry_exceptions=False)
        self._workflow = workflow

    def load(self, state: dict[str, Any], rows: object = None) -> Any:
        return self._workflow._load_step(self._workflow, state)

    def _declare_handlers(self) -> list[Handler]:
        params = [Field("key", str), Field("version", int), Field("journal", str),
                  Field("number", int)]
        return [Handler("run", "internal", _forward("run"), self._known, params,
                        self._known.codec(str))]
