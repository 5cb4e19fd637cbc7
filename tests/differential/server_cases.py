"""Namespaces, the cluster, switches and operations."""

from session import case, pick

NAMESPACE = {2: "/v2/console/namespace", 3: "/v3/admin/core/namespace"}
CORE = {2: "/v2/core", 3: "/v3/admin/core"}
# The values that describe one server, or count what other cases left there.
OWN = ("*.address", "*.port", "*Count", "*.responsibleServer", "*.raftPort", "*.version")
DEFAULT = {"*.namespaceDesc": "default-namespace"}
MEMBER = dict.fromkeys(("*.extendInfo", "*.grpcReportEnabled"), "member-records")
LOAD = dict.fromkeys(("*.cpu", "*.load", "*.mem"), "machine-load")
TEXT = {"body.data": "success-text"}
LOG = {"logName": "core", "logLevel": "info"}


def own_namespace(s):
    return lambda body: [each for each in body["data"] if each["namespace"] == s.namespace
                         or each["type"] == 0 and each.update(configCount=0) is None]


@case(2)
def namespaces_v1(s):
    path = "/v1/console/namespaces"
    new = {"customNamespaceId": s.namespace, "namespaceName": "名 n", "namespaceDesc": "d"}
    change = {"namespace": s.namespace, "namespaceShowName": "m", "namespaceDesc": "e"}
    check = {"checkNamespaceIdExist": True, "customNamespaceId": s.namespace}
    show = {"show": "all", "namespaceId": s.namespace}
    s.http(f"GET {path}", check)
    s.http(f"GET {path}", show)
    s.http(f"PUT {path}", change, intended="invalid-values")
    for more in ({}, {}, {"namespaceName": None}):
        s.http(f"POST {path}", {**new, **more})
    for more in ({"customNamespaceId": "a b"}, {"namespaceName": "a@b"}):
        s.http(f"POST {path}", {**new, **more}, intended="malformed-namespace")
    s.send("POST /v1/cs/configs", {"dataId": "a", "group": "G", "tenant": s.namespace,
                                   "content": "1"})
    s.http(f"GET {path}", check)
    s.http(f"GET {path}", keep=own_namespace(s), intended=DEFAULT)
    s.http(f"PUT {path}", change)
    s.http(f"GET {path}", show)
    s.http(f"DELETE {path}", {"namespaceId": s.namespace})
    s.http(f"DELETE {path}", {"namespaceId": s.namespace})
    s.http(f"GET {path}", check)


@case(2, 3)
def namespaces(s):
    path = NAMESPACE[s.version]
    key = {"namespaceId": s.namespace}
    new = {**key, "namespaceName": "名 n", "namespaceDesc": "d"}
    s.http(f"GET {path}", key)
    s.http(f"PUT {path}", new, intended="invalid-values")
    for more in ({}, {}, {"namespaceId": "a b"}, {"namespaceName": "a@b"}, {"namespaceName": None}):
        s.http(f"POST {path}", {**new, **more}, intended={"body.code": "specific-codes"})
    s.http(f"GET {path}/list", keep=own_namespace(s), intended=DEFAULT if s.version == 2 else None)
    s.http(f"PUT {path}", {**new, "namespaceName": "m", "namespaceDesc": "e"})
    s.http(f"GET {path}", key)
    s.http(f"GET {path}", {"namespaceId": "public"}, volatile=OWN,
           intended="default-namespace" if s.version == 2 else None)
    if s.version == 3:
        for name in (s.namespace, s.namespace + "x", "public"):
            s.http(f"GET {path}/check", {"namespaceId": name},
                   intended="default-namespace" if name == "public" else None)
    s.http(f"DELETE {path}", key)
    s.http(f"DELETE {path}", key)


@case(2, 3)
def members(s):
    path = f"{CORE[s.version]}/cluster"
    s.http(f"GET {path}/node/self", volatile=OWN, intended=MEMBER)
    for more in ({}, {"address": "127."}, {"address": "none"}, {"state": "up"}, {"state": "DOWN"},
                 {"state": "odd"}):
        s.http(f"GET {path}/node/list", more, volatile=OWN, intended=MEMBER)
    s.http(f"PUT {path}/node/list", body=[], intended={"body.code": "specific-codes"})
    s.http(f"PUT {path}/lookup", intended="membership")
    if s.version == 3:
        return
    s.http(f"GET {path}/node/self/health")
    s.http(f"DELETE {path}/nodes", {"addresses": "127.0.0.1:1"}, intended="membership")
    path = "/v1/core/cluster"
    s.http(f"GET {path}/self", volatile=OWN, intended=MEMBER)
    for keyword in (None, "127.", "none"):
        s.http(f"GET {path}/nodes", {"keyword": keyword}, volatile=OWN, intended=MEMBER)
    s.http(f"GET {path}/simple/nodes", volatile=("body.data",))
    s.http(f"GET {path}/health")
    s.http(f"POST {path}/report", body={})
    s.http(f"POST {path}/switch/lookup", {"type": "odd"}, intended="membership")
    s.http(f"POST {path}/server/leave", {"notifyOtherMembers": False}, body=[])
    s.http("GET /serverlist", intended="extra-routes")


@case(2, 3)
def operations(s):
    core = CORE[s.version]
    for path in (core,) if s.version == 3 else (core, "/v1/core"):
        for command, value in (("doSnapshot", None), ("odd", "-")):
            s.http(f"POST {path}/ops/raft", intended="raft-operations",
                   body={"groupId": "naming_service_metadata", "command": command, "value": value})
    s.http(f"GET {core}/ops/ids", keep=lambda body: {**body, "data": type(body["data"]).__name__})
    s.http(f"PUT {core}/ops/log", body=LOG)
    config = "/v3/admin/cs" if s.version == 3 else "/v1/cs"
    s.http(f"PUT {config}/ops/log", {**LOG, "logName": "config-server"}, intended=TEXT)
    s.http(f"POST {config}/ops/localCache", intended=TEXT)
    if s.version == 3:
        return
    s.http("GET /v1/core/ops/idInfo", keep=lambda body: type(body["data"]).__name__)
    s.http("PUT /v1/core/ops/log", LOG)
    s.http("GET /v1/cs/health")
    s.http("GET /v1/cs/ops/derby", {"sql": "select 1"})
    s.http("POST /v1/cs/ops/data/removal", intended="no-database")
    s.http("GET /v1/cs/capacity", {"tenant": s.namespace}, intended="no-quotas")
    s.http("POST /v1/cs/capacity", {"tenant": s.namespace, "quota": 9}, intended="no-quotas")
    for scope in ("cluster", "current"):
        s.http(f"GET /v1/cs/metrics/{scope}",
               {"ip": "127.0.0.9", "dataId": "a", "group": "G", "tenant": s.namespace})


@case(2, 3)
def balancing(s):
    path = f"{CORE[s.version]}/loader"
    s.http(f"GET {path}/current", keep=lambda body: type(pick(body, "data") or {}).__name__)
    s.http(f"GET {path}/cluster", intended=LOAD,
           volatile=(*OWN, "*.total", "*.min", "*.max", "*.avg", "*.threshold"))
    for method in ("POST",) if s.version == 3 else ("GET", "POST"):
        for route, more in (("Current", {"count": 100000}), ("Client", {"connectionId": "none"})):
            s.http(f"{method} {path}/reload{route}", {**more, "redirectAddress": ""},
                   intended="redirects")
        s.http(f"{method} {path}/smartReloadCluster", {"loaderFactor": 1, "force": False},
               intended="extra-routes" if (method, s.version) == ("POST", 2) else None)


def server_state(s, route):
    s.http(route, intended="server-state")
    s.http(route, keep=lambda body: {name: body.get("data", body)[name] for name in (
        "auth_enabled", "startup_mode", "function_mode", "auth_system_type")})


@case(2, 3)
def state(s):
    if s.version == 3:
        server_state(s, "GET /v3/admin/core/state")
        paths = ["/v3/admin/core/state"]
        s.http("GET /v3/admin/core/ops/readiness", intended="extra-routes")
    else:
        paths = ["/v1/console/health", "/v2/console/health"]
        server_state(s, "GET /v1/console/server/state")
        s.http("GET /v1/console/server/announcement", {"language": "en-US"}, intended="console")
        s.http("GET /v1/console/server/guide", intended="console")
        s.http("GET /actuator/health")
        s.http("GET /actuator/prometheus",
               keep=lambda text: 'nacos_monitor{module="naming",name="ipCount"' in text)
        s.http("GET /index.html", intended="console")
    for path in paths:
        s.http(f"GET {path}/liveness")
        s.http(f"GET {path}/readiness")


@case(2, 3)
def naming_operator(s):
    for path in ["/v3/admin/ns/ops"] if s.version == 3 else ["/v1/ns/operator", "/v2/ns/operator"]:
        s.http(f"GET {path}/metrics")
        s.http(f"GET {path}/metrics", {"onlyStatus": False}, volatile=OWN, intended=LOAD)
        extra = "extra-routes" if path.startswith("/v2") else None
        s.http(f"PUT {path}/log", {**LOG, "logName": "naming-main"}, intended=extra)
        if s.version == 2:
            s.http(f"GET {path}/distro/client", {"ip": "127.0.0.1", "port": 1}, volatile=OWN,
                   intended=extra)
            s.http(f"GET {path}/push/state", {"detail": True, "reset": False},
                   intended=extra or "push-state")
            s.http(f"GET {path}/servers", intended="extra-routes")
    if s.version == 3:
        s.http("GET /v3/admin/ns/client/distro", {"ip": "127.0.0.1", "port": 1}, volatile=OWN)
        return
    s.http("GET /v1/ns/health/server", intended={"body.msg": "success-text"})
    s.http("GET /v1/ns/raft/state", intended="extra-routes")
    s.http("GET /v1/ns/raft/leader", intended="extra-routes")


@case(2, 3, alone=True)
def switches(s):
    for path in ["/v3/admin/ns/ops"] if s.version == 3 else ["/v1/ns/operator", "/v2/ns/operator"]:
        for entry, value, debug in (("pushCacheMillis", 20000, False), ("odd", 1, False),
                                    ("pushCacheMillis", 1, False), (None, 1, False),
                                    ("lightBeatEnabled", False, True)):
            s.http(f"PUT {path}/switches", {"entry": entry, "value": value, "debug": debug},
                   intended="invalid-values" if entry == "odd" else None)
        s.http(f"GET {path}/switches")
        s.http(f"PUT {path}/switches", {"entry": "lightBeatEnabled", "value": True})
        s.http(f"PUT {path}/switches", {"entry": "pushCacheMillis", "value": 10000})
