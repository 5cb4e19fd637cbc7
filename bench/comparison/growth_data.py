"""growth_data: what bench/growth stores in a node, as HTTP requests. Independent of the timing."""

import json
import urllib.parse
from collections.abc import Callable
from typing import NamedTuple


class Request(NamedTuple):
    method: str
    target: str
    body: str = ""


GROUPS = 50  # at size 1, as are the counts below
YEAR_2100_MS = 4_102_444_800_000
HASH = "$2a$04$" + "a" * 21 + "e" + "a" * 30 + "e"  # of no password; importing it needs no bcrypt
NO_CHECKER = urllib.parse.quote('{"type":"NONE"}')
NO_EXPIRY = urllib.parse.quote(json.dumps(
    {"preserved.heart.beat.timeout": "3600000", "preserved.ip.delete.timeout": "3600000"}))
INSTANCE = "/nacos/v1/ns/instance"
CONFIG = "/nacos/v1/cs/configs?group=DEFAULT_GROUP"


def ip_of(number: int) -> str:
    return f"127.1.{number // 256}.{number % 256}"


def post(target: str, message: object = None) -> Request:
    return Request("POST", target, "" if message is None else json.dumps(message))


# Sent first, in order. No instance is probed, and those of `large` take their health from clients.
PREPARATION = [
    Request("PUT", "/nacos/v1/ns/operator/switches?entry=check&value=false"),
    post("/nacos/v1/ns/service?serviceName=large"),
    Request("PUT", "/nacos/v1/ns/cluster?serviceName=large&clusterName=DEFAULT&checkPort=80"
                   f"&useInstancePort4Check=true&healthChecker={NO_CHECKER}"),
    post(f"{CONFIG}&dataId=edited&content=first"),
    post("/actors/v1/bench/counter/sender/forward", {"to": "receiver"}),
]


def kinds(udp_port: int) -> dict[str, tuple[int, Callable[[int], Request]]]:
    """How many of each kind there are, and the request that creates one."""
    return {
        "keys": (2000, lambda n: Request("PUT", f"/kv/v1/k{n}", "value")),
        "actors": (1000, lambda n: post(f"/actors/v1/bench/counter/k{n}/increment", {"by": 1})),
        "timers": (500, lambda n: post(f"/actors/v1/bench/alarm_clock/k{n}/arm",
                                       {"timers": [{"number": 1, "due_ms": YEAR_2100_MS}]})),
        # The receiver rejects the messages of all senders but the first.
        "dead letters": (200, lambda n: post(f"/actors/v1/bench/counter/k{n}/forward",
                                             {"to": "receiver"})),
        "services": (1000, lambda n: post(
            f"{INSTANCE}?serviceName=s{n}&ip={ip_of(n)}&port=81&ephemeral=false")),
        "persistent instances of one service": (500, lambda n: post(
            f"{INSTANCE}?serviceName=large&ip={ip_of(n)}&port=80&ephemeral=false")),
        "ephemeral instances of one service": (500, lambda n: post(
            f"{INSTANCE}?serviceName=beating&ip={ip_of(n)}&port=80&metadata={NO_EXPIRY}")),
        "configurations": (1000, lambda n: post(f"{CONFIG}&dataId=c{n}&content=value")),
        "changes of one configuration": (200, lambda n: post(
            f"{CONFIG}&dataId=edited&content={n}")),
        "namespaces": (100, lambda n: post(
            f"/nacos/v1/console/namespaces?customNamespaceId=n{n}&namespaceName=n{n}")),
        "users": (500, lambda n: post(f"/admin/v1/import/user?username=u{n}&hash={HASH}")),
        "roles": (500, lambda n: post(f"/nacos/v1/auth/roles?role=r{n}&username=u{n}")),
        "permissions": (1000, lambda n: post(
            f"/nacos/v1/auth/permissions?role=r{n}&resource=n{n}:*:*&action=r")),
        # Last, because they expire after 30 s. Their service never changes, so nothing is pushed.
        "subscribers of one service": (300, lambda n: Request(
            "GET", f"{INSTANCE}/list?serviceName=s0&clientIP={ip_of(n)}&udpPort={udp_port}")),
    }
