"""HTTP to the nodes: endpoints, TLS, credentials and errors. Its users decide about retries."""

import asyncio
import errno
import os
import ssl
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple, TypedDict

import aiohttp
from pydantic_core import from_json
from yarl import URL

from ._errors import Error

_DEFAULT_ENDPOINTS = "127.0.0.1:8101,127.0.0.1:8102,127.0.0.1:8103"


class Access(TypedDict, total=False):
    """How to reach a cluster. Each default comes from a variable, such as TROUPE_ENDPOINTS."""

    endpoints: str | Sequence[str]
    token: str
    user: str
    password: str
    tls_authority: str | os.PathLike[str]


class Reply(NamedTuple):
    body: Any
    headers: Mapping[str, str]


class Connection:
    """Belongs to the event loop of its first request."""

    def __init__(self, access: Access) -> None:
        if unknown := access.keys() - Access.__annotations__.keys():
            raise TypeError(f"unexpected keyword argument {min(unknown)!r}")
        variable = os.environ.get
        authority = access.get("tls_authority", variable("TROUPE_TLS_AUTHORITY"))
        if authority == "":
            raise ValueError("the TLS authority is empty; name a CA file, or leave it unset")
        endpoints = access.get("endpoints", variable("TROUPE_ENDPOINTS") or _DEFAULT_ENDPOINTS)
        if isinstance(endpoints, str):
            endpoints = endpoints.split(",")
        self.endpoints = [_base_url(each.strip(), bool(authority)) for each in endpoints]
        if not self.endpoints:
            raise ValueError("endpoints is empty; name at least one node")
        self.endpoint = self.endpoints[0]
        self._tls = ssl.create_default_context(cafile=authority) if authority else None
        self._token = access.get("token", variable("TROUPE_TOKEN", ""))
        self._user = access.get("user", variable("TROUPE_USER", ""))
        self._password = access.get("password", variable("TROUPE_PASSWORD", ""))
        self._signing_in = asyncio.Lock()
        self._session: aiohttp.ClientSession | None = None

    async def close(self) -> None:
        if self._session:
            await self._session.close()
            self._session = None

    def avoid(self, endpoint: str) -> None:
        """Moves on to the next node, unless another request has already done so."""
        if endpoint == self.endpoint:
            following = self.endpoints.index(endpoint) + 1
            self.endpoint = self.endpoints[following % len(self.endpoints)]

    async def request(self, endpoint: str, method: str, path: str, body: bytes | None,
                      seconds: float, headers: Mapping[str, str] | None = None) -> Reply:
        """`path` is percent-encoded. Raises Error, also if there is no response."""
        token = self._token
        if token or not self._user:
            try:
                return await self._send(endpoint, method, path, body, seconds, token, headers)
            except Error as error:
                if error.code != "forbidden" or not self._user:
                    raise
        async with self._signing_in:
            if self._token == token:
                form = URL.build(query={"username": self._user, "password": self._password})
                reply = await self._send(
                    endpoint, "POST", "/nacos/v1/auth/login", form.raw_query_string.encode(), 5, "",
                    {"Content-Type": "application/x-www-form-urlencoded"})
                self._token = reply.body["accessToken"]
        return await self._send(endpoint, method, path, body, seconds, self._token, headers)

    async def _send(self, endpoint: str, method: str, path: str, body: bytes | None,
                    seconds: float, token: str, extra: Mapping[str, str] | None) -> Reply:
        if self._session is None:
            self._session = aiohttp.ClientSession(
                connector=aiohttp.TCPConnector(limit=0, ssl=self._tls or True),
                cookie_jar=aiohttp.DummyCookieJar(),
                skip_auto_headers=("Accept", "Accept-Encoding", "User-Agent"))
        headers = {"Content-Type": "application/json", **(extra or {})}
        if token:
            headers["Authorization"] = f"Bearer {token}"
        try:
            async with self._session.request(
                    method, URL(endpoint + path, encoded=True), data=body, headers=headers,
                    allow_redirects=False,
                    timeout=aiohttp.ClientTimeout(total=seconds, ceil_threshold=3600)) as response:
                content = await response.read()
        except aiohttp.ClientConnectorError as error:
            why = ("connection refused; check that the cluster runs, and TROUPE_ENDPOINTS"
                   if error.errno == errno.ECONNREFUSED else error)
            raise Error("unreachable", f"{endpoint}: {why}", retriable=True) from None
        except (aiohttp.ClientError, asyncio.TimeoutError, OSError) as error:
            why = str(error) or f"no response in {seconds:.1f} s"
            raise Error("outcome_unknown", f"{endpoint}: {why}") from None
        if response.status >= 300:
            raise _error_of(endpoint, response.status, content)
        try:
            return Reply(from_json(content or b"null"), response.headers)
        except ValueError:
            raise Error("internal", f"{endpoint}: the response is not JSON") from None


def _base_url(endpoint: str, has_authority: bool) -> str:
    url = URL(endpoint if "://" in endpoint else f"http{'s' * has_authority}://{endpoint}")
    if url.scheme not in ("http", "https") or not url.host or url.query_string:
        raise ValueError(f"the endpoint {endpoint!r} is neither HOST:PORT nor an HTTP URL")
    return str(url).rstrip("/")


def _error_of(endpoint: str, status: int, content: bytes) -> Error:
    try:
        body = from_json(content)
        if isinstance(body["code"], str):
            return Error(body["code"], body["message"], bool(body.get("retriable")))
    except (ValueError, KeyError, TypeError):
        pass  # From a proxy, or from the sign-in route.
    code = {401: "forbidden", 403: "forbidden", 404: "not_found", 413: "too_large",
            429: "overloaded"}.get(status, "outcome_unknown" if status >= 500 else "internal")
    return Error(code, f"{endpoint}: HTTP {status}: {content[:200].decode(errors='replace')}",
                 retriable=status == 429)


def is_transient(error: Error) -> bool:
    """Whether a request that is safe to repeat should be sent again, to another node."""
    return error.retriable or error.code in ("outcome_unknown", "storage_failed")
