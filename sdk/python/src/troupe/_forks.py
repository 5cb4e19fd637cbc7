"""Detaches a forked process from its parent's connections.

They would stay open after the parent has died, so that the nodes would not notice. Closing them in
the usual way would also remove them from the parent's event loop, which shares its epoll instance.
"""

import asyncio
import os
import weakref
from typing import Any, Protocol

import aiohttp


class Inherited(Protocol):
    def after_fork(self) -> object:
        """Starts afresh, and returns what it had, which must never be closed or collected."""


_transports: weakref.WeakSet[asyncio.BaseTransport] = weakref.WeakSet()
_owners: weakref.WeakSet[Inherited] = weakref.WeakSet()
_abandoned: list[object] = []


def watch(owner: Inherited) -> None:
    _owners.add(owner)


class Connector(aiohttp.TCPConnector):
    async def connect(self, *args: Any, **kwargs: Any) -> aiohttp.connector.Connection:
        connection = await super().connect(*args, **kwargs)
        if connection.transport and connection.transport not in _transports:
            _transports.add(connection.transport)
        return connection


def _detach() -> None:
    for transport in [each for each in _transports if not each.is_closing()]:
        socket = transport.get_extra_info("socket")
        if socket and socket.fileno() >= 0:
            with open(os.devnull, "rb") as nothing:
                os.dup2(nothing.fileno(), socket.fileno(), inheritable=False)
    _abandoned.extend([*_transports, *(owner.after_fork() for owner in list(_owners))])
    _transports.clear()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_detach)
