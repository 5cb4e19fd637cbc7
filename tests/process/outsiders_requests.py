"""Turns the tables of outsiders_server.cpp into requests. Each names the tenant `acme`, or its key,
actors, configuration or service."""

import base64
import collections
import json
import urllib.parse

from native_link import PROPOSE_SESSION, QUERY, SNAPSHOT, pack

CONTEXT_PATH = "/base"
APPS = ("vault", "desk")  # a C++ app and a worker app with the same actor type
GROUPS = ("tenant:acme", "kv", "nacos_config", "cluster:directory", *APPS)
HANDLERS = ("store", "leave", "fail", "show", "peek")
# Readers have permissions for the second key.
KEYS = ("acme", "mine")

HttpRequest = collections.namedtuple("HttpRequest", "route method target body")


def actor_paths():
    """The router has one route for all of these."""
    for app in APPS:
        yield from (f"{app}/openapi.json", f"{app}/end-user-tokens", f"{app}/box")
        for key in KEYS:
            yield from (f"{app}/box?prefix={key}{more}" for more in ("", "&states=true"))
            yield from (f"{app}/box/{key}", f"{app}/box/{key}/events?cursor=0-0-0&wait_ms=1")
            yield from (f"{app}/box/{key}/{name}" for name in HANDLERS)
    for key in KEYS:
        yield from (f"vault/errand?prefix={key}{more}"
                    for more in ("&runs=list", "&runs=count", "&states=true"))
        yield from (f"vault/errand/{key}/{name}" for name in ("status", "cancel", "start"))


def is_served(method, actor_path):
    return not actor_path.endswith("/end-user-tokens" if method == "GET" else "/openapi.json")


def batch():
    paths = ["/actors/v1/" + path.partition("?")[0] for path in actor_paths()]
    return "\n".join(json.dumps({"path": path, "watch": "poll"} if path.endswith("/events")
                                else {"path": path, "message": {}}) for path in paths)


def body_of(route, path):
    if route == "POST /actors/v1":
        return batch()
    if path.endswith("/end-user-tokens"):
        return json.dumps({"subject": "ann", "permissions": [
            {"type": "box", "keys": ["acme"], "actions": ["rw"]}]})
    return "" if route.startswith("GET") or path.startswith("/nacos") else "{}"


def nacos_parameters(node):
    """Whatever a Nacos route requires. The instance is the node's own HTTP port."""
    return {"namespaceId": "acme", "tenant": "acme", "group": "g", "groupName": "g",
            "dataId": "acme", "serviceName": "acme", "content": "changed", "ip": node.http_host,
            "port": node.http_port, "ephemeral": "false", "pageNo": 1, "pageSize": 100,
            "Listening-Configs": "acme\2g\2old\2acme\1"}


class Tables:
    def __init__(self, text):
        self.rows = collections.defaultdict(list)
        for line in text.splitlines():
            table, _, row = line.partition(" ")
            self.rows[table].append(row)
        self.rows["http"].remove("unknown")

    def http(self, node, config_id):
        """Every route, with every kind of name in its braces, under every prefix."""
        query = urllib.parse.urlencode(nacos_parameters(node) | {"ids": config_id})
        for route in self.rows["http"]:
            method, pattern = route.split()
            if pattern == "/actors/v1/{...}":
                names = [name for name in actor_paths() if is_served(method, name)]
            else:
                names = ("acme", "tenant", "1", *GROUPS) if "{" in pattern else ("",)
            for name in names:
                path = pattern.replace("{...}", name).replace("{}", name)
                if path.startswith("/nacos"):
                    path += "?" + query
                    targets = path, CONTEXT_PATH + path.removeprefix("/nacos")
                else:
                    targets = path, "/nacos" + path, CONTEXT_PATH + path
                # To save time, the other prefixes get only the names that reach a tenant or an app.
                if name and not name.startswith(("tenant:", "desk")):
                    targets = targets[:1]
                shown = f"{method} /actors/v1/{{}}/openapi.json" if "openapi" in name else route
                for target in targets:
                    yield HttpRequest(shown, method, target, body_of(route, path))

    def grpc(self, node):
        """Every type, with the members that any of them reads."""
        instance = {"ip": node.http_host, "port": node.http_port}
        names = {"namespace": "acme", **nacos_parameters(node)}
        body = {**names, "instance": instance, "instances": [instance], "subscribe": True,
                "listen": True, "configListenContexts": [{**names, "md5": ""}],
                "groupKeyPattern": "acme>>*>>*", "initializing": True}
        for kind in self.rows["grpc"]:
            action = "batchRegisterInstance" if kind.startswith("Batch") else "registerInstance"
            yield kind, {**body, "type": action}

    def native(self):
        """Every kind of request to every sort of group, with every request that it understands."""
        def decoded(table):
            return [base64.b64decode(row) for row in self.rows[table]]

        shard = decoded("shard")
        for key in KEYS:
            for name in HANDLERS:
                called = pack("box", key, name) + pack(b"\x80", "")
                shard += [b"\1\1" + bytes(16) + called + pack("", b"", 0, 0),
                          b"\1\x40" + called]
            shard += [b"\1\x40" + pack("errand", key, "status", b"\x80", ""),
                      b"\1\x41" + pack("box", key, [[0, 0, 0]], [], 100, 0),
                      b"\1\x44" + pack("box", "", 100, key, [], True),
                      b"\1\x44" + pack("errand", "", 100, key, [], True)]
        keys = [pack([1, 1, 1, b"acme", b"changed", 0, 0]), pack([1, 2, 3, b"acme"])]
        data = {**dict.fromkeys((*GROUPS, "tenant:acme>1", "vault:shards", "", "#health"),
                                [b"", b"2"]),
                **dict.fromkeys(APPS, shard), "kv": keys + shard,
                "cluster:groups": decoded("catalog")}
        # A write could destroy the markers, and a snapshot makes the node close the connection.
        order = {QUERY: -1, SNAPSHOT: 1}
        for kind in sorted(map(int, self.rows["kind"]), key=lambda kind: order.get(kind, 0)):
            for group, requests in data.items():
                opens_session = kind == PROPOSE_SESSION and group != "cluster:groups"
                for request in [b"\1" + bytes(40)] if opens_session else requests:
                    yield kind, group, request
