"""Reads endpoints, credentials and the CA from options and variables, by troupectl's rules."""

import ipaddress
import os
import re
import ssl
from collections.abc import Awaitable, Callable, Sequence
from typing import TypedDict

from yarl import URL

from .saved_text import WatchedFile, decode, first_line, plain

_DEFAULT_ENDPOINTS = "127.0.0.1:8101,127.0.0.1:8102,127.0.0.1:8103"
_ENDPOINT = re.compile(r"(?:(https?)://)?([^/@?#]+)(?:(/[^?#]*).*)?", re.IGNORECASE)
_CONSOLE = re.compile(r"/(console(/.*)?|index\.html)$")
# A function is called again when its token is rejected.
Token = str | Callable[[], str | Awaitable[str]]


class Access(TypedDict, total=False):
    """How to reach a cluster. Each default comes from a variable, such as TROUPE_ENDPOINTS.
    `tls_authority` is a PEM file with the CAs to trust. Workers ignore variables like HTTPS_PROXY.

    A `token` function is called again whenever its token expires. If it raises, it is called again
    after 0.5 s, and that pause doubles up to 8 s. At the timeout, the request fails with
    "unreachable" and the function's error. To fail at once, raise Error "forbidden"."""

    endpoints: str | Sequence[str]
    token: Token
    token_file: str | os.PathLike[str]
    user: str
    password: str
    password_file: str | os.PathLike[str]
    tls_authority: str | os.PathLike[str]


def authority_path(access: Access) -> str | os.PathLike[str] | None:
    variable = os.environ.get("TROUPE_TLS_AUTHORITY")
    path = access.get("tls_authority", variable and plain(variable))
    if path == "":
        raise ValueError("the TLS authority is empty; name a CA file, or leave it unset")
    return path


def trusting(content: bytes) -> ssl.SSLContext:
    """Of a CA file."""
    blocks = re.findall(r"-----BEGIN CERTIFICATE-----[\s\w+/=]*-----END CERTIFICATE-----",
                        decode(content), re.ASCII)
    if not blocks:
        raise ValueError("contains no PEM certificate")
    context = ssl.create_default_context(cadata=re.sub("\r\n?", "\n", "\n".join(blocks)))
    # Verify as the nodes do. Strict mode rejects a CA that `openssl req -x509` has made.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context


def endpoints_of(access: Access) -> list[str]:
    """Base URLs without a final slash."""
    given = access.get("endpoints", os.environ.get("TROUPE_ENDPOINTS") or _DEFAULT_ENDPOINTS)
    elements = re.findall(r"[^, ;\t\r\n]+",
                          plain(given if isinstance(given, str) else ",".join(given)))
    if not elements:
        raise ValueError("endpoints is empty; name at least one node")
    scheme = "https" if authority_path(access) else "http"
    return [_base_url(each, scheme) for each in elements]


def _base_url(endpoint: str, default_scheme: str) -> str:
    # An account in a URL is sent as Basic authentication.
    account = found[1] if (found := re.match("(?i)https?://([^/?#]*@)", endpoint)) else ""
    endpoint = endpoint.replace(account, "", 1)
    try:
        if not (parts := _ENDPOINT.fullmatch(endpoint)):
            raise ValueError
        scheme, address, path = parts.groups("")
        if address.endswith("]") or ":" not in address:
            address += ":443" if (scheme.lower() or default_scheme) == "https" else ":80"
        host, _, port = address.rpartition(":")
        if not host or not re.fullmatch("[0-9]+", port) or int(port) > 65535:
            raise ValueError
        if re.search(r"[][:]", host):
            host = re.sub(r"^\[(.*)]$", r"\1", host)
            ipaddress.IPv6Address(host)
            host = f"[{host}]"
    except ValueError:
        raise ValueError(f"the endpoint {endpoint!r} must be HOST:PORT or an HTTP URL, as in "
                         "127.0.0.1:8101 or [::1]:8101") from None
    prefix = _CONSOLE.sub("", path)
    url = URL(f"{scheme.lower() or default_scheme}://{account}{host}:{int(port)}{prefix}")
    return str(url).rstrip("/")


def checked_token(text: str) -> str:
    token = text.strip(" \t")
    if not re.fullmatch("[!-~]*", token):
        raise ValueError("a token must be one word of printable ASCII characters")
    return token


def _token_in(content: bytes) -> str:
    if token := checked_token(first_line(content)):
        return token
    raise ValueError("the first line is empty")


def _secret(access: Access, name: str, reads_variables: bool) -> tuple[str, str]:
    """The value and the path of its file, of which at least one is empty."""
    options: dict[str, object] = dict(access)
    value, path = str(options.get(name) or ""), str(options.get(f"{name}_file") or "")
    if options.get(f"{name}_file") == "":
        raise ValueError(f"{name}_file is empty; name a file, or leave it unset")
    variable = f"TROUPE_{name.upper()}"
    if reads_variables and not options.keys() & {name, f"{name}_file"}:
        value, path = os.environ.get(variable, ""), plain(os.environ.get(f"{variable}_FILE", ""))
    if plain(value) and path:
        raise ValueError(f"both a {name} and a {name} file are given; drop one option, or unset "
                         f"{variable} or {variable}_FILE")
    return value, path


class Credentials:
    """A token, an account or both. An option overrides the variables of the other kind too."""

    def __init__(self, access: Access) -> None:
        given = access.get("token")
        self.function = given if callable(given) else None
        if self.function:
            if access.get("token_file") or access.get("user"):
                raise ValueError("give only one of a token function, a token file and a user")
            access = {"token": "", "user": ""}
        token, path = _secret(access, "token", not access.get("user"))
        self._token = checked_token(plain(token))
        self._token_file = WatchedFile(path, _token_in) if path else None
        has_token_option = bool(access.get("token") or access.get("token_file"))
        user = access.get("user", "" if has_token_option else os.environ.get("TROUPE_USER", ""))
        self.user = plain(user or "")
        self._password, path = _secret(access, "password", True) if self.user else ("", "")
        self._password_file = WatchedFile(path, first_line) if path else None
        if self.user and not self._password and not path:
            if not self.token():
                raise ValueError(f"the user {self.user!r} has no password; set TROUPE_PASSWORD")
            self.user = ""

    def token(self, was_rejected: bool = False) -> str:
        """Empty if there is none."""
        if not self._token_file:
            return self._token
        return self._token_file.reread() if was_rejected else self._token_file.current()

    def password(self) -> str:
        return self._password_file.reread() if self._password_file else plain(self._password)
