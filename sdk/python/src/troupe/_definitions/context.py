"""What a handler knows about its item, and the actions that commit with its changes."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, Concatenate, Generic, NamedTuple, ParamSpec, TypeVar, overload

from .._errors import Error
from .._values.codecs import VOID, Mismatch, from_time_ms, milliseconds, text, time_ms
from .._values.validators import sending
from .actors import ActorType, target_of
from .app import AppDefinition
from .workflows import WorkflowType

A = TypeVar("A")
P = ParamSpec("P")
R = TypeVar("R")
NAME_BYTES_MAX = 256


def checked_key(key: str, what: str = "key") -> str:
    try:
        if not 0 < len(text(key).encode()) <= NAME_BYTES_MAX:
            raise Mismatch(f"must have 1 to {NAME_BYTES_MAX} bytes")
    except Mismatch as error:
        raise error.inside(what) from None
    return key


class Address(NamedTuple):
    type: str
    key: str


@dataclass(frozen=True)
class Every:
    """A timer that repeats at this interval."""

    interval: timedelta


@dataclass(frozen=True)
class Cron:
    """A timer that repeats by a cron expression with five fields, in UTC."""

    expression: str


class Response(Generic[R]):
    """The outcome of a request. `note` is the one given to `Request.then`."""

    def __init__(self, value: R, error: Error | None = None, note: str = "") -> None:
        self._value = value
        self.error = error
        self.note = note

    def result(self) -> R:
        """Returns the value, or raises `error`."""
        if self.error:
            raise self.error
        return self._value


class Message:
    """A message that is sent when the handler commits."""

    def __init__(self, action: dict[str, Any]) -> None:
        self._action = action

    def after(self, delay: timedelta) -> None:
        """Delays its arrival."""
        self._action["delay_ms"] = max(0, milliseconds(delay))


class Request(Generic[R]):
    """A request that is sent when the handler commits. Without `then` it is a plain message."""

    def __init__(self, sender: ActorType, action: dict[str, Any]) -> None:
        self._sender = sender
        self._action = action

    def then(self, method: Callable[[Any, "Context", Response[R]], object], *, note: str = "",
             timeout: timedelta | None = None) -> None:
        """Names the `@troupe.response` method that gets the response, exactly once. It also gets
        the text `note`, as `response.note`."""
        if self._sender.responses.get(method.__name__) is not method:
            raise TypeError(f"{method.__qualname__} is not a @troupe.response method of "
                            f"{self._sender.name}")
        if not isinstance(note, str):
            raise TypeError(f"note must be a str, not {type(note).__name__}; convert it, as with "
                            "str(), and convert response.note back")
        tag = checked_key(f"{method.__name__}:{note}", "the method's name and the note")
        self._action.update(do="request", tag=tag)
        if timeout is not None:
            self._action["timeout_ms"] = milliseconds(timeout)


class Context:
    """The second parameter of every handler. It is valid until the handler returns."""

    __slots__ = ("_app", "_type", "_turn", "_item", "_actions", "_is_destroyed", "_is_open",
                 "_on_destroy")

    def __init__(self, app: AppDefinition, actor_type: ActorType, turn: dict[str, Any],
                 item: dict[str, Any]) -> None:
        self._app = app
        self._type = actor_type
        self._turn = turn
        self._item = item
        self._actions: list[dict[str, Any]] = []
        self._is_destroyed = False
        self._is_open = True
        self._on_destroy: Callable[[], None] | None = None

    @property
    def key(self) -> str:
        return str(self._turn["key"])

    @property
    def tenant(self) -> str:
        """The part of `key` before the type's `shard_separator`, or all of a key without one. Empty
        if the type has no separator."""
        separator = self._type.shard_separator
        return self.key.partition(separator)[0] if separator else ""

    @property
    def now(self) -> datetime:
        """Cluster time at the start of the turn, in UTC."""
        return from_time_ms(self._turn["now_ms"])

    @property
    def version(self) -> int:
        return self._app.version

    @property
    def idempotency_key(self) -> str:
        """The same for every run of this item, and for no other. Empty in a query. After a restore
        or rescue, it stays if the commit that created the item has survived. Work that a repeated
        handler creates gets new keys."""
        return str(self._item.get("idempotency_key", ""))

    @property
    def attempt(self) -> int:
        """1, plus the retries and losses of this item. A new leader counts from 1."""
        return int(self._item["attempt"])

    @property
    def caller(self) -> str:
        """The account of the calling client, or an empty string."""
        return str(self._item.get("caller", ""))

    @property
    def sender(self) -> Address | None:
        """The actor that sent this message, request or response."""
        sender = self._item.get("sender")
        return Address(sender["type"], sender["key"]) if sender else None

    @property
    def traceparent(self) -> str | None:
        return self._item.get("traceparent")

    def send(self, actor: type[A], key: str,
             handler: Callable[Concatenate[A, "Context", P], object], /,
             *args: P.args, **kwargs: P.kwargs) -> Message:
        """Sends a message to an actor of this app. It is handled exactly once, in order."""
        target = target_of(self._app, actor)
        command = target.command(handler)
        return Message(self._send(target.name, key, command.name, command.message(args, kwargs)))

    @overload
    def request(self, actor: type[A], key: str,
                handler: Callable[Concatenate[A, "Context", P], Awaitable[R]], /,
                *args: P.args, **kwargs: P.kwargs) -> Request[R]: ...

    @overload
    def request(self, actor: type[A], key: str,
                handler: Callable[Concatenate[A, "Context", P], R], /,
                *args: P.args, **kwargs: P.kwargs) -> Request[R]: ...

    def request(self, actor: type, key: str, handler: Callable[..., Any], /,
                *args: Any, **kwargs: Any) -> Request[Any]:
        """Like `send`; follow it with `.then(method)` to get the handler's result."""
        return Request(self._type, self.send(actor, key, handler, *args, **kwargs)._action)

    def start(self, workflow: WorkflowType[P, Any], key: str, /,
              *args: P.args, **kwargs: P.kwargs) -> Message:
        """Starts a run of a workflow of this app. If the key is in use, even by a finished run, the
        message becomes a dead letter."""
        given = sending(workflow._input, args, kwargs)
        return Message(self._send(workflow.name, key, "start", given))

    def start_again(self, workflow: WorkflowType[P, Any], key: str, /,
                    *args: P.args, **kwargs: P.kwargs) -> Message:
        """Like `start` with a client's option `reuse_key`: it replaces a run that has ended. Use
        it for a key that recurs, such as that of a nightly job."""
        given = sending(workflow._input, args, kwargs)
        return Message(self._send(workflow.name, key, "start-again", given))

    def signal(self, workflow: WorkflowType[..., Any], key: str, signal: object) -> Message:
        """Sends a signal to a run."""
        return Message(self._send(workflow.name, key, *sending(workflow._signal, signal)))

    def cancel(self, workflow: WorkflowType[..., Any], key: str) -> Message:
        """Cancels a run. If it has not started or has ended, the message becomes a dead letter."""
        return Message(self._send(workflow.name, key, "cancel", {}))

    def set_timer(self, name: str, when: timedelta | datetime | Every | Cron,
                  handler: Callable[Concatenate[Any, "Context", P], object], /,
                  *args: P.args, **kwargs: P.kwargs) -> None:
        """Runs a handler of this actor later. Replaces the actor's timer of that name."""
        command = self._type.command(handler)
        action = {"do": "set_timer", "timer": checked_key(name, "name"), "name": command.name,
                  "params": command.message(args, kwargs)}
        if isinstance(when, Every):
            self._act({**action, "every_ms": milliseconds(when.interval)})
        elif isinstance(when, Cron):
            self._act({**action, "cron": text(when.expression)})
        elif isinstance(when, datetime):
            self._act({**action, "at_ms": max(0, time_ms(when))})
        else:
            self._act({**action, "after_ms": max(0, milliseconds(when))})

    def cancel_timer(self, name: str) -> None:
        self._act({"do": "cancel_timer", "timer": checked_key(name, "name")})

    def publish(self, event: object) -> None:
        """Sends an event to the actor's watchers."""
        if self._type.event is VOID:
            raise TypeError(f"{self._type.name} has no events; declare @app.actor(event=TYPE)")
        self._act({"do": "publish", "event": self._type.event.encode(event)})

    def destroy(self) -> None:
        """Deletes the actor's fields, tables and timers, also those that this handler sets."""
        self._act({"do": "destroy"})
        self._is_destroyed = True
        if self._on_destroy:
            self._on_destroy()

    def _send(self, actor: str, key: str, name: str, params: dict[str, Any]) -> dict[str, Any]:
        return self._act({"do": "send", "type": actor, "key": checked_key(key), "name": name,
                          "params": params})

    def _act(self, action: dict[str, Any]) -> dict[str, Any]:
        if not self._is_open:
            raise RuntimeError("a context can act only in a command, until the handler returns")
        self._actions.append(action)
        return action
