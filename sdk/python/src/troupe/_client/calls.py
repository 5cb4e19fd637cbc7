"""One command or query, and how each of its attempts is sent: in a batch, or else on its own route.

A command without the user's key gets a lane. It changes to a generated key where lanes are not
offered, but only if none of its attempts in the lane can have run.

Once a request is sent, only a node's own response proves that it has not run. After any other, the
outcome stays unknown until the command's result arrives.
"""

import math
import re
from typing import NamedTuple
from urllib.parse import quote

from pydantic_core import to_json

from .._errors import Error
from .._network.connection import FORWARDED, NETWORK_SECONDS, Reply, is_transient
from .batches import Batches, BatchRejected, Result, failure_in
from .lanes import CALL_SECONDS_MAX, Lane, could_run

_STALE_POSITION, _NO_LANE = 428, 501
_NO_LANE_SECONDS = 10
_REPEATS_MAX = 16  # Of one attempt.
_FORWARDED_MIN = 4  # A client with fewer commands would gain nothing from finding the leader.
_AFTER_TENANT = re.compile(r"[^A-Za-z0-9._-]")  # Percent-encoding leaves the others as they are.


class Address(NamedTuple):
    """Percent-encoded."""

    type_path: str
    key: str
    name: str


class Caller:
    """What the calls of one client share."""

    def __init__(self, batches: Batches) -> None:
        self.batches = batches
        self.keys_until = -math.inf
        self.apps_with_tenants: set[str] = set()


class Call:
    __slots__ = ("app", "scope", "members", "wait", "lane", "positions", "_caller", "_address",
                 "_message", "_headers", "_needs_identity", "_is_brief", "_deadline",
                 "_may_have_run", "_is_query", "_unknown")

    def __init__(self, caller: Caller, address: Address, message: bytes, headers: dict[str, str],
                 is_query: bool, timeout: float, wait: float) -> None:
        self.app = self.scope = address.type_path.rpartition("/")[0]
        self.wait = wait
        self.lane: Lane | None = None
        self.positions: list[int] | None = None
        self._caller = caller
        self._address = address
        self._message = message
        self._headers = headers
        self._needs_identity = not is_query and "Idempotency-Key" not in headers
        self._is_brief = timeout <= CALL_SECONDS_MAX
        self._deadline = caller.batches.connection.system.monotonic() + timeout
        self._may_have_run = False  # In its lane.
        self._is_query = is_query
        self._unknown: Error | None = None  # The last failure that left the outcome unknown.
        self.members = self._encode()

    def end(self) -> None:
        if self.lane:
            self._caller.batches.lanes.end(self.lane)
            self.lane = None

    def final_error(self, last: Error) -> Error:
        """One attempt that may have run outweighs any that have not."""
        if self._unknown is None:
            return last
        if self._unknown is last and last.code == "outcome_unknown":
            return last
        later = "" if self._unknown.message == last.message else f"; its last attempt: {last}"
        return Error("outcome_unknown",
                     f"the call may have been applied: {self._unknown.message}{later}")

    async def attempt(self, endpoint: str, seconds: float) -> Reply:
        caller, batches = self._caller, self._caller.batches
        connection = batches.connection

        def left() -> float:
            """Getting a token may have taken a part of the call's time."""
            return max(min(seconds, self._deadline - connection.system.monotonic()), 0.001)

        if self._needs_identity:
            self._needs_identity = False
            if self._is_brief and connection.system.monotonic() >= caller.keys_until:
                self.lane = batches.lanes.begin()
                if self.app in caller.apps_with_tenants:
                    self._use_tenant()
            else:
                self._use_key()
        for _ in range(_REPEATS_MAX):
            if not (self._may_have_run or batches.is_accepted_by(endpoint)):
                return await connection.authorized(
                    endpoint, left() + NETWORK_SECONDS,
                    lambda token: self._send_alone(endpoint, token, left()))
            reply = await connection.authorized(
                endpoint, left() + NETWORK_SECONDS,
                lambda token: self._send_in_batch(endpoint, token, left()))
            if reply:
                return reply
        raise Error("unreachable", f"{endpoint}: no attempt was accepted", retriable=True)

    async def _send_in_batch(self, endpoint: str, token: str, seconds: float) -> Reply | None:
        """None if it is ready to be sent again."""
        batches, is_repeat = self._caller.batches, self._may_have_run
        try:
            result = await batches.send(self, endpoint, token, seconds)
            if self.lane and "position" in result:
                batches.lanes.observe(self.scope, result["position"])
            if result["status"] < 300:
                self._note_route(endpoint, "forwarded" in result)
                return Reply(result.get("body"), {"Troupe-Cursor": result.get("cursor", ""),
                                                  "Preference-Applied": result.get("applied", "")})
            self._prepare_repeat(endpoint, result)
        except BatchRejected as rejected:
            error = rejected.error
            self._note(error)
            if self._may_have_run and not batches.is_accepted_by(endpoint):
                # A proxy may want a new token, which `authorized` then gets, but only once.
                code = error.code if error.code == "forbidden" and not is_repeat else "unreachable"
                raise Error(code, error.message, retriable=True) from None
        except Error as error:
            self._note(error)
            if self._may_have_run and error._is_foreign and error.code == "internal":
                raise Error("outcome_unknown", error.message) from None
            raise
        return None

    def _note(self, error: Error) -> None:
        """Takes the failure of every request that has carried this call."""
        if error._is_result:
            self._unknown = None
        is_lost = is_transient(error) and not error.retriable
        if self._is_query or not (is_lost or error._is_foreign):
            return
        if any(self.positions or ()):
            self._may_have_run = True
        # In a lane, no node runs an attempt without a position.
        if self._may_have_run or not self.lane:
            self._unknown = error

    def _prepare_repeat(self, endpoint: str, result: Result) -> None:
        if self.lane and result["status"] == _STALE_POSITION:
            if self._may_have_run and could_run(self.positions or (), result):
                raise Error("outcome_unknown",
                            "an attempt was lost, and the app no longer has its result")
            self.positions, self._may_have_run, self._unknown = None, False, None
        elif self.lane and result["status"] == _NO_LANE and self._lacks_tenant(result):
            self._caller.apps_with_tenants.add(self.app)
            self._use_tenant()
        elif self.lane and result["status"] == _NO_LANE:
            now = self._caller.batches.connection.system.monotonic()
            self._caller.keys_until = now + _NO_LANE_SECONDS
            if self._may_have_run:
                raise Error("unreachable", f"{endpoint}: offers no lanes", retriable=True)
            self._use_key()
        else:
            raise failure_in(endpoint, result)

    def _lacks_tenant(self, result: Result) -> bool:
        return ("tenant" in (result.get("body") or ()) and self.scope == self.app
                and not self._may_have_run)

    def _use_tenant(self) -> None:
        tenant = _AFTER_TENANT.split(self._address.key, maxsplit=1)[0]
        self.scope, self.positions = f"{self.app}:{tenant}", None
        self.members += b',"tenant":"%b"' % tenant.encode()

    def _use_key(self) -> None:
        self.end()
        self.positions = None
        self._headers["Idempotency-Key"] = self._caller.batches.connection.system.token_hex(16)
        self.members = self._encode()

    async def _send_alone(self, endpoint: str, token: str, seconds: float) -> Reply:
        if self.lane:
            self._use_key()
        type_path, key, name = self._address
        # As a parameter, because URL parsers remove the keys "." and ".." from a path.
        path = f"{type_path}/-/{name}?key={key}&timeout_ms={math.ceil(seconds * 1000)}"
        try:
            reply = await self._caller.batches.connection.post(
                endpoint, path, self._message, seconds + NETWORK_SECONDS + self.wait, token,
                self._headers)
        except Error as error:
            self._note(error)
            raise
        self._note_route(endpoint, FORWARDED in reply.headers)
        return reply

    def _note_route(self, endpoint: str, is_forwarded: bool) -> None:
        connection = self._caller.batches.connection
        if is_forwarded:
            connection.seek_leader(endpoint, self.app.rpartition("/")[2], _FORWARDED_MIN)
        elif not self._is_query:
            # Otherwise, rare commands to one app would move it from the leader of a busy one.
            connection.forget_hints()

    def _encode(self) -> bytes:
        members = b'"path":"%b","message":%b' % ("/".join(self._address).encode(), self._message)
        for name, value in self._headers.items():
            members += b"%b%b" % (_MEMBERS[name], to_json(value))
        return members


_MEMBERS = {"Prefer": b',"prefer":', "Idempotency-Key": b',"idempotency_key":',
            "traceparent": b',"traceparent":'}


def segment(text: str) -> str:
    return text if text.isascii() and text.isalnum() else quote(text, safe="")
