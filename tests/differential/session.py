"""A case, and the session through which it talks to one server and records what it sees."""

import contextlib
import io
import json
import time
import urllib.parse
import zipfile
from typing import Any, Callable, NamedTuple

from http_client import Client

GRPC_OFFSET = 1000
# The response headers that clients read.
HEADERS = ("Config-Type", "Content-MD5", "Encrypted-Data-Key", "isBeta", "Vipserver-Tag",
           "Probe-Modify-Response-New")
# Times and generated ids, wherever they appear.
VOLATILE = ("*Time", "*.lastModified", "*.timestamp", "*.id", "*.checksum")
INNER_JSON = ("extInfo", "ExtInfo", "grayRule")
CASES = []


class Case(NamedTuple):
    play: Callable
    versions: tuple
    auth: bool
    alone: bool


def case(*versions, auth=False, alone=False):
    """Marks a function that takes a Session. It runs once for Nacos and once for Troupe, if the
    major version of Nacos is in `versions` and its authentication is as `auth` says. Cases run in
    parallel, except those with `alone`."""
    def mark(play):
        CASES.append(Case(play, versions, auth, alone))
        return play
    return mark


class Server(NamedTuple):
    host: str
    port: int
    is_nacos: bool
    version: int  # the major version of the Nacos in this comparison
    password: str  # of the user `nacos`; empty without authentication
    settle_s: float


class Observation(NamedTuple):
    label: str
    value: Any
    intended: dict
    volatile: tuple
    ordered: bool


def with_inner_json(fields):
    """Some fields are JSON in a string, whose order does not matter either."""
    return {name: decoded(value.encode()) if name.endswith(INNER_JSON) and value else value
            for name, value in fields.items()}


def decoded(body):
    """JSON as a value, an archive as {name: text}, anything else as text."""
    if body.startswith(b"PK"):
        with zipfile.ZipFile(io.BytesIO(body)) as archive:
            return {name: archive.read(name).decode() for name in archive.namelist()}
    try:
        return json.loads(body, object_hook=with_inner_json)
    except ValueError:
        return body.decode(errors="replace")


class Session(contextlib.ExitStack):
    """Both sessions of a case have the same `namespace`, which no other case or run uses."""

    def __init__(self, server, namespace):
        super().__init__()
        self.server = server
        self.host = server.host
        self.grpc_port = server.port + GRPC_OFFSET
        self.version = server.version
        self.namespace = namespace
        self.headers = {}  # sent with every request
        self.observations = []
        self.routes = set()
        self.has_written = False

    def record(self, label, value, intended=None, volatile=(), ordered=False):
        """Adds a JSON value to compare. `intended` maps field patterns ("body.data.*Count", or "*")
        to ids in docs/nacos/routes.md; an id alone covers all fields. Lists are
        compared in any order unless `ordered`."""
        if isinstance(intended, str):
            intended = {"*": intended}
        self.observations.append(
            Observation(label, value, intended or {}, (*VOLATILE, *volatile), ordered))

    def settle(self):
        """Nacos applies writes to its caches in the background, and does not report when."""
        time.sleep(self.server.settle_s)
        self.has_written = False

    def send(self, route, parameters=None, headers=None, body=None):
        """Sends "METHOD /path", below /nacos, without recording it. The parameters of a POST or PUT
        without `body` go into a form. A read after a write waits for the write to settle."""
        method, path = route.split()
        if method == "GET" and self.has_written:
            self.settle()
        self.has_written |= method != "GET"
        form = urllib.parse.urlencode(
            {name: value if isinstance(value, str) else json.dumps(value)
             for name, value in (parameters or {}).items() if value is not None})
        headers = {**self.headers, **(headers or {})}
        if body is None and method in ("POST", "PUT"):
            body, form = form, ""
            headers["Content-Type"] = "application/x-www-form-urlencoded"
        elif isinstance(body, (dict, list)):
            body = json.dumps(body)
            headers["Content-Type"] = "application/json"
        with contextlib.closing(Client(self.server.port, host=self.host)) as client:
            return client.request(method, f"/nacos{path}?{form}".rstrip("?"), body, headers)

    def http(self, route, parameters=None, headers=None, body=None, keep=None, **how):
        """Sends and records a request, and returns the decoded body. `keep` reduces a successful
        body to the part to compare; `how` is for record()."""
        answer = self.send(route, parameters, headers, body)
        self.routes.add(route)
        whole = shown = decoded(answer.body)
        if keep and answer.status == 200:
            with contextlib.suppress(LookupError, TypeError):  # the whole body shows what is wrong
                shown = keep(whole)
        sent = " ".join(f"{name}={str(value)[:40]}" for name, value
                        in {**(parameters or {}), **(headers or {})}.items() if value is not None)
        self.record(f"{route} {sent}".replace(self.namespace, "NS"),
                    {"status": answer.status, "body": shown,
                     "headers": {name: answer.headers.get(name) for name in HEADERS}}, **how)
        return whole


def pick(value, *path):
    """A field of a response for use in the next request; 0 if the response does not have it."""
    with contextlib.suppress(LookupError, TypeError):
        for step in path:
            value = value[step]
        return value
    return 0
