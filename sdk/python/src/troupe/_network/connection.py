"""HTTP to the nodes: endpoints, TLS, credentials and errors. Its users decide about retries."""

import asyncio
import contextlib
import copy
import errno
import inspect
import re
from collections.abc import Awaitable, Callable, Mapping
from typing import Any, NamedTuple, TypeVar

import aiohttp
from pydantic_core import from_json
from yarl import URL

from .. import _forks, _threads, _tracing
from .._errors import Error
from .._system import System
from .access import Credentials, Token, authority_path, checked_token, endpoints_of, trusting
from .access import Access as Access
from .leader_search import LeaderSearch
from .saved_text import WatchedFile, plain


T = TypeVar("T")
# Takes the seconds within which more must arrive, and whether the response has begun.
Progress = Callable[[float, bool], None]
EXACT_JSON = {"Prefer": "exact-json"}
FORWARDED = "Troupe-Forwarded"
# Added to a request's timeout. The node's own should come first, since its error says more.
NETWORK_SECONDS = 0.5
_SIGN_IN_SECONDS = 5
_PROBE_SECONDS = 1


class TokenFunctionFailed(Error):
    """The user's token function has raised something that a later call may not."""


class Reply(NamedTuple):
    body: Any
    headers: Mapping[str, str]


class Connection:
    """Belongs to the event loop of its first request."""

    system = System()

    def __init__(self, access: Access) -> None:
        if unknown := access.keys() - Access.__annotations__.keys():
            raise TypeError(f"unexpected keyword argument {min(unknown)!r}")
        self.endpoints = endpoints_of(access)
        self.endpoint = self.endpoints[0]
        path = authority_path(access)
        has_tls = any(each.startswith("https:") for each in self.endpoints)
        self._authority = WatchedFile(path, trusting) if path and has_tls else None
        self._authority_path = path
        self._credentials = Credentials(access)
        self._signed_in = ""  # the token from the last sign-in, or from the user's function
        self._renewal: asyncio.Task[Exception | None] | None = None
        self._session: aiohttp.ClientSession | None = None
        self._search = LeaderSearch()
        _forks.watch(self)

    def after_fork(self) -> object:
        session, self._session = self._session, None
        renewal, self._renewal = self._renewal, None
        search, self._search = self._search, LeaderSearch()
        return session, renewal, search

    async def close(self) -> None:
        await self._search.close()
        if self._renewal and self._renewal.cancel():
            await asyncio.wait([self._renewal])
        if self._session:
            await self._session.close()
            self._session = None

    def with_token(self, token: Token) -> "Connection":
        access: Access = {"endpoints": self.endpoints, "token": token, "user": ""}
        if self._authority_path:
            access["tls_authority"] = self._authority_path
        return Connection(access)

    def avoid(self, endpoint: str) -> None:
        """Moves on to the next node, unless another request has already done so."""
        if endpoint == self.endpoint:
            following = self.endpoints.index(endpoint) + 1
            self.endpoint = self.endpoints[following % len(self.endpoints)]

    def forget_hints(self) -> None:
        self._search.hints = 0

    def seek_leader(self, follower: str, app: str, hints_min: int = 1) -> None:
        """For a response with the header FORWARDED. `app` is percent-encoded."""
        # A simulation chooses its nodes at random, so that it also covers forwarding.
        if (follower != self.endpoint or self.system.is_simulated
                or not self._search.note_hint(self.system.monotonic(), hints_min)):
            return

        async def probe(endpoint: str) -> None:
            with contextlib.suppress(Error):
                body, _ = await self._send(
                    endpoint, "GET", f"/actors/v1?leads={app}", None, _PROBE_SECONDS,
                    self._signed_in or self._credentials.token(), None)
                leads = isinstance(body, dict) and body.get("leads") is True
                if leads and self.endpoint == follower:
                    self.endpoint = endpoint

        self._search.start((each for each in self.endpoints if each != follower), probe)

    async def request(self, endpoint: str, method: str, path: str, body: bytes | None,
                      seconds: float, headers: Mapping[str, str] | None = None,
                      progress: Progress | None = None) -> Reply:
        """`path` is percent-encoded. Raises Error, also if there is no response. With `progress`,
        the caller enforces the timeout."""
        return await self.authorized(endpoint, seconds, lambda token: self._send(
            endpoint, method, path, body, seconds, token, headers, progress), progress)

    async def post(self, endpoint: str, path: str, body: bytes, seconds: float, token: str,
                   headers: Mapping[str, str]) -> Reply:
        """Exactly one request, for use within `authorized`."""
        return await self._send(endpoint, "POST", path, body, seconds, token, headers)

    async def stream(self, endpoint: str, path: str, lines: bytes, token: str,
                     receive: Callable[[bytes], None]) -> None:
        """A POST without a timeout. `receive` gets a successful response as it arrives."""
        await self._send(endpoint, "POST", path, lines, 0, token,
                         {"Content-Type": "application/x-ndjson"}, receive=receive)

    async def authorized(self, endpoint: str, seconds: float, send: Callable[[str], Awaitable[T]],
                         progress: Progress | None = None) -> T:
        """Calls `send` with the token, and again if that is rejected and there is another. Without
        `progress`, it waits for a new token only for `seconds`."""
        credentials = self._credentials
        token = self._signed_in or credentials.token()
        renews = credentials.user or credentials.function
        if token or not renews:
            try:
                return await send(token)
            except Error as error:
                if error.code != "forbidden":
                    raise
                if not renews and credentials.token(was_rejected=True) == token:
                    raise
        if renews:
            if progress:
                progress(2 * _SIGN_IN_SECONDS, False)
            if self._signed_in in ("", token):
                await self._renew(endpoint, None if progress else seconds)
        renewed = self._signed_in or credentials.token()
        try:
            return await send(renewed)
        except Error as error:
            # A request that waits or is retried can outlast any number of tokens.
            has_expired = error.code == "forbidden" and error.message.startswith("token expired")
            if has_expired and renewed != token:
                raise Error(error.code, error.message, retriable=True) from None
            raise

    async def _renew(self, endpoint: str, seconds: float | None) -> None:
        """All requests share one renewal. It outlasts their timeouts, so that a slow one still
        serves a later request."""
        async def renew() -> Exception | None:
            function = self._credentials.function
            try:
                self._signed_in = await (self._ask(function) if function
                                         else self._sign_in(endpoint))
            except Exception as error:
                return error
            return None

        if not self._renewal or self._renewal.done():
            self._signed_in = ""  # If this fails, the given token has its turn again.
            self._renewal = asyncio.create_task(renew())
        renewal = self._renewal
        await asyncio.wait([renewal], timeout=seconds)
        if not renewal.done():
            why = ("the token function has not returned" if self._credentials.function
                   else "the sign-in has had no response")
            raise Error("unreachable", f"{why} in time", retriable=True)
        if error := renewal.result():
            # An exception holds its traceback, so each request needs its own.
            raise copy.copy(error) if isinstance(error, Error) else error from error.__cause__

    async def _ask(self, function: Callable[[], str | Awaitable[str]]) -> str:
        """A function that fails is called again in the next attempt."""
        async def result() -> str:
            token = await self._run_blocking(function)
            return await token if inspect.isawaitable(token) else token

        try:
            token = await asyncio.wait_for(result(), 2 * _SIGN_IN_SECONDS)
        except Exception as error:
            if isinstance(error, Error) and not is_transient(error):
                raise
            raise TokenFunctionFailed("unreachable", f"the token function failed: {error!r}",
                                      retriable=True) from error
        if not isinstance(token, str):
            raise TypeError(f"the token function must return a str, not {type(token).__name__}")
        return checked_token(plain(token))

    async def _run_blocking(self, function: Callable[[], T]) -> T:
        return await _threads.run_blocking(function)

    async def _sign_in(self, endpoint: str) -> str:
        form = URL.build(query={"username": self._credentials.user,
                                "password": self._credentials.password()})
        try:
            reply = await self._send(
                endpoint, "POST", "/nacos/v1/auth/login", form.raw_query_string.encode(),
                _SIGN_IN_SECONDS, "", {"Content-Type": "application/x-www-form-urlencoded"})
        except Error as error:
            if error.code == "outcome_unknown":  # The caller's request was not sent.
                raise Error("unreachable", error.message, retriable=True) from None
            # This route rejects a password in plain text, as Nacos does.
            error._is_from_node = error._is_from_node or error._status == 403
            raise
        return str(reply.body["accessToken"])

    async def _send(self, endpoint: str, method: str, path: str, body: bytes | None,
                    seconds: float, token: str, extra: Mapping[str, str] | None,
                    progress: Progress | None = None,
                    receive: Callable[[bytes], None] | None = None) -> Reply:
        if self._session is None:
            self._session = aiohttp.ClientSession(
                connector=_forks.Connector(limit=0),
                cookie_jar=aiohttp.DummyCookieJar(),
                skip_auto_headers=("Accept", "Accept-Encoding", "User-Agent"))
        headers = {"Content-Type": "application/json", **(extra or {})}
        if token:
            headers["Authorization"] = f"Bearer {token}"
        if progress:
            progress(seconds, False)
        timeout = aiohttp.ClientTimeout(total=None if progress or receive else seconds,
                                        ceil_threshold=3600)
        try:
            with _tracing.suppressed():
                async with self._session.request(
                        method, URL(endpoint + path, encoded=True), data=body, headers=headers,
                        ssl=self._authority.current() if self._authority else True,
                        allow_redirects=False, timeout=timeout) as response:
                    chunks: list[bytes] = []
                    take = receive if receive and response.status < 300 else chunks.append
                    async for chunk in response.content.iter_any():
                        take(chunk)
                        if progress:
                            progress(seconds, True)
                    content = b"".join(chunks)
        except aiohttp.ClientConnectorError as error:
            why = ("connection refused; check that the cluster runs, and TROUPE_ENDPOINTS"
                   if error.errno == errno.ECONNREFUSED else error)
            raise Error("unreachable", f"{endpoint}: {why}", retriable=True) from None
        except (aiohttp.ClientError, OSError) as error:
            why = str(error) or f"no response in {seconds:.1f} s"
            raise Error("outcome_unknown", f"{endpoint}: {why}") from None
        if receive and response.status < 300:
            return Reply(None, response.headers)
        return reply_of(endpoint, response.status, response.headers, content)


def reply_of(endpoint: str, status: int, headers: Mapping[str, str], content: bytes) -> Reply:
    if status >= 300:
        rejection = _error_of(endpoint, status, content)
        if not rejection._is_from_node:
            raise _foreign_error(endpoint, status, content)
        rejection._status, rejection._is_result = status, "Troupe-Cursor" in headers
        raise rejection
    try:
        return Reply(None if status == 202 and not content else from_json(content), headers)
    except ValueError:
        raise _foreign_error(endpoint, status, content) from None


def _error_of(endpoint: str, status: int, content: bytes) -> Error:
    try:
        body = from_json(content)
        if isinstance(body["code"], str) and isinstance(body["message"], str):
            error = Error(body["code"], body["message"], bool(body.get("retriable")),
                          str(body.get("reason", "")))
            error._is_from_node = isinstance(body.get("retriable"), bool)
            return error
    except (ValueError, KeyError, TypeError):
        pass  # From a proxy, or from the sign-in route.
    return _foreign_error(endpoint, status, content)


def _foreign_error(endpoint: str, status: int, content: bytes) -> Error:
    """For a response that is not a node's. Its code says how to go on, and not what has run."""
    code = {401: "forbidden", 403: "forbidden", 404: "not_found", 413: "too_large",
            429: "overloaded"}.get(status, "internal" if 300 <= status < 500 else "outcome_unknown")
    text = content[:2000].decode(errors="replace")
    title = re.search("<title>([^<]*)", text, re.IGNORECASE)
    words = (title[1] if title else re.sub("<[^<>]*>", " ", text)).split()
    error = Error(code, f"{endpoint}: HTTP {status}: {' '.join(words)[:200]}",
                  retriable=status == 429)
    error._status = status
    return error


def is_transient(error: Error) -> bool:
    """Whether a request that is safe to repeat should be sent again, to another node."""
    return error.retriable or error.code in ("outcome_unknown", "storage_failed")
