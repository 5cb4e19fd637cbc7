"""interface_paths: what bench/interfaces compares, and the targets. Independent of how it runs."""

from typing import NamedTuple

KIB = 1024
# What a ratio divides: the nodes' CPU time, that of all processes, or the elapsed time.
NODES, WITH_CALLERS, ELAPSED = "ratio", "ratio with callers", "ratio of elapsed times"


class Input(NamedTuple):
    name: str
    bytes: int
    keys: int
    in_flight: int
    at_most: float | None = None  # the target of the path's first ratio


class Side(NamedTuple):
    """`setup` is a key of interface_callers.SETUPS. `fill` is a load that first writes all keys."""

    title: str
    setup: str
    load: str
    fill: str = ""


class Path(NamedTuple):
    part: str
    own: Side
    baseline: Side
    inputs: tuple[Input, ...]
    ratios: tuple[str, ...] = (NODES,)


def small(at_most: float | None = None, keys: int = 10_000, in_flight: int = 256) -> Input:
    return Input("small", 256, keys, in_flight, at_most)


def large(at_most: float | None = None, kib: int = 256, in_flight: int = 4) -> Input:
    return Input("large", kib * KIB, in_flight, in_flight, at_most)


def embedded(part: str, title: str, load: str, at_most: float | None = None) -> Path:
    return Path(part, Side(title, "embedded", load), COMMAND,
                (small(at_most, in_flight=1024), large()))


def sdk(language: str) -> Path:
    return Path(language.lower(), Side(f"a call to a {language} worker", language, "call"),
                HTTP_PUT, (small(), large(4)), (NODES, WITH_CALLERS))


BOTH = (small(), large())
COMMAND = Side("an embedded command", "embedded", "command")
NATIVE_COMMAND = Side("a native command", "server", "command")
PUT = Side("a native put", "trouped", "put")
HTTP_PUT = Side("an HTTP PUT", "trouped", "http-put")
HTTP_GET = Side("an HTTP GET", "trouped", "http-get", fill="put")

# Successive paths with the same two setups share their nodes.
PATHS = [
    embedded("embedded", "a command to a processor in an actor", "actor-command"),
    embedded("sessions", "a command in a session", "session", 2),
    # Both kinds of handle keep the order of their requests.
    embedded("caf", "a command through a CAF handle", "handle", 4),
    embedded("caf", "a command through a session's CAF handle", "session-handle", 4),
    Path("native", NATIVE_COMMAND, COMMAND, BOTH, (WITH_CALLERS,)),
    Path("scans", Side("a scan of one row, with 10% writes", "server", "scan", fill="command"),
         Side("a get", "server", "get", fill="command"), (small(2.5), large())),
    Path("quotas", Side("a command with size and rate quotas", "server", "quota-command"),
         Side("one without", "server", "kind-command"), BOTH),
    Path("messages", Side("a message between groups, with its command", "server", "message"),
         Side("two commands", "server", "two-commands"), BOTH),
    Path("tenants", Side("a call to one of 16 tenants of an app", "server", "tenant-call"),
         Side("one to 16 hashed shards", "server", "hashed-call"), BOTH),
    Path("creation", Side("creating a group", "server", "create"), NATIVE_COMMAND,
         (small(50, in_flight=1),), (ELAPSED,)),
    Path("http", HTTP_PUT, PUT, BOTH),
    Path("http", Side("an HTTP list of one value", "trouped", "http-list", fill="put"), HTTP_GET,
         (small(), large(4, kib=1024))),
    # The last on its nodes, because they go on recording events.
    Path("watches", Side("a put after a watch", "trouped", "put-after-watch", "put-after-watch"),
         PUT._replace(fill="put"), (small(2.5, keys=1000), large())),
    Path("auth", HTTP_GET._replace(title="an HTTP GET with a token", setup="auth"), HTTP_GET, BOTH),
    Path("auth", PUT._replace(title="a native put with an account", setup="auth"), PUT, BOTH),
    sdk("Python"),
    sdk("TypeScript"),
    Path("troupectl", Side("`troupectl kv get`", "troupectl", "get", fill="put"),
         Side("`curl`", "curl", "get", fill="put"),
         (small(keys=1, in_flight=1), large(in_flight=1)), (WITH_CALLERS,))]

# Belongs to the part "watches", and has no baseline.
WATCHERS = Side("events that reach 1,000 key watchers at full load", "trouped", "watched-put")
WATCHED_KEYS = small(keys=1000)
WATCHED_PUTS = 100_000  # The store keeps fewer events, so a slow watcher loses some.
OF_EVENTS = "% of all"
