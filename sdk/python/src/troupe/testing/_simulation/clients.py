"""The ordinary clients on the simulation. They differ only in how they wait."""

import contextlib
from collections.abc import AsyncGenerator, Coroutine
from datetime import timedelta
from typing import Any, ParamSpec, TypeVar, cast

from ..._client.asynchronous import AsyncClient, AsyncRef, AsyncRun, Observed, RunEvent
from ..._client.blocking import Client
from ..._definitions.workflows import RunStatus, WorkflowType
from ..._errors import Error
from ..._network.connection import Reply
from ..._values.codecs import from_time_ms, seconds
from .failures import Failure
from .waits import Ending, Waits
from .world import SimulatedConnection, World

P = ParamSpec("P")
R = TypeVar("R")
_TIMEOUT_SECONDS = 60.0
_STUCK_MS = 5000  # A run stays stuck for a moment after its repair.


class SimulatedAsyncClient(AsyncClient):
    def __init__(self, world: World, waits: Waits) -> None:
        self._use(SimulatedConnection(world, world.test), _TIMEOUT_SECONDS)
        self._world = world
        self._waits = waits

    def ref(self, actor: Any, key: str) -> AsyncRef[Any]:
        return _Ref(**vars(super().ref(actor, key)))

    def workflow(self, workflow: WorkflowType[P, R], key: str) -> AsyncRun[P, R]:
        return _Run(workflow, super().workflow(workflow, key)._ref, self)

    async def _request(self, *args: Any, **kwargs: Any) -> Reply:
        return await self._world.call(super()._request(*args, **kwargs))

    def _is_in_worker(self) -> bool:
        """There the clock cannot jump, and the handler's timeout ends a wait."""
        return self._world.own_loop() not in (None, self._world.test.loop)

    async def _follow(self, events: AsyncGenerator[R, None],
                      subject: str) -> AsyncGenerator[R, None]:
        async def following() -> R:
            began_ms = self._world.now_ms
            ending, task = await self._waits.wait(anext(events), None,
                                                  lambda: self._world.now_ms - began_ms)
            if ending is not Ending.DONE:
                raise Failure(f"no event of {subject} arrives: {self._waits.explain(ending)}")
            return task.result()

        with contextlib.suppress(StopAsyncIteration):
            while True:
                yield await (anext(events) if self._is_in_worker()
                             else self._world.call(following()))


class _Ref(AsyncRef[Any]):
    def watch(self, cursor: str | None = None) -> AsyncGenerator[Observed[Any], None]:
        assert isinstance(self._client, SimulatedAsyncClient)
        kind = self._target.path.rpartition("/")[2]
        return self._client._follow(super().watch(cursor), f"{kind}/{self.key}")


def _describe(status: RunStatus[Any]) -> str:
    def wait(each: dict[str, Any]) -> str:
        due = each["due_ms"] and f"until {from_time_ms(each['due_ms']):%Y-%m-%d %H:%M:%S}"
        return " ".join(filter(None, (each["kind"], each["name"], each["target"], due)))

    if not status.phase:
        return "has not been started, or was deleted after its retention period"
    waits = ", ".join(map(wait, status.waiting_for[:5]))
    return (f"is {status.phase}" + (f": {status.error}" if status.error else "")
            + (f", and waits for {waits}" if waits and not status.error else ""))


class _Run(AsyncRun[P, R]):
    def __init__(self, workflow: WorkflowType[P, R], ref: AsyncRef[Any],
                 client: SimulatedAsyncClient) -> None:
        super().__init__(workflow, ref)
        self._client = client
        self._name = f"{workflow.name}/{ref.key}"

    def watch(self, cursor: str | None = None) -> AsyncGenerator[Observed[RunEvent], None]:
        return self._client._follow(super().watch(cursor), self._name)

    def follow(self) -> AsyncGenerator[RunStatus[R], None]:
        return self._client._follow(super().follow(), self._name)

    async def result(self, timeout: timedelta | None = None) -> R:
        if self._client._is_in_worker():
            return await super().result(timeout)
        timeout_ms = None if timeout is None else int(1000 * seconds(timeout, "timeout"))
        return await self._client._world.call(self._result(timeout_ms))

    async def _result(self, timeout_ms: int | None) -> R:
        waits = self._client._waits
        followed = _FollowedRun(self, gives_up=timeout_ms is None)
        ending, task = await waits.wait(followed.result(), timeout_ms, followed.hopeless_ms)
        if ending is Ending.DONE:
            return cast(R, task.result())
        if ending is Ending.DEADLINE:
            return await super().result(timedelta(0))
        state = "cannot be read"
        with contextlib.suppress(Error):
            state = _describe(await self.status())
        raise Failure(f"the run {self._name} does not end: it {state}; {waits.explain(ending)}")


class _FollowedRun(AsyncRun[..., Any]):
    """Learns from the statuses that `result` reads whether the run may still end."""

    def __init__(self, run: _Run[..., Any], gives_up: bool) -> None:
        super().__init__(run._workflow, run._ref)
        self._world = run._client._world
        self._name = run._name
        self._gives_up = gives_up
        self._status: RunStatus[Any] | None = None
        self._changed_ms = self._world.now_ms

    def hopeless_ms(self) -> int:
        waiting_for = self._status.waiting_for if self._status else []
        if any(each["kind"] != "signal" for each in waiting_for):
            return 0
        return self._world.now_ms - self._changed_ms

    async def _read(self, timeout_min: float = 0,
                    wait: int = 0) -> tuple[Observed[RunStatus[Any]], bool]:
        read, was_held = await super()._read(timeout_min, wait)
        if read.value != self._status:
            self._status, self._changed_ms = read.value, self._world.now_ms
        elif (self._gives_up and read.value.phase == "stuck"
              and self._world.now_ms - self._changed_ms > _STUCK_MS):
            raise Failure(f"the run {self._name} does not end: it {_describe(read.value)}")
        return read, was_held


class SimulatedClient(Client):
    def __init__(self, client: SimulatedAsyncClient) -> None:
        self._client = client
        self._world = client._world

    def close(self) -> None:
        """It lasts as long as the simulation."""

    def _wait(self, work: Coroutine[Any, Any, R]) -> R:
        return self._world.block_on(work)
