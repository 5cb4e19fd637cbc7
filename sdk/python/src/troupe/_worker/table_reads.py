"""Sends the reads of a worker's tables to the nodes, many in one request.

`wait` and `ask` may be called from any thread, and the rest runs on the exchanges' loop. The
running handlers bound the reads that wait.
"""

import asyncio
import contextlib
from collections import deque
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any

from pydantic_core import to_json

from .._definitions.rows import Reader
from .._errors import Error, log
from .._network.connection import EXACT_JSON, Connection
from .row_cache import CachedReader, RowCache

_Read = tuple[bytes, Future[dict[str, Any]]]
_READS_MAX = 64
_BYTES_MAX = 1 << 18
_REQUESTS_MAX = 4
_FAILURES_MAX = 6
_STALE = {"stale": True}


class TableReads:
    def __init__(self, loop: asyncio.AbstractEventLoop, connection: Connection, path: str,
                 sender: Callable[[], dict[str, str]]) -> None:
        """`sender` returns the members `worker` and `registration`."""
        self._loop = loop
        self._connection = connection
        self._path = f"{path}/rows"
        self._sender = sender
        self._waiting: deque[_Read] = deque()
        self._tasks: dict[asyncio.Task[None], list[_Read]] = {}
        self._is_announced = False
        self._is_closed = False
        self._cache = RowCache()

    def for_turn(self, turn: dict[str, Any]) -> Reader:
        if "stamp" not in turn:  # It has no stored rows.
            return self
        return CachedReader(self._cache, self, turn.get("lists_changes", False),
                            is_query=turn["items"][0]["kind"] == "query")

    def wait(self, read: dict[str, Any]) -> dict[str, Any]:
        return self._submit(read).result()

    async def ask(self, read: dict[str, Any]) -> dict[str, Any]:
        return await asyncio.wrap_future(self._submit(read))

    async def close(self) -> None:
        self._is_closed = True
        tasks = list(self._tasks)
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        self._drop_waiting()

    def _submit(self, read: dict[str, Any]) -> Future[dict[str, Any]]:
        future: Future[dict[str, Any]] = Future()
        future.set_running_or_notify_cancel()  # So that only this class completes it.
        self._waiting.append((to_json(read), future))
        if not self._is_announced:
            self._is_announced = True
            with contextlib.suppress(RuntimeError):  # The worker has stopped.
                self._loop.call_soon_threadsafe(self._start)
        if self._is_closed:
            self._drop_waiting()
        return future

    def _drop_waiting(self) -> None:
        with contextlib.suppress(IndexError):
            while True:
                self._waiting.popleft()[1].set_result(_STALE)

    def _start(self) -> None:
        self._is_announced = False
        while self._waiting and len(self._tasks) < _REQUESTS_MAX and not self._is_closed:
            batch: list[_Read] = []
            size = 0
            while self._waiting and len(batch) < _READS_MAX and size < _BYTES_MAX:
                batch.append(self._waiting.popleft())
                size += len(batch[-1][0])
            task = self._loop.create_task(self._send(batch))
            self._tasks[task] = batch
            task.add_done_callback(self._ended)

    def _ended(self, task: "asyncio.Task[None]") -> None:
        for _, future in self._tasks.pop(task):
            if not future.done():
                future.set_result(_STALE)
        self._start()

    async def _send(self, batch: list[_Read]) -> None:
        failures = 0
        while batch:
            try:
                results = await self._post(batch, failures)
            except Error as error:
                if error._is_from_node and error.code == "invalid_argument":
                    results = [{"error": error.message}] * len(batch)
                elif (failures := failures + 1) == _FAILURES_MAX:
                    log.warning("handlers run again, because no node returns their rows: %s", error)
                    return
                else:
                    await asyncio.sleep(0.05 * (2 ** (failures - 1) - 1))
                    continue
            for (_, future), result in zip(batch, results):
                if "again" not in result:
                    future.set_result(result)
            batch = [read for read in batch if not read[1].done()]

    async def _post(self, batch: list[_Read], failures: int) -> list[dict[str, Any]]:
        endpoints = self._connection.endpoints
        current = endpoints.index(self._connection.endpoint)
        endpoint = endpoints[(current + failures) % len(endpoints)]
        body = b'%b,"reads":[%b]}' % (to_json(self._sender())[:-1],
                                      b",".join(read for read, _ in batch))
        reply = await self._connection.request(endpoint, "POST", self._path, body,
                                               2 + 2 * failures, EXACT_JSON)
        results = reply.body.get("results") if isinstance(reply.body, dict) else None
        if not isinstance(results, list) or len(results) != len(batch):
            raise Error("internal", f"{endpoint}: the response is not from a node")
        if all("again" in result for result in results):
            raise Error("no_leader", f"{endpoint} reaches no replica that has them")
        return results
