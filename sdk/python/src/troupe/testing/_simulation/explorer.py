"""Runs the trials of an exploration. The simulator generates, carries out and shrinks the plans."""

import functools
import inspect
import os
import random
import traceback
import warnings
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, TypeVar, cast

from pydantic_core import from_json, to_json

from ..._app import App
from ..._definitions.actors import Handler, type_of
from ..._definitions.context import checked_key
from ..._definitions.workflows import RunStatus, WorkflowType
from ..._errors import DefinitionError, Error, bounded, describe, locate, log
from ..._network.connection import _error_of
from ..._values.codecs import milliseconds, text, untyped_signature
from ..._values.validators import sending
from .failures import Failure, ends_test, finding
from .faults import Fault
from .programs import Named
from .simulation import BUSY_MAX, Simulation
from .simulator import Simulator
from .workers import SimulatedWorker
from .world import World

A = TypeVar("A")
R = TypeVar("R")
_BODIES = 32  # For a plan to choose from, for each `may_call` with a function.
_RUN_COMMANDS = ("start", "cancel", "resume")


@dataclass(frozen=True)
class CallResult:
    """A generated call. After the error `outcome_unknown`, it may have run."""

    key: str
    arguments: dict[str, Any]
    value: Any
    error: Error | None


class _Misuse(BaseException):
    """Ends the exploration with its cause, which is a mistake in the test."""


class _FoundBySimulator(Failure):
    """It knows what has failed."""


def _handler_of(target: Any, message: Any) -> tuple[str, Handler]:
    if not isinstance(target, WorkflowType):
        declared = type_of(target)
        handler = declared.handler(message)
        if handler.kind == "internal":
            raise TypeError(f"{declared.name}.{handler.name} is internal, so no client can call it")
        return declared.name, handler
    if isinstance(message, str) and message not in _RUN_COMMANDS:
        raise TypeError(f'a run takes "start", "cancel", "resume" or a signal, not {message!r}')
    name = message if isinstance(message, str) else target._signal_name(
        message if isinstance(message, type) else type(message))
    return target.name, target._runs.handlers[name]


def _is_generator(value: object) -> bool:
    return inspect.isroutine(value) or isinstance(value, functools.partial)


class Trial(Simulation):
    """One run of an exploration. Set up state and declare what may happen, call `run`, and then
    check the outcome."""

    def __init__(self, app: App, world: World, seed: int, check_replays: bool,
                 allow_dead_letters: bool) -> None:
        self._open(app, world, check_replays, BUSY_MAX)
        self._allows_dead_letters = allow_dead_letters
        self._random = random.Random(seed)
        self._sources: list[dict[str, Any]] = []
        self._failing: list[str] = []
        self._next_app: App | None = None
        self._invariants: list[tuple[type, str, Callable[[str, Any], object]]] = []
        self._paused: deque[SimulatedWorker] = deque()
        self._has_begun = False
        self._calls: list[dict[str, Any]] | None = None
        self._finding: Failure | None = None
        self._stage.on_state = self._check_state
        world.on_event = self._on_event

    def close(self) -> None:
        """The explorer closes it."""

    def _declare(self, name: str, declare: Callable[[], object]) -> None:
        try:
            if self._has_begun:
                raise RuntimeError(f"call {name} before run")
            declare()
        except Exception as error:
            raise _Misuse from error

    def may_call(self, target: type | WorkflowType[..., Any], keys: Iterable[str], message: Any, /,
                 *args: Any, **kwargs: Any) -> None:
        """Lets the plan call actors or runs with these keys. For an actor, `message` is a handler.
        For a workflow, it is "start", "cancel", "resume" or a signal. A signal or an argument may
        be a function without parameters that returns one, using `number` and `pick`."""
        is_run = isinstance(target, WorkflowType)
        given: list[Any] = [message if is_run else None, *args, *kwargs.values()]

        def draw() -> tuple[str, Handler, dict[str, Any]]:
            drawn = [each() if _is_generator(each) else each for each in given]
            kind, handler = _handler_of(target, drawn[0] if is_run else message)
            if isinstance(target, WorkflowType) and not isinstance(drawn[0], str):
                if isinstance(drawn[0], type) or len(drawn) > 1:
                    raise TypeError("pass a signal as one object, such as Approve(ok=True)")
                return kind, handler, target._signal(drawn[0])[1]
            return kind, handler, handler.message(tuple(drawn[1:1 + len(args)]),
                                                  dict(zip(kwargs, drawn[1 + len(args):])))

        def declare() -> None:
            if isinstance(keys, str):
                raise TypeError(f"pass a list of keys, such as [{keys!r}]")
            listed = [checked_key(key) for key in keys]
            if isinstance(keys, (set, frozenset)):
                listed.sort()
            bodies: dict[tuple[str, str], list[str]] = {}
            for _ in range(_BODIES if any(map(_is_generator, given)) else 1):
                kind, handler, body = sending(draw)
                bodies.setdefault((kind, handler.name), []).append(to_json(body).decode())
            for (kind, name), each in bodies.items():
                self._sources.append({"type": kind, "keys": listed, "name": name, "bodies": each})

        self._declare("may_call", declare)

    def may_fail(self, name: str) -> None:
        """Lets the plan reject steps with this name, without running them."""
        self._declare("may_fail", lambda: self._failing.append(text(name)))

    def may_upgrade(self, app: App) -> None:
        """Lets the plan start a worker of this version. Older ones keep their runs until they are
        killed."""
        def declare() -> None:
            if app.name != self._app.name or app.version <= self._app.version:
                raise ValueError(f"may_upgrade needs the app {self._app.name} with a version above "
                                 f"{self._app.version}")
            app.schema()
            self._next_app = app

        self._declare("may_upgrade", declare)

    def always(self, actor: type, name: str, holds: Callable[..., object]) -> None:
        """`holds(actor)` or `holds(key, actor)` must be true after every handler of this class that
        changes its state."""
        def declare() -> None:
            type_of(actor)
            required = [each for each in untyped_signature(holds).parameters.values()
                        if each.default is each.empty]
            self._invariants.append((actor, text(name), holds if len(required) > 1
                                     else lambda _, state: holds(state)))

        self._declare("always", declare)

    def number(self, lowest: int, highest: int) -> int:
        """A random integer, for `may_call` or a stub. It includes both bounds, and favours them."""
        if lowest > highest:
            raise _Misuse from ValueError(f"there is no number from {lowest} to {highest}")
        if self._random.random() < 0.25:
            return self._random.choice((lowest, highest))
        return self._random.randint(lowest, highest)

    def pick(self, values: Sequence[A]) -> A:
        """One of the values, for `may_call` or a stub."""
        if not values:
            raise _Misuse from ValueError("pick needs at least one value")
        return self._random.choice(values)

    def run(self) -> None:
        """Carries out the plan, and returns when the cluster has healed and the app has drained."""
        self._declare("run", lambda: self._world.simulator.ask({
            "do": "plan", "app": self._app.name, "shards": self._app.shards, "calls": self._sources,
            "may_fail": self._failing, "may_upgrade": self._next_app is not None}))
        self._has_begun = True
        self._world.run_until(lambda: self._calls is not None)
        self._world.timeline.is_closed = True
        if self._note_throwing_handler():
            raise cast(Failure, self._finding)

    def _note_throwing_handler(self) -> bool:
        """Its work is retried for ever, and so never becomes a dead letter."""
        if self._allows_dead_letters or not self._stage.throwing:
            return False
        actor, (handler, problem) = next(iter(self._stage.throwing.items()))
        self._finding = self._finding or finding(f"keeps retrying {handler}", f"{actor}: {problem}")
        return True

    def check(self, name: str, holds: object, detail: object = "") -> None:
        """The trial fails unless `holds` is true. Keep `name` constant, and put keys and values
        into `detail`. A stub may call it too."""
        if not holds:
            failure = finding(f'breaks "{name}"', str(detail))
            self._finding = self._finding or failure
            raise failure

    def runs(self, workflow: WorkflowType[..., R]) -> dict[str, RunStatus[R]]:
        """The status of each run of this workflow, by its key."""
        return {key: self.client.workflow(workflow, key).status()
                for key in self.client.keys(workflow)}

    def results(self, target: type | WorkflowType[..., Any], message: Any) -> list[CallResult]:
        """The generated calls in the order of sending. `message` is a handler, "start", "cancel",
        "resume" or the class of a signal."""
        try:
            kind, handler = _handler_of(target, message)
            if self._calls is None:
                raise RuntimeError("call results after run")
        except Exception as error:
            raise _Misuse from error

        def result(call: dict[str, Any]) -> CallResult:
            arguments = handler.params.decode(handler.params.with_defaults(from_json(call["body"])))
            if call["status"] >= 300:
                error = _error_of("the cluster", call["status"], call["response"].encode())
                return CallResult(call["key"], arguments, None, error)
            value = handler.result.decode(from_json(call["response"] or "null"))
            return CallResult(call["key"], arguments, value, None)

        return [result(call) for call in self._calls
                if (call["type"], call["name"]) == (kind, handler.name)]

    def _check_state(self, actor: type, key: str, load: Callable[[], Any]) -> None:
        for kind, name, holds in self._invariants:
            if kind is actor:
                self.check(name, holds(key, load()), f"{type_of(actor).name}/{key}")

    def _on_event(self, event: dict[str, Any]) -> None:
        match event["kind"]:
            case "kill_worker":
                for worker in self._unpaused_workers()[:1]:
                    worker.kill()
            case "pause_worker" if self._unpaused_workers():
                self._paused.append(self.pause_worker())
            case "resume_worker" if self._paused:
                self._paused.popleft().resume()
            case "start_worker":
                self._add_worker(self._app, keep_runs=True)
            case "upgrade":
                self._app = self._next_app or self._app
                self._add_worker(self._app, keep_runs=True)
            case "fault":
                self._stage.faults.add(event["name"], Fault(event["fault"], event["amount"]))
            case "drained":
                self._calls = event["calls"]
            case "failed":
                self._finding = self._finding or _FoundBySimulator()
                self._world.fail(self._finding)


def _verdict(error: BaseException) -> dict[str, str]:
    if isinstance(error, _FoundBySimulator):
        return {}
    if isinstance(error, Failure) and error._what:
        return {"what": error._what, "detail": bounded(str(error))}
    place = locate(reversed(list(traceback.walk_tb(error.__traceback__))))
    if isinstance(error, AssertionError) or not isinstance(error, Exception):
        return {"what": f"fails an assertion{place}", "detail": bounded(str(error))}
    return {"what": f"raises {type(error).__name__}{place}", "detail": describe(error)}


def _is_finding(error: BaseException) -> bool:
    """Otherwise it ends the exploration, as Ctrl-C and `pytest.skip` do."""
    if isinstance(error, AssertionError) or type(error).__name__ == "Failed":  # pytest.fail
        return True
    return isinstance(error, Exception) and not ends_test(error) and not isinstance(
        error, DefinitionError)


def _try(trial: Trial, test: Callable[[Trial], object]) -> BaseException | None:
    """Returns how the trial has failed."""
    trial.start_worker(keep_runs=True)
    try:
        if inspect.iscoroutine(returned := test(trial)):
            returned.close()
            raise _Misuse from TypeError("the test of an exploration must be a plain function")
    except BaseException as error:
        if not _is_finding(error):
            raise
        return trial._finding or error
    if not trial._has_begun:
        raise _Misuse from RuntimeError("the test of an exploration must call run")
    return trial._finding


def explore(name: str, app: App, test: Callable[[Trial], object], *, seeds: int = 1000,
            first_seed: int = 1, actions: int = 50, nodes: int = 3,
            horizon: timedelta = timedelta(days=90), timer_runs: int = 30, handlers_max: int = 5000,
            allow_dead_letters: bool = False, allow_stuck_workflows: bool = False,
            directory: str | os.PathLike[str] = "", check_replays: bool = True,
            simulator: Named = None) -> None:
    """Calls `test` once for each seed, and again to shrink a plan that fails. It then writes a plan
    file, and raises Failure with the timeline. If TROUPE_PLAN names a plan file of the exploration
    `name`, it runs only that plan."""
    __tracebackhide__ = True  # For pytest.
    command = {"do": "explore", "name": name, "seeds": seeds, "first_seed": first_seed,
               "actions": actions, "nodes": nodes, "horizon_ms": milliseconds(horizon),
               "timer_runs": timer_runs, "handlers_max": handlers_max,
               "allow_dead_letters": allow_dead_letters, "directory": os.fspath(directory),
               "allow_stuck_workflows": allow_stuck_workflows,
               "plan": os.environ.get("TROUPE_PLAN", "")}
    child = Simulator(simulator)
    was_disabled, log.disabled = log.disabled, True  # The faults would fill the log.
    error: BaseException | None = None
    named: set[str] = set()
    attempted: set[str] = set()
    try:
        while order := (reply := child.ask(command)).get("trial"):
            world = World(child, {"seed": order["seed"], "nodes": nodes})
            world.timeline.sends_attempts, world.timeline.sends_details = True, order["is_reported"]
            trial = Trial(app, world, order["seed"], check_replays, allow_dead_letters)
            try:
                error = _try(trial, test)
                command = {"do": "verdict", "log": world.timeline.take_unsent(),
                           **(_verdict(error) if error else {})}
            finally:
                trial._close_world()
            named.update(trial._failing, trial._stage.faults.stubs)
            attempted |= trial._stage.faults.attempted
    except _Misuse as misuse:
        raise misuse.__cause__ or misuse from None
    finally:
        log.disabled = was_disabled
        child.close()
    if "report" in reply:
        raise Failure(reply["report"].rstrip()) from (None if isinstance(error, Failure) else error)
    if unused := sorted(named - attempted) if not os.environ.get("TROUPE_PLAN") else []:
        warnings.warn(f"the exploration {name} has reached no step named {', '.join(unused)}",
                      stacklevel=2)
