"""Naming: instances, services, health, the catalog, clients and Prometheus targets."""

import contextlib
import socket

from session import case

V1, V2, V3 = "/v1/ns", "/v2/ns", "/v3/admin/ns"
CLIENT = "/v3/client/ns"
PAGE = {"pageNo": 1, "pageSize": 10}
ADDRESS = dict.fromkeys(("body.data.clientIp", "body.data.clientPort"), "extra-fields")
# Keeps an ephemeral instance without heartbeats for the length of a case.
LASTING = {"preserved.heart.beat.timeout": "150000", "preserved.ip.delete.timeout": "160000"}


def for_each_api(play):
    """Makes a case per API version of a function that takes the session and the path prefix."""
    for number, api in enumerate((V1, V2, V3), 1):
        def one(s, api=api):
            play(s, api)
        one.__name__ = f"{play.__name__}_v{number}"
        case(max(number, 2))(one)


def service(s, name="orders", **more):
    return {"namespaceId": s.namespace, "groupName": "G", "serviceName": name, **more}


def own_ip(s):
    """Nacos keeps one client per address across namespaces, so each case has its own address."""
    return "127." + ".".join(str(int(s.namespace[i:i + 2], 16)) for i in (1, 3, 5))


def instance(s, port=7001, name="orders", **more):
    return service(s, name, **{"ip": own_ip(s), "port": port, "ephemeral": False, **more})


def register(s, *arguments, **more):
    api = V3 if s.version == 3 else V1
    s.send(f"POST {api}/instance", instance(s, *arguments, **more))
    s.callback(s.send, f"DELETE {api}/instance", instance(s, *arguments, **more))


def hosts(s, name="orders", cluster="DEFAULT", **how):
    """Every instance of a cluster, with all fields."""
    path = f"{V3}/instance/list" if s.version == 3 else f"{V1}/catalog/instances"
    s.http(f"GET {path}", service(s, name, clusterName=cluster, **PAGE), **how)


def register_several(s):
    register(s, 7001, metadata={"zone": "a", "app.base-path": "/m"}, weight=2)
    register(s, 7002, healthy=False)
    register(s, 7003, enabled=False)
    register(s, 7004, clusterName="east")
    register(s, 7005, "stock", groupName="H", ephemeral=True, metadata=LASTING)


@for_each_api
def registration(s, api):
    path = f"{api}/instance"
    s.http(f"GET {path}", instance(s))
    every = {"clusterName": "east", "weight": 2.5, "healthy": False, "enabled": False,
             "metadata": {"zone": "中 a"}}
    for one in (instance(s), instance(s, 7002, **every), instance(s, 7003, metadata="a=1,b=2"),
                instance(s, 7004, "brief", ephemeral=None, metadata=LASTING)):
        s.http(f"POST {path}", one)
        s.http(f"GET {path}", one)
    s.http(f"GET {path}", instance(s, 7009))
    s.http(f"POST {path}", instance(s, 7005, ephemeral=True))
    s.http(f"POST {path}", instance(s, 7005, "brief"))
    hosts(s)
    hosts(s, cluster="east")
    for one in (instance(s), instance(s), instance(s, 7002, clusterName="east"),
                instance(s, 7004, "brief", ephemeral=None), instance(s, 7001, "unknown")):
        s.http(f"DELETE {path}", one)
    hosts(s)
    s.http(f"DELETE {path}", instance(s, 7003, ephemeral=None))
    hosts(s, intended="deregistration")


@for_each_api
def aliases(s, api):
    s.http(f"POST {api}/instance", instance(s, cluster="east", enable=False))
    s.http(f"POST {api}/instance", instance(s, 7002, "G@@orders", groupName=None, cluster="east"))
    hosts(s, cluster="east", intended=None if api == V1 else "more-parameters")
    s.http(f"GET {api}/instance", instance(s, 7002, cluster="east"), intended="more-parameters")


@for_each_api
def invalid_parameters(s, api):
    for name, value in (("serviceName", None), ("serviceName", "a b"), ("serviceName", "G@@"),
                        ("groupName", "a b"), ("namespaceId", "a b"), ("ip", None), ("ip", "a b"),
                        ("port", None), ("port", "x"), ("port", 65536), ("weight", -1),
                        ("weight", 10001), ("weight", "x"), ("clusterName", "a,b"),
                        ("metadata", "{"), ("enabled", "maybe")):
        s.http(f"POST {api}/instance", {**instance(s), name: value},
               intended="invalid-values" if value in ("G@@", "maybe") else None)
    s.http(f"POST {api}/instance", instance(s, metadata={"a": "v" * 1100}), intended="wider-limits")


@for_each_api
def lists(s, api):
    register_several(s)
    clusters = "clusters" if api == V1 else "clusterName"
    for path in (V3, CLIENT) if api == V3 else (api,):
        default = {clusters: "DEFAULT"} if api == V3 else {}
        for more, intended in (
                ({}, "all-clusters" if api == V3 else None), (default, None),
                ({"healthyOnly": True, **default}, "more-parameters" if path == CLIENT else None),
                ({clusters: "east"}, None),
                ({clusters: "east,DEFAULT"}, "unknown-cluster" if path == V3 else None),
                ({clusters: "west"}, "unknown-cluster" if path == V3 else None),
                ({"serviceName": "unknown"}, None), ({"serviceName": None}, None),
                ({"serviceName": "stock", "groupName": "H"}, None)):
            s.http(f"GET {path}/instance/list", {**service(s), **more}, intended=intended)


@for_each_api
def overlays(s, api):
    path = f"{api}/instance"
    patch = f"PUT {path}/partial" if api == V3 else f"PATCH {path}"
    register(s, metadata={"a": "1"})
    register(s, 7002)
    s.settle()
    s.http(f"PUT {path}", instance(s, weight=3, enabled=False, metadata={"b": "2"}))
    hosts(s)
    s.http(f"PUT {path}", instance(s, name="unknown"))
    # Nacos 2.5 reads the group of a v2 PATCH only from the service name.
    named = instance(s, name="G@@orders", groupName=None) if api == V2 else instance(s)
    s.http(patch, {**named, "weight": 4, "enabled": True, "metadata": {"c": "3"}})
    hosts(s)
    s.http(patch, {**named, "weight": 5, "healthy": False})
    hosts(s)
    s.http(patch, {**named, "port": 7009, "weight": 4, "enabled": True, "metadata": "{}"})


@for_each_api
def metadata_batches(s, api):
    path = f"{api}/instance/metadata/batch"
    register(s, metadata={"a": "1"})
    register(s, 7002)
    s.settle()
    first = [{"ip": own_ip(s), "port": 7001, "ephemeral": False, "clusterName": "DEFAULT"}]
    for method, more in (("PUT", {"metadata": {"b": "2", "c": "3"}, "instances": first}),
                         ("PUT", {"metadata": {"d": "4"}, "consistencyType": "persist"}),
                         ("DELETE", {"metadata": {"b": ""}, "instances": first}),
                         ("PUT", {}), ("DELETE", {})):
        s.http(f"{method} {path}", service(s, **more))
        hosts(s)
    s.http(f"PUT {path}", service(s, metadata={"e": "5"}, consistencyType="ephemeral"),
           intended="more-parameters")


@case(2)
def heartbeats(s):
    for api in (V1, V2):
        name = "G@@" + api[1:3]
        key = service(s, name, groupName=None, ip=own_ip(s), port=7001, clusterName="east")
        s.http(f"PUT {api}/instance/beat", key)
        s.http(f"PUT {api}/instance/beat", {**key, "beat": {
            "ip": own_ip(s), "port": 7001, "cluster": "east", "serviceName": name, "weight": 2,
            "metadata": {"preserved.heart.beat.interval": "3000"}, "scheduled": True}})
        hosts(s, name, "east")
        s.http(f"PUT {api}/instance/beat", key)
        s.http(f"PUT {api}/instance/beat", {**key, "serviceName": None})


@case(3)
def client_api(s):
    one = instance(s, ephemeral=None, weight=2, clusterName="east", metadata=LASTING)
    s.http(f"POST {CLIENT}/instance", {**one, "heartBeat": True})
    s.http(f"POST {CLIENT}/instance", one)
    s.http(f"POST {CLIENT}/instance", {**one, "heartBeat": True})
    s.http(f"GET {CLIENT}/instance/list", one)
    s.http(f"DELETE {CLIENT}/instance", one)
    s.http(f"GET {CLIENT}/instance/list", one)


@for_each_api
def services(s, api):
    path = f"{api}/service"
    settings = {"protectThreshold": 0.5, "metadata": {"a": "1"}, "selector": {"type": "none"}}
    for method in ("GET", "PUT", "DELETE"):
        s.http(f"{method} {path}", service(s, protectThreshold=0))
    s.http(f"POST {path}", service(s, **settings))
    s.http(f"GET {path}", service(s))
    s.http(f"POST {path}", service(s))
    register(s, clusterName="east")
    s.http(f"PUT {path}", service(s, protectThreshold=0.25, metadata="b=2", selector={
        "type": "label", "expression": "CONSUMER.label.zone = PROVIDER.label.zone"}))
    s.http(f"GET {path}", service(s), intended={"*.selector.labels": "selectors"})
    s.http(f"DELETE {path}", service(s))
    s.http(f"POST {path}", service(s, "brief", ephemeral=True), intended="ephemeral-service")
    for more in ({"selector": {"type": "odd"}}, {"protectThreshold": "x"}, {"serviceName": None}):
        s.http(f"POST {path}", service(s, "other", **more))
    s.http(f"POST {path}", service(s, "empty"))
    s.settle()
    s.http(f"DELETE {path}", service(s, "empty"))
    if api != V2:
        s.http(f"GET {path}/selector/types")


@for_each_api
def protection(s, api):
    register(s)
    register(s, 7002, healthy=False)
    s.http(f"PUT {api}/service", service(s, protectThreshold=0.75))
    for only in (True, False):
        s.http(f"GET {CLIENT if api == V3 else api}/instance/list", service(s, healthyOnly=only),
               intended="more-parameters" if only and api == V3 else None)


@case(2)
def service_names(s):
    register_several(s)
    where = {"namespaceId": s.namespace}
    for api in (V1, V2):
        for more in ({**PAGE, "groupName": "G"}, PAGE, {"groupName": "H"},
                     {**PAGE, "groupName": "G", "pageNo": 2}, {**PAGE, "groupName": "*"},
                     {**PAGE, "groupName": "G", "selector": {"type": "none"}}):
            s.http(f"GET {api}/service/list", {**where, **more})
    for expression in (None, "ord", "H@@"):
        s.http(f"GET {V1}/service/names", {**where, "expr": expression},
               intended={"body.services": "extra-fields"})
    s.http(f"GET {V1}/service/names", {**where, "expr": "o.d"}, intended="regular-expressions")
    s.http(f"GET {V1}/service/names", {"expr": "orders"},
           keep=lambda body: body["META-INF/services"][s.namespace])
    s.http(f"GET {V1}/instance/statuses", {"key": f"{s.namespace}##G@@orders"})
    s.http(f"GET {V2}/instance/statuses/{s.namespace}%23%23G@@orders")


@case(2, 3)
def catalog(s):
    register_several(s)
    path = f"{V3}/service/list" if s.version == 3 else f"{V1}/catalog/services"
    api = V3 if s.version == 3 else V1
    s.send(f"POST {api}/service", service(s, "empty", metadata={"a": "1"}, protectThreshold=0.5))
    settings = dict.fromkeys(("*.clusterMap.*.clusterName", "*.healthChecker", "*.selector",
                              "*.pageItems.namespaceId", "*.pageItems.ephemeral"), "extra-fields")
    settings["*.protectThreshold"] = "listed-threshold"
    for more, intended in (
            ({}, None), ({"serviceNameParam": "ord"}, None), ({"groupNameParam": "H"}, None),
            ({"serviceNameParam": "o.d"}, "regular-expressions"), ({"hasIpCount": True}, None),
            ({"ignoreEmptyService": True}, None), ({"pageNo": None}, None),
            ({"instance": f"{own_ip(s)}:7005"}, "more-parameters"),
            ({"pageNo": 9}, "page-beyond-end" if s.version == 2 else None),
            ({"withInstances": True}, settings),
            ({"withInstances": True, "serviceNameParam": "stock"}, settings)):
        s.http(f"GET {path}", {"namespaceId": s.namespace, **PAGE, **more}, intended=intended)
    if s.version == 3:
        return
    for name in ("orders", "empty", "unknown"):
        s.http(f"GET {V1}/catalog/service", service(s, name))
    for api in (V1, V2):
        query = {**service(s, "G@@orders", clusterName="DEFAULT" if api == V1 else None), **PAGE}
        for more, intended in (
                ({}, None), ({"healthyOnly": True}, "more-parameters"),
                ({"enabledOnly": True}, "more-parameters"), ({"pageNo": 9}, None),
                ({"clusterName": "west"}, "unknown-cluster" if api == V1 else "more-parameters"),
                ({"serviceName": "unknown"}, None),
                ({"pageNo": None}, "wider-limits" if api == V2 else None)):
            s.http(f"GET {api}/catalog/instances", {**query, **more}, intended=intended)


@for_each_api
def health(s, api):
    other = V1 if api == V2 else api
    register(s)
    s.settle()
    s.http(f"PUT {api}/health/instance", instance(s, healthy=False),
           intended={"body.code": "specific-codes"})
    cluster = service(s, clusterName="DEFAULT", checkPort=7001, useInstancePort4Check=False,
                      metadata={"a": "1"})
    for checker in ({"type": "HTTP", "path": "/up", "headers": "A:1", "expectedResponseCode": 204},
                    {"type": "MYSQL", "user": "u", "pwd": "p", "cmd": "select 1"},
                    {"type": "TCP"}, {"type": "NONE"}):
        s.http(f"PUT {other}/cluster", {**cluster, "healthChecker": checker})
        s.http(f"GET {api}/service", service(s))
    s.http(f"PUT {other}/cluster", cluster)
    s.http(f"PUT {other}/cluster", {**cluster, "healthChecker": checker, "serviceName": "unknown"},
           intended={"body.code": "specific-codes"})
    s.http(f"PUT {api}/health/instance", instance(s, healthy=False), intended="manual-health")
    hosts(s, intended={"*.healthy": "manual-health"})
    s.http(f"PUT {api}/health/instance", instance(s, valid=True), intended="manual-health")
    s.http(f"PUT {api}/health/instance", instance(s), intended={"body.code": "specific-codes"})
    if api != V3:
        s.http(f"PUT {api}/health", instance(s, healthy=True), intended="manual-health")
        s.http(f"GET {V1}/catalog/service", service(s))
    s.http(f"GET {other}/health/checkers", intended={"*.type": "extra-fields"})


@case(2, 3)
def clients(s):
    api = V3 if s.version == 3 else V2
    register(s, clusterName="east")
    register(s, 7002, "brief", ephemeral=True, metadata=LASTING)
    # Both servers get the same port; pushes to it are never read.
    udp = s.enter_context(contextlib.closing(socket.socket(type=socket.SOCK_DGRAM)))
    udp.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    udp.bind((own_ip(s), 7009))
    agent = {"User-Agent": "Nacos-Java-Client:v1.4.7"}
    s.send(f"GET {V1}/instance/list", service(s, clientIP=own_ip(s), udpPort=7009, app="shop",
                                              clusters="east"), agent)
    s.settle()
    s.http(f"GET {api}/client/list",
           keep=lambda body: [each for each in body["data"] if each.startswith(own_ip(s) + ":")])
    for client in ("7001#false", "7002#true", "7009#true", "1#true"):
        for path in ("", "/publish/list", "/subscribe/list"):
            s.http(f"GET {api}/client{path}", {"clientId": f"{own_ip(s)}:{client}"},
                   intended=ADDRESS if api == V3 else None)
    for role in ("publisher", "subscriber"):
        for more in ({}, {"ephemeral": False}, {"ip": own_ip(s), "port": 7001}, {"port": 7009},
                     {"serviceName": "brief"}, {"serviceName": None}):
            s.http(f"GET {api}/client/service/{role}/list", {**service(s), **more}, intended=(
                "publisher-filters" if (api, role) == (V2, "publisher") and "ip" not in more
                else None))
    for more in ({}, {"aggregation": False, **PAGE}, {"pageNo": 2}, {"serviceName": "unknown"}):
        s.http(f"GET {V1 if api == V2 else V3}/service/subscribers", {**service(s), **more})
    if api == V2:
        s.http(f"GET {V2}/instance/list", service(s, ip=own_ip(s), port=7009, app="shop"),
               {"Client-Version": agent["User-Agent"]})


@case(2)
def prometheus(s):
    register_several(s)
    for path in (s.namespace, f"{s.namespace}/service/orders", f"{s.namespace}x"):
        s.http(f"GET /prometheus/namespaceId/{path}")
    s.http("GET /prometheus", keep=lambda groups: [
        each for each in groups if each["targets"][0].startswith(own_ip(s) + ":")])
