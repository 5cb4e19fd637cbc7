"""The client for asyncio: calls, lists and watches actors, and controls workflow runs."""

import asyncio
import contextlib
import copy
import functools
import itertools
import math
from collections.abc import AsyncGenerator, Awaitable, Callable
from dataclasses import dataclass, field, replace
from datetime import timedelta
from typing import (Any, Concatenate, Generic, NamedTuple, ParamSpec, Self, TypeVar, Unpack, cast,
                    overload)
from urllib.parse import quote, urlencode

from pydantic_core import to_json

from .. import _tracing
from .._definitions.actors import ActorType, type_of
from .._definitions.context import Context, checked_key
from .._definitions.workflows import RunStatus, WorkflowType
from .._errors import Error
from .._network.access import Token
from .._network.connection import (EXACT_JSON, NETWORK_SECONDS, Access, Connection, Reply,
                                   TokenFunctionFailed, is_transient)
from .._values.codecs import JSON, VOID, encode_untyped, from_time_ms, same, seconds
from .._values.validators import sending
from .batches import Batches
from .calls import Address, Call, Caller, segment
from .misuse import check_not_in_workflow, check_not_own_command
from .streams import Streams
from .tokens import IssuedToken, Permission
from .watches import Attempt, Watch

A = TypeVar("A")
P = ParamSpec("P")
R = TypeVar("R")
TIMEOUT = timedelta(seconds=10)
TOKEN_LIFETIME = timedelta(minutes=15)
_TOO_LARGE_TO_SEND = "the command was applied, but its response is too large"
_TENANT_IS_FULL = "disk_full", "size_quota"
# An attempt gets this long before another node is tried. That doubles for a slow query or link.
_FIRST_ATTEMPT_SECONDS = 2.0
# For an endpoint whose last response was no_leader. A proxy may choose the same node again.
_SHORT_ATTEMPT_SECONDS = 0.5
# After the token function has failed. It doubles, because that may ask the app's backend.
_TOKEN_PAUSE_SECONDS, _TOKEN_PAUSE_SECONDS_MAX = 0.5, 8.0
_WATCH_SECONDS = 10
_EXPLAIN_SECONDS = 1.0  # After a timeout, for finding out its cause.
# Waiting for the end of a run that has just started saves a query. But it may have ended already.
_SHORT_RUN_SECONDS = 0.25


@dataclass(frozen=True)
class Observed(Generic[R]):
    """A query's result or an event, and the cursor from which to watch for later events."""

    value: R
    cursor: str


@dataclass(frozen=True)
class RunEvent:
    """A change of a run's phase or `progress`, or, if `step` is not 0, the `data` that an attempt
    published."""

    phase: str
    error: str
    step: int
    attempt: int
    data: Any
    progress: Any = None


class _Target(NamedTuple):
    path: str
    declared: ActorType | None

    @property
    def headers(self) -> dict[str, str]:
        """Without a class, the user gets the JSON itself."""
        return EXACT_JSON if self.declared else {}


@functools.lru_cache(maxsize=1024)
def _path(*parts: str) -> str:
    return "/actors/v1/" + "/".join(quote(part, safe="") for part in parts)


def _target(actor: type | str) -> _Target:
    if not isinstance(actor, str):
        declared = type_of(actor)
        return _Target(_path(declared.app, declared.name), declared)
    if actor.count("/") != 1:
        raise ValueError(f"name an actor type as APP/TYPE, not {actor!r}")
    return _Target(_path(*actor.split("/")), None)


def _tenant_path(app: str, tenant: str) -> str:
    return "/admin/v1/groups/" + quote(f"{app}:{tenant}", safe="")


class AsyncClient:
    """Use it in `async with`, on one event loop. Requests go to the next node after a failure,
    and are repeated until `timeout`; a command still takes effect at most once. The timeout
    includes the wait for a sign-in or a token function. If that takes longer, the call fails with
    "unreachable", and a later call gets the token."""

    def __init__(self, *, timeout: timedelta = TIMEOUT, **access: Unpack[Access]) -> None:
        self._use(Connection(access), seconds(timeout, "timeout"))

    def _use(self, connection: Connection, timeout: float) -> None:
        self._connection = connection
        self._caller = Caller(Batches(connection))
        self._streams = Streams(connection)
        self._timeout = timeout
        self._holds_status = True  # Until a node has ignored `Prefer: wait`.

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        await self._streams.close()
        await self._caller.batches.close()
        await self._connection.close()

    @overload
    def ref(self, actor: type[A], key: str) -> "AsyncRef[A]": ...

    @overload
    def ref(self, actor: str, key: str) -> "AsyncRef[Any]": ...

    def ref(self, actor: type | str, key: str) -> "AsyncRef[Any]":
        """An actor, by its class or as "APP/TYPE"."""
        return AsyncRef(self, _target(actor), checked_key(key), self._timeout)

    def workflow(self, workflow: WorkflowType[P, R], key: str) -> "AsyncRun[P, R]":
        target = _Target(_path(workflow._app.name, workflow.name), workflow._runs)
        return AsyncRun(workflow, AsyncRef(self, target, checked_key(key), self._timeout))

    async def issue_token(self, subject: str, *permissions: Permission,
                          lifetime: timedelta = TOKEN_LIFETIME) -> IssuedToken:
        """For an end user of one app. This client needs these permissions and `issue`."""
        apps = {each._app for each in permissions}
        if len(apps) != 1:
            raise ValueError("a token needs at least one permission, and all in the same app")
        path = _path(*apps, "end-user-tokens")
        body = to_json({"subject": subject, "permissions": [each._members for each in permissions],
                        "lifetime_ms": math.ceil(1000 * seconds(lifetime, "lifetime"))})

        async def send(endpoint: str, allowed: float) -> Reply:
            return await self._connection.request(
                endpoint, "POST", f"{path}?timeout_ms={math.ceil(allowed * 1000)}", body,
                allowed + NETWORK_SECONDS)

        issued = (await self._request(send, self._timeout, is_query=True)).body
        return IssuedToken(issued["token"], issued["caller"], from_time_ms(issued["expires_ms"]))

    async def create_tenant(self, app: str, tenant: str, *,
                            idempotency_key: str | None = None) -> str:
        """Signs up a tenant of an app with a group for each, and returns its exact name, such as
        "acme@17". Raises Error "duplicate_group" if the name is taken, unless a call with the same
        `idempotency_key` has taken it."""
        key = (self._connection.system.token_hex(16) if idempotency_key is None
               else checked_key(idempotency_key, "idempotency_key"))
        created = await self._change("PUT", _tenant_path(app, tenant), {"Idempotency-Key": key})
        return f"{tenant}@{created.body['id']}"

    async def tenants(self, app: str) -> AsyncGenerator[str, None]:
        """The names of an app's tenants, in order."""
        path, query = f"/admin/v1/kinds/{quote(app, safe='')}/groups", dict[str, Any]()
        while True:
            page = (await self._request(self._get(path, query, {}), self._timeout,
                                        is_query=True)).body
            for group in page["groups"]:
                yield group.partition(":")[2]
            if page["next"] is None:
                return
            query["after"] = page["next"]

    async def remove_tenant(self, app: str, tenant: str) -> None:
        """Deletes a tenant with all its data. Raises Error "unknown_group" if there is none. With
        an exact name, it succeeds once that tenant is gone, and never removes a later one."""
        if "@" not in tenant:
            found = await self._request(self._get(f"{_tenant_path(app, tenant)}/id", {}, {}),
                                        self._timeout, is_query=True)
            tenant = f"{tenant}@{found.body['id']}"
        try:
            await self._change("DELETE", _tenant_path(app, tenant), {})
        except Error as error:
            if error.code == "outcome_unknown":
                raise Error(error.code, f"{error.message}; repeat it for {tenant}") from error
            if error.code != "unknown_group":
                raise

    def with_token(self, token: Token) -> Self:
        """Another client of the same cluster, such as an end user's. Close it too."""
        if not token:
            raise ValueError("with_token needs a token, or a function that returns one")
        other = copy.copy(self)
        other._use(self._connection.with_token(token), self._timeout)
        return other

    async def keys(self, actor: type | str | WorkflowType[..., Any], /, *, prefix: str = "",
                   **indexed: object) -> AsyncGenerator[str, None]:
        """The keys of a type's actors that have this prefix and these values of indexed fields."""
        target = _target(f"{actor._app.name}/{actor.name}" if isinstance(actor, WorkflowType)
                         else actor)
        async for page in self._pages(target, {"prefix": prefix}, indexed):
            for key in page["keys"]:
                yield key

    async def states(self, actor: type[A], /, *, prefix: str = "",
                     **indexed: object) -> AsyncGenerator[tuple[str, A], None]:
        """Like `keys`, and gives each key with a copy of its actor's fields."""
        declared = type_of(actor)
        async for page in self._pages(_target(actor), {"prefix": prefix, "states": "true"},
                                      indexed):
            for key, state in zip(page["keys"], page["states"]):
                if state is None:
                    raise Error("too_large", f"the state of {key!r} is too large as JSON")
                yield key, declared.load(state)

    async def _pages(self, target: _Target, query: dict[str, Any],
                     indexed: dict[str, Any]) -> AsyncGenerator[Any, None]:
        state = target.declared.state if target.declared else None
        encoded = indexed | state.encode(indexed) if state else encode_untyped(indexed, True)
        for name, value in encoded.items():
            kind = state.schema.get(name, {}).get("type") if state else None
            if value is None:
                query.setdefault("unset", []).append(name)
            elif isinstance(value, str) and kind in (None, "string", {"optional": "string"}):
                query[f"where.{name}"] = value
            else:
                query[f"where.{name}"] = to_json(value).decode()
        while True:
            page = (await self._request(self._get(target.path, query, target.headers),
                                        self._timeout, is_query=True)).body
            yield page
            if page["next"] is None:
                return
            query["from"] = page["next"]

    def _get(self, path: str, query: dict[str, Any], headers: dict[str, str],
             wait: float = 0) -> Attempt:
        async def send(endpoint: str, allowed: float) -> Reply:
            parameters = urlencode({**query, "timeout_ms": math.ceil(allowed * 1000)},
                                   doseq=True, quote_via=quote)
            return await self._connection.request(endpoint, "GET", f"{path}?{parameters}", None,
                                                  allowed + NETWORK_SECONDS + wait, headers)

        return send

    async def _change(self, method: str, path: str, headers: dict[str, str]) -> Reply:
        """For a request that is safe to repeat. One attempt that may have run outweighs any that
        have not."""
        lost: list[Error] = []

        async def send(endpoint: str, allowed: float) -> Reply:
            try:
                return await self._connection.request(
                    endpoint, method, f"{path}?timeout_ms={math.ceil(allowed * 1000)}", None,
                    allowed + NETWORK_SECONDS, headers)
            except Error as error:
                if error.code == "outcome_unknown":
                    lost[:] = [error]
                raise

        try:
            return await self._request(send, self._timeout, is_query=False)
        except Error as error:
            if lost and error.retriable:
                raise lost[0] from error
            raise

    async def _request(self, send: Attempt, timeout: float, is_query: bool) -> Reply:
        """`send` makes one attempt at an endpoint, with a timeout."""
        check_not_in_workflow()
        system = self._connection.system
        first = system.monotonic()
        deadline = first + timeout
        longest = _FIRST_ATTEMPT_SECONDS
        token_pause = _TOKEN_PAUSE_SECONDS
        leaderless: set[str] = set()
        has_lost_attempt = False
        for attempt in itertools.count():
            endpoint = self._connection.endpoint
            began = system.monotonic()
            allowed = min(max(deadline - began, 0.001),
                          _SHORT_ATTEMPT_SECONDS if endpoint in leaderless else longest)
            try:
                return await send(endpoint, allowed)
            except Error as error:
                # A repeat would get the same response, which the node cannot send.
                if not is_transient(error) or error.message.startswith(_TOO_LARGE_TO_SEND):
                    raise
                # A tenant stays full, so a repeat can only find the result of a lost attempt.
                has_lost_attempt = has_lost_attempt or not error.retriable
                if (error.code, error.reason) == _TENANT_IS_FULL and not has_lost_attempt:
                    raise
                if error.code == "no_leader":
                    leaderless.add(endpoint)
                elif endpoint in leaderless:
                    leaderless.remove(endpoint)
                elif error._is_from_node and not is_query:
                    # A repeat waits for the same command, and this node may be cut off.
                    longest = min(max(longest, (system.monotonic() - first) / 2), 60)
                elif system.monotonic() - began >= longest / 2:
                    longest = min(2 * longest, 60)
                self._connection.avoid(endpoint)
                rounds = (attempt + 1) // len(self._connection.endpoints)
                pause = min(rounds, 20) * system.uniform(0.01, 0.03)
                if isinstance(error, TokenFunctionFailed):
                    pause, token_pause = token_pause, min(2 * token_pause, _TOKEN_PAUSE_SECONDS_MAX)
                if system.monotonic() + pause >= deadline:
                    raise
            await asyncio.sleep(pause)
        raise AssertionError


@dataclass(frozen=True)
class AsyncRef(Generic[A]):
    """One actor. Failures raise Error."""

    _client: AsyncClient = field(repr=False)
    _target: _Target = field(repr=False)
    key: str
    _timeout: float = field(repr=False)
    _idempotency_key: str | None = field(default=None, repr=False)
    _traceparent: str | None = field(default=None, repr=False)

    def options(self, *, idempotency_key: str | None = None, timeout: timedelta | None = None,
                traceparent: str | None = None) -> Self:
        """The same actor with these options. Give your own `idempotency_key` to make a command
        safe to repeat after `outcome_unknown` or a restart."""
        if idempotency_key is not None:
            checked_key(idempotency_key, "idempotency_key")
        return replace(self,
                       _timeout=self._timeout if timeout is None else seconds(timeout, "timeout"),
                       _idempotency_key=idempotency_key or self._idempotency_key,
                       _traceparent=traceparent or self._traceparent)

    @overload
    async def call(self, handler: Callable[Concatenate[A, Context, P], Awaitable[R]], /,
                   *args: P.args, **kwargs: P.kwargs) -> R: ...

    @overload
    async def call(self, handler: Callable[Concatenate[A, Context, P], R], /,
                   *args: P.args, **kwargs: P.kwargs) -> R: ...

    @overload
    async def call(self, handler: str, /, **kwargs: Any) -> Any: ...

    async def call(self, handler: Any, /, *args: Any, **kwargs: Any) -> Any:
        """Runs a command or query and returns its result."""
        self._check_not_own(handler)
        return (await self._call(handler, args, kwargs)).value

    async def send(self, handler: Callable[Concatenate[A, Context, P], object] | str, /,
                   *args: P.args, **kwargs: P.kwargs) -> None:
        """Returns once a command is stored in the inbox, without waiting for its handler. An
        exception there is retried, and a rejection becomes a dead letter."""
        await self._call(handler, args, kwargs, waits=False)

    @overload
    async def read(self, query: Callable[Concatenate[A, Context, P], Awaitable[R]], /,
                   *args: P.args, **kwargs: P.kwargs) -> Observed[R]: ...

    @overload
    async def read(self, query: Callable[Concatenate[A, Context, P], R], /,
                   *args: P.args, **kwargs: P.kwargs) -> Observed[R]: ...

    @overload
    async def read(self, query: str, /, **kwargs: Any) -> Observed[Any]: ...

    async def read(self, query: Any, /, *args: Any, **kwargs: Any) -> Observed[Any]:
        """Like `call`, and also returns the cursor for `watch`."""
        return await self._call(query, args, kwargs)

    async def watch(self, cursor: str | None = None) -> AsyncGenerator[Observed[Any], None]:
        """Every event after `cursor`, or from now on. Waits through failovers and outages."""
        decode = self._target.declared.event.decode if self._target.declared else same
        with contextlib.closing(self._watch(cursor)) as watch:
            while True:
                for event in await watch.next():
                    yield Observed(decode(event["value"]), event["cursor"])

    @overload
    def follow(self, query: Callable[Concatenate[A, Context, P], Awaitable[R]], /,
               *args: P.args, **kwargs: P.kwargs) -> AsyncGenerator[R, None]: ...

    @overload
    def follow(self, query: Callable[Concatenate[A, Context, P], R], /,
               *args: P.args, **kwargs: P.kwargs) -> AsyncGenerator[R, None]: ...

    @overload
    def follow(self, query: str, /, **kwargs: Any) -> AsyncGenerator[Any, None]: ...

    async def follow(self, query: Any, /, *args: Any, **kwargs: Any) -> AsyncGenerator[Any, None]:
        """A query's result now, and again after the actor's events. It may skip a brief state, but
        never the last. Waits through outages."""
        if declared := self._target.declared:
            if declared.event is VOID:
                raise TypeError(f"{declared.name} has no events; declare @app.actor(event=TYPE)")
            found = (declared.handlers.get(query) if isinstance(query, str)
                     else declared.handler(query))
            if found and found.kind != "query":
                raise TypeError(f"follow needs a query, but {found.name} is a command")
        patient = replace(self, _timeout=math.inf)
        while True:
            read = await patient.read(query, *args, **kwargs)
            yield read.value
            try:
                async with contextlib.aclosing(self.watch(read.cursor)) as events:
                    await anext(events)
            except Error as error:
                if error.code != "cursor_expired":
                    raise

    def _check_not_own(self, handler: object) -> None:
        check_not_own_command(self._client._connection.endpoints, self._target.path, self.key,
                              handler)

    def _watch(self, cursor: str | None) -> Watch:
        client = self._client
        members = {"path": f"{self._target.path}/{segment(self.key)}/events"}
        if prefer := self._target.headers.get("Prefer"):
            members["prefer"] = prefer
        return Watch(client._caller.batches, client._streams, members, cursor,
                     lambda send: client._request(send, math.inf, is_query=True),
                     lambda after: self._poll(after, _WATCH_SECONDS))

    def _poll(self, cursor: str | None, wait: float) -> Attempt:
        query = {"key": self.key, "wait_ms": math.ceil(wait * 1000),
                 **({} if cursor is None else {"cursor": cursor})}
        return self._client._get(f"{self._target.path}/-/events", query, self._target.headers, wait)

    async def _call(self, method: Any, args: tuple[Any, ...], kwargs: dict[str, Any],
                    waits: bool = True) -> Observed[Any]:
        if isinstance(method, str):
            if args:
                raise TypeError("with a handler's name, pass the arguments by keyword")
            return await self._post(method, sending(encode_untyped, kwargs, True), waits=waits,
                                    is_typed=False)
        if self._target.declared is None:
            raise TypeError("pass the handler's name, or make the ref from the actor's class")
        handler = self._target.declared.handler(method)
        reply = await self._post(handler.name, sending(handler.message, args, kwargs),
                                 is_query=handler.kind == "query", waits=waits,
                                 is_typed=handler.result is not JSON)
        return Observed(handler.result.decode(reply.value), reply.cursor) if waits else reply

    async def _post(self, name: str, message: dict[str, Any], is_query: bool = False,
                    waits: bool = True, is_typed: bool = True) -> Observed[Any]:
        headers = {"Prefer": "respond-async"} if not waits else {**EXACT_JSON} if is_typed else {}
        if self._idempotency_key and not is_query:
            headers["Idempotency-Key"] = self._idempotency_key
        reply = await self._send(name, message, headers, is_query, self._timeout)
        return Observed(reply.body, reply.headers.get("Troupe-Cursor", ""))

    async def _send(self, name: str, message: dict[str, Any], headers: dict[str, str],
                    is_query: bool, timeout: float, wait: float = 0) -> Reply:
        check_not_in_workflow()
        if self._traceparent:
            headers["traceparent"] = self._traceparent
        address = Address(self._target.path, segment(self.key), segment(name))
        body, span = to_json(message), None
        if (tracer := _tracing.tracer()) and not self._client._connection.system.is_simulated:
            actor = self._target.path.rpartition("/")[2]
            span = _tracing.start_call(tracer, f"{actor}.{name}", self.key, headers)
        call = Call(self._client._caller, address, body, headers, is_query, timeout, wait)
        try:
            return await self._client._request(call.attempt, timeout, is_query)
        except BaseException as error:
            final = call.final_error(error) if isinstance(error, Error) else error
            if span:
                span.end(final)
            if final is not error:
                raise final from error
            raise
        finally:
            call.end()
            if span:
                span.end()


class AsyncRun(Generic[P, R]):
    """One run of a workflow. Failures raise Error."""

    def __init__(self, workflow: WorkflowType[P, R], ref: AsyncRef[Any]) -> None:
        self._workflow = workflow
        self._ref = ref
        self._reuses_key = False
        self._originals: tuple[AsyncRun[P, R], ...] = ()  # Those that `options` has copied.
        self._start_cursor = ""
        self._awaited_cursor = ""  # The value of `_start_cursor` at the last call of `result`.

    async def start(self, /, *args: P.args, **kwargs: P.kwargs) -> bool | None:
        """Returns whether a run has begun. A repeat with the same input changes nothing, and
        another input is rejected. A cluster below feature level 8 says so only with `reuse_key`,
        and the result is otherwise None."""
        given = sending(self._workflow._input, args, kwargs)
        self._validate("start", given)
        return await self._start("", given)

    async def _start(self, suffix: str, message: dict[str, Any]) -> bool | None:
        name = ("start-again" if self._reuses_key else "start") + suffix
        reply = await self._ref._post(name, message)
        self._start_cursor = reply.cursor
        if reply.value is None:
            return None
        has_begun = bool(reply.value["started"])
        for original in self._originals if has_begun else ():  # Their cursors are the old run's.
            original._start_cursor = reply.cursor
        return has_begun

    async def signal(self, signal: object, *, idempotency_key: str | None = None) -> None:
        """A repeat with the same `idempotency_key` is not queued again."""
        ref = self._ref.options(idempotency_key=idempotency_key)
        name, value = sending(self._workflow._signal, signal)
        self._validate(name, value)
        await ref._post(name, value)

    def options(self, *, idempotency_key: str | None = None, timeout: timedelta | None = None,
                traceparent: str | None = None, reuse_key: bool | None = None) -> Self:
        """The same run, with the options of `AsyncRef.options` for its requests. With `reuse_key`,
        `start` and `start_and_signal` begin a new run if the earlier one has ended.

            has_begun = await run.options(reuse_key=True).start(plan="monthly")

        An unfinished run is treated as without the option. If it ends without reading a signal that
        came with the option, that signal starts the next run. While an effect of the old run is
        pending, the start is rejected with the reason "run_exists". An unfinished child keeps its
        key, which makes the new run stuck. To repeat a start yourself, give an `idempotency_key`.
        """
        other = copy.copy(self)
        other._originals = (*self._originals, self)
        other._reuses_key = self._reuses_key if reuse_key is None else reuse_key
        other._ref = self._ref.options(idempotency_key=idempotency_key, timeout=timeout,
                                       traceparent=traceparent)
        return other

    async def start_and_signal(self, signal: object, /,
                               *args: P.args, **kwargs: P.kwargs) -> bool | None:
        """Starts the run unless it exists, and signals it, both or neither. It returns the same
        as `start`, and likewise rejects another input.

            await cart.start_and_signal(Add("nut"), customer="ann")
        """
        given = sending(self._workflow._input, args, kwargs)
        name, value = sending(self._workflow._signal, signal)
        self._validate("start", given)
        self._validate(name, value)
        return await self._start(f".{name}", {"input": given, "signal": value})

    def _validate(self, name: str, message: dict[str, Any]) -> None:
        """Without a worker, the cluster accepts an input or signal that has the right types."""
        try:
            self._workflow._validate(name, message)
        except (ValueError, OverflowError) as error:
            raise Error("invalid_argument", str(error)) from None

    async def cancel(self) -> None:
        await self._ref._post("cancel", {})

    async def resume(self) -> None:
        """Retries a run that is stuck."""
        await self._ref._post("resume", {})

    async def status(self) -> RunStatus[R]:
        return (await self.read()).value

    async def read(self) -> Observed[RunStatus[R]]:
        """Like `status`, and also returns the cursor from which `watch` misses no event."""
        return (await self._read())[0]

    async def follow(self) -> AsyncGenerator[RunStatus[R], None]:
        """The status now, and again after each change of phase or progress, until the run has
        ended. It may skip a brief state, and the last only if a new run takes the key at once.
        Waits through outages. Raises Error "refused" if the run is deleted meanwhile.

            async for status in run.follow():
                show(status.phase, status.progress)
        """
        has_existed = bool(self._start_cursor)
        while True:
            read, _ = await self._read(math.inf)
            has_existed = self._check_not_deleted(read.value, has_existed)
            yield read.value
            if read.value.phase in ("completed", "failed"):
                return
            try:
                with contextlib.closing(self._ref._watch(read.cursor)) as watch:
                    # What an attempt publishes is no part of the status.
                    while all(each["value"].get("step") for each in await watch.next()):
                        pass
                    has_existed = True
            except Error as error:
                if error.code != "cursor_expired":
                    raise

    def _check_not_deleted(self, status: RunStatus[R], has_existed: bool) -> bool:
        """A run that does not exist has the same status as one that has yet to start."""
        if has_existed and not status.phase:
            raise Error("refused", f"the run {self._ref.key!r} was deleted", reason="run_not_found")
        return bool(status.phase)

    async def result(self, timeout: timedelta | None = None) -> R:
        """Waits for the end. Raises Error "refused" if the run has failed or is deleted, or
        TimeoutError."""
        client = self._ref._client
        system = client._connection.system
        deadline = math.inf if timeout is None else system.monotonic() + seconds(timeout, "timeout")
        cursor = self._start_cursor
        has_just_started = cursor != self._awaited_cursor
        self._awaited_cursor = cursor
        if has_just_started and not client._holds_status:
            await self._wait_for_event(cursor, _SHORT_RUN_SECONDS, deadline - system.monotonic())
        has_existed = bool(cursor)
        while True:
            began = system.monotonic()
            # A query that the node holds would not show that the run had existed meanwhile.
            wait = int(max(min(deadline - began, _WATCH_SECONDS), 0)) if has_existed else 0
            read, was_held = await self._read(deadline - began, wait)
            status, was_known = read.value, has_existed
            has_existed = self._check_not_deleted(status, has_existed)
            if status.phase == "completed":
                return cast(R, status.result)
            if status.phase == "failed":
                raise Error("refused", status.error, reason="run_failed")
            left = deadline - system.monotonic()
            if left <= 0:
                raise TimeoutError(f"the run {self._ref.key!r} is {status.phase or 'not started'}"
                                   + await self._explain(status))
            if has_existed and not was_known:
                continue
            if wait and status.phase:
                client._holds_status = was_held
            # A node may also end the wait early, and this must not become a busy loop.
            if not was_held or system.monotonic() - began < wait / 10:
                has_existed |= await self._wait_for_event(read.cursor, _WATCH_SECONDS, left)

    async def watch(self, cursor: str | None = None) -> AsyncGenerator[Observed[RunEvent], None]:
        """Every event after `cursor`; by default since this object's `start`, or from now on.
        It does not end with the run, so leave the loop at the phase that you wait for."""
        with contextlib.closing(self._ref._watch(cursor or self._start_cursor or None)) as watch:
            while True:
                for event in await watch.next():
                    value = event["value"]
                    progress = self._workflow._decode_progress(value)
                    yield Observed(RunEvent(value.get("phase", ""), value.get("error", ""),
                                            value.get("step", 0), value.get("attempt", 0),
                                            value.get("data"), progress), event["cursor"])

    async def _explain(self, status: RunStatus[Any]) -> str:
        if status.error or not status.waiting_for:
            return status.error and f": {status.error}"
        if effects := [each["number"] for each in status.waiting_for if each["kind"] == "effect"]:
            with contextlib.suppress(Error):  # The caller may lack the permission for this query.
                page = await self._ref._send("steps", {"from": effects[0]}, {}, True,
                                             _EXPLAIN_SECONDS)
                for step in page.body["steps"]:
                    if step["state"] == "pending" and step["error"]:
                        return f", and waits for step {step['name']}: {step['error']}"
        return ", and waits for {kind} {name}".format_map(status.waiting_for[0]).rstrip()

    async def _wait_for_event(self, cursor: str, wait: float, left: float) -> bool:
        """Returns whether there was one."""
        poll = self._ref._poll(cursor, max(min(wait, left), 0.001))
        try:
            reply = await self._ref._client._request(poll, max(self._ref._timeout, left),
                                                     is_query=True)
            return bool(reply.body.get("events"))
        except Error as error:
            if error.code == "forbidden":  # The status needs no permission to watch.
                await asyncio.sleep(max(min(_SHORT_RUN_SECONDS, left), 0))
            elif error.code != "cursor_expired":
                raise
            return False

    async def _read(self, timeout_min: float = 0,
                    wait: int = 0) -> tuple[Observed[RunStatus[Any]], bool]:
        """Also returns whether the node has waited for the run's end."""
        headers = {"Prefer": EXACT_JSON["Prefer"] + (f", wait={wait}" if wait else "")}
        reply = await self._ref._send("status", {}, headers, True,
                                      max(self._ref._timeout, timeout_min), wait)
        status = self._workflow._decode_status(reply.body)
        return (Observed(status, reply.headers.get("Troupe-Cursor", "")),
                "wait=" in reply.headers.get("Preference-Applied", ""))
