"""The client for code without asyncio. It runs an AsyncClient on a thread of its own."""

import asyncio
import concurrent.futures
import contextlib
import copy
import sys
import threading
from collections import deque
from collections.abc import AsyncGenerator, Awaitable, Callable, Coroutine, Iterator
from datetime import timedelta
from typing import Any, Concatenate, Generic, ParamSpec, Self, TypeVar, Unpack, overload

from .. import _forks, _threads
from .._definitions.context import Context
from .._definitions.workflows import RunStatus, WorkflowType
from .._network.access import Token
from .._network.connection import Access
from .asynchronous import (TIMEOUT, TOKEN_LIFETIME, AsyncClient, AsyncRef, AsyncRun, Observed,
                           RunEvent)
from .misuse import warn_in_workflow
from .tokens import IssuedToken, Permission

A = TypeVar("A")
P = ParamSpec("P")
R = TypeVar("R")


class _Job(Generic[R]):
    """A coroutine that another thread waits for. A concurrent future costs more than most calls."""

    def __init__(self, work: Coroutine[Any, Any, R]) -> None:
        self.waiter = _threads.Waiter()
        self._work = work
        self._task: asyncio.Task[R] | None = None
        self._has_ended = False

    def start(self) -> None:
        self._task = self.waiter.context.run(asyncio.create_task, self._work)
        self._task.add_done_callback(self.end)

    def cancel(self) -> None:
        if self._task:
            self._task.cancel()

    def end(self, _: object = None) -> None:
        if not self._has_ended:
            self._has_ended = True
            self.waiter.wake()

    def result(self) -> R:
        if not self._task:
            self._work.close()
        if not (self._task and self._task.done()):
            raise RuntimeError("the client is closed")
        if self._task.cancelled():
            raise concurrent.futures.CancelledError
        return self._task.result()


class _LoopThread:
    """Starts at its first use, also in a forked process. Its end wakes every caller."""

    def __init__(self, close: Callable[[], Awaitable[None]]) -> None:
        self._close = close
        self._is_closed = False
        self._reset()
        _forks.watch(self)

    def _reset(self) -> None:
        self._starting = threading.Lock()
        self._is_started = self._is_woken = self._is_stopping = self._has_ended = False
        self._thread: int | None = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._actions: deque[Callable[[], None]] = deque()
        self._awaited: set[_Job[Any]] = set()

    def after_fork(self) -> object:
        inherited = self._loop, self._actions, self._awaited
        self._reset()
        return inherited

    def run(self, work: Coroutine[Any, Any, R]) -> R:
        job = _Job(work)
        try:
            if not self._is_closed:
                self._start()
                self._wait_for(job)
        except BaseException:
            if not self._can_wait():
                work.close()
            raise
        return job.result()

    def close(self) -> None:
        self._is_closed = True
        self._wake()
        if self._can_wait():
            job = _Job(asyncio.sleep(0))  # It never starts, so it ends with the thread.
            self._wait_for(job)
            with contextlib.suppress(RuntimeError):
                job.result()

    def _can_wait(self) -> bool:
        """Daemon threads do not run while the interpreter destroys the last objects."""
        return (self._is_started and self._thread != threading.get_ident()
                and not sys.is_finalizing())

    def _start(self) -> None:
        if not self._is_started:
            with self._starting:
                if not self._is_started and not sys.is_finalizing():
                    _threads.start_native_thread(self._serve)
                    self._is_started = True
        if not self._can_wait():
            raise RuntimeError("a client cannot be used on its own thread, such as in an async "
                               "token function, or while the interpreter is finalizing")

    def _wait_for(self, job: _Job[Any]) -> None:
        """The jobs of many threads wake the loop once, and so start in the same iteration."""
        try:
            self._awaited.add(job)
            self._actions.append(job.start)
            if not self._is_woken:
                self._wake()
            if not self._has_ended:
                job.waiter.wait()
        except BaseException:  # Such as Ctrl-C, which may also have interrupted the waking.
            self._actions.append(job.cancel)
            self._wake()
            raise
        finally:
            self._awaited.discard(job)

    def _wake(self) -> None:
        if loop := self._loop:  # Otherwise the thread is starting, and then takes the actions.
            self._is_woken = True
            with contextlib.suppress(RuntimeError):  # The thread is ending.
                loop.call_soon_threadsafe(self._take_actions)

    def _take_actions(self) -> None:
        self._is_woken = False
        while self._actions and not self._is_closed:
            self._actions.popleft()()
        if self._is_closed and not self._is_stopping:
            self._is_stopping = True
            asyncio.get_running_loop().stop()

    def _serve(self) -> None:
        try:
            # Ctrl-C may have interrupted `_start` before it set that flag.
            self._thread, self._is_started = threading.get_ident(), True
            with _threads.loop_of_thread() as loop:
                self._loop = loop
                loop.call_soon(self._take_actions)
                while not self._is_stopping:
                    # A task raises these here too, besides passing them to its caller.
                    with contextlib.suppress(SystemExit, KeyboardInterrupt):
                        loop.run_forever()
                loop.run_until_complete(self._end())
        finally:
            self._is_closed = self._has_ended = True
            for job in self._awaited.copy():
                job.end()

    async def _end(self) -> None:
        others = asyncio.all_tasks() - {asyncio.current_task()}
        for task in others:
            task.cancel()
        await asyncio.gather(*others, return_exceptions=True)
        await asyncio.get_running_loop().shutdown_asyncgens()
        await self._close()


class Client:
    """Like AsyncClient, but its methods block. Thread-safe. Use it in `with`.

    It keeps working after a fork, and after the main thread has ended. Under gevent, a call blocks
    only its own greenlet, and a token function runs in a greenlet of the caller's thread. A worker
    needs a process that gevent has not patched. eventlet is not supported."""

    def __init__(self, *, timeout: timedelta = TIMEOUT, **access: Unpack[Access]) -> None:
        self._client = AsyncClient(timeout=timeout, **access)
        self._running = _LoopThread(self._client.close)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Also cancels the requests of other threads."""
        self._running.close()

    @overload
    def ref(self, actor: type[A], key: str) -> "Ref[A]": ...

    @overload
    def ref(self, actor: str, key: str) -> "Ref[Any]": ...

    def ref(self, actor: type | str, key: str) -> "Ref[Any]":
        """An actor, by its class or as "APP/TYPE"."""
        return Ref(self, self._client.ref(actor, key))

    def workflow(self, workflow: WorkflowType[P, R], key: str) -> "Run[P, R]":
        return Run(self, self._client.workflow(workflow, key))

    def issue_token(self, subject: str, *permissions: Permission,
                    lifetime: timedelta = TOKEN_LIFETIME) -> IssuedToken:
        """For an end user of one app. This client needs these permissions and `issue`."""
        return self._run(self._client.issue_token(subject, *permissions, lifetime=lifetime))

    def create_tenant(self, app: str, tenant: str, *, idempotency_key: str | None = None) -> str:
        """Signs up a tenant, and returns its exact name. See AsyncClient.create_tenant."""
        return self._run(self._client.create_tenant(app, tenant, idempotency_key=idempotency_key))

    def tenants(self, app: str) -> Iterator[str]:
        """The names of an app's tenants, in order."""
        return self._iterate(self._client.tenants(app))

    def remove_tenant(self, app: str, tenant: str) -> None:
        """Deletes a tenant with all its data. See AsyncClient.remove_tenant."""
        self._run(self._client.remove_tenant(app, tenant))

    def with_token(self, token: Token) -> Self:
        """Another client of the same cluster, such as an end user's. Close it too."""
        other = copy.copy(self)
        other._client = self._client.with_token(token)
        other._running = _LoopThread(other._client.close)
        return other

    def keys(self, actor: type | str | WorkflowType[..., Any], /, *, prefix: str = "",
             **indexed: object) -> Iterator[str]:
        """The keys of a type's actors that have this prefix and these values of indexed fields."""
        return self._iterate(self._client.keys(actor, prefix=prefix, **indexed))

    def states(self, actor: type[A], /, *, prefix: str = "",
               **indexed: object) -> Iterator[tuple[str, A]]:
        """Like `keys`, and gives each key with a copy of its actor's fields."""
        return self._iterate(self._client.states(actor, prefix=prefix, **indexed))

    def _run(self, work: Coroutine[Any, Any, R]) -> R:
        warn_in_workflow()
        return self._wait(work)

    def _wait(self, work: Coroutine[Any, Any, R]) -> R:
        return self._running.run(work)

    def _iterate(self, values: AsyncGenerator[R, None]) -> Iterator[R]:
        async def following() -> list[R]:
            async for value in values:
                return [value]
            return []

        while found := self._run(following()):
            yield found[0]


class Ref(Generic[A]):
    """One actor. See AsyncRef."""

    def __init__(self, client: Client, ref: AsyncRef[A]) -> None:
        self.key = ref.key
        self._client = client
        self._ref = ref

    def options(self, *, idempotency_key: str | None = None, timeout: timedelta | None = None,
                traceparent: str | None = None) -> "Ref[A]":
        return Ref(self._client, self._ref.options(idempotency_key=idempotency_key,
                                                   timeout=timeout, traceparent=traceparent))

    @overload
    def call(self, handler: Callable[Concatenate[A, Context, P], Awaitable[R]], /,
             *args: P.args, **kwargs: P.kwargs) -> R: ...

    @overload
    def call(self, handler: Callable[Concatenate[A, Context, P], R], /,
             *args: P.args, **kwargs: P.kwargs) -> R: ...

    @overload
    def call(self, handler: str, /, **kwargs: Any) -> Any: ...

    def call(self, handler: Any, /, *args: Any, **kwargs: Any) -> Any:
        self._ref._check_not_own(handler)
        return self._client._run(self._ref.call(handler, *args, **kwargs))

    def send(self, handler: Callable[Concatenate[A, Context, P], object] | str, /,
             *args: P.args, **kwargs: P.kwargs) -> None:
        self._client._run(self._ref.send(handler, *args, **kwargs))

    @overload
    def read(self, query: Callable[Concatenate[A, Context, P], Awaitable[R]], /,
             *args: P.args, **kwargs: P.kwargs) -> Observed[R]: ...

    @overload
    def read(self, query: Callable[Concatenate[A, Context, P], R], /,
             *args: P.args, **kwargs: P.kwargs) -> Observed[R]: ...

    @overload
    def read(self, query: str, /, **kwargs: Any) -> Observed[Any]: ...

    def read(self, query: Any, /, *args: Any, **kwargs: Any) -> Observed[Any]:
        return self._client._run(self._ref.read(query, *args, **kwargs))

    @overload
    def follow(self, query: Callable[Concatenate[A, Context, P], Awaitable[R]], /,
               *args: P.args, **kwargs: P.kwargs) -> Iterator[R]: ...

    @overload
    def follow(self, query: Callable[Concatenate[A, Context, P], R], /,
               *args: P.args, **kwargs: P.kwargs) -> Iterator[R]: ...

    @overload
    def follow(self, query: str, /, **kwargs: Any) -> Iterator[Any]: ...

    def follow(self, query: Any, /, *args: Any, **kwargs: Any) -> Iterator[Any]:
        return self._client._iterate(self._ref.follow(query, *args, **kwargs))

    def watch(self, cursor: str | None = None) -> Iterator[Observed[Any]]:
        return self._client._iterate(self._ref.watch(cursor))


class Run(Generic[P, R]):
    """One run of a workflow. See AsyncRun."""

    def __init__(self, client: Client, run: AsyncRun[P, R]) -> None:
        self._client = client
        self._run = run

    def start(self, /, *args: P.args, **kwargs: P.kwargs) -> bool | None:
        return self._client._run(self._run.start(*args, **kwargs))

    def signal(self, signal: object, *, idempotency_key: str | None = None) -> None:
        self._client._run(self._run.signal(signal, idempotency_key=idempotency_key))

    def options(self, *, idempotency_key: str | None = None, timeout: timedelta | None = None,
                traceparent: str | None = None, reuse_key: bool | None = None) -> "Run[P, R]":
        return Run(self._client, self._run.options(idempotency_key=idempotency_key, timeout=timeout,
                                                   traceparent=traceparent, reuse_key=reuse_key))

    def start_and_signal(self, signal: object, /, *args: P.args, **kwargs: P.kwargs) -> bool | None:
        return self._client._run(self._run.start_and_signal(signal, *args, **kwargs))

    def cancel(self) -> None:
        self._client._run(self._run.cancel())

    def resume(self) -> None:
        self._client._run(self._run.resume())

    def status(self) -> RunStatus[R]:
        return self._client._run(self._run.status())

    def read(self) -> Observed[RunStatus[R]]:
        return self._client._run(self._run.read())

    def follow(self) -> Iterator[RunStatus[R]]:
        return self._client._iterate(self._run.follow())

    def result(self, timeout: timedelta | None = None) -> R:
        return self._client._run(self._run.result(timeout))

    def watch(self, cursor: str | None = None) -> Iterator[Observed[RunEvent]]:
        return self._client._iterate(self._run.watch(cursor))
