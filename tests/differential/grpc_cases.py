"""gRPC: connections, naming, configurations, fuzzy watches and locks, with their pushes."""

import contextlib
import hashlib
import select

from link import Link
from session import case

DECLARED = "127.0.0.9"
# Nacos pushes a changed service after 500 ms.
QUIET_S = 2
GENERATED = ("*.requestId", "*.connectionId")
# Fields that Troupe always sends.
ADDED = {"*.isBeta": "grpc-spellings", "*.allIPs": "grpc-spellings", "*.allIps": "grpc-spellings",
         "*.valid": "grpc-spellings", "*.instanceIdGenerator": "grpc-spellings"}
REJECTED = {"*": "grpc-invalid"}


def without_empty(value):
    """Clients treat an empty text, or an empty batch of names, like an absent one."""
    if isinstance(value, dict):
        return {name: each if name == "metadata" else without_empty(each)
                for name, each in value.items()
                if each != "" and (name, each) != ("contexts", [])}
    return [without_empty(each) for each in value] if isinstance(value, list) else value


class Connection:
    """A client's connection, which records responses and pushes in the session."""

    def __init__(self, s, module, ip=DECLARED, labels=None, **setup):
        self.s = s
        self.link = Link(s.host, s.grpc_port)
        s.callback(self.link.close)
        self.id = self.link.ask("ServerCheckRequest", {})[1]["connectionId"]
        labels = {"source": "sdk", "module": module, "AppName": "shop", **(labels or {})}
        self.link.set_up({"clientVersion": "Nacos-Java-Client:v2.5.1", "tenant": s.namespace,
                          "labels": labels, "abilityTable": {}, **setup}, ip)
        self.acknowledgement = self.link.next(self.link.stream)

    def ask(self, label, kind, body, headers=None, intended=None):
        """Of a rejection, only the code is compared: clients raise it as an error."""
        answer_kind, answer = self.link.ask(kind, body, headers)
        answer.pop("message", None)
        shown = {"type": answer_kind, "body": without_empty(answer)}
        if answer["resultCode"] != 200:
            shown = {"body": {"success": False, "errorCode": answer["errorCode"]}}
        self.s.record(f"{kind} {label}", shown, {**(intended or {}), **ADDED}, GENERATED)
        return answer

    def pushes(self):
        """Acknowledges pushes until none has arrived for QUIET_S, and returns them."""
        link, found = self.link, []
        while True:
            if link.has_message(link.stream):
                kind, body = link.hear()
                if kind != "ClientDetectionRequest":
                    found.append({"type": kind, "body": without_empty(body)})
            elif link.has_frame() or select.select([link.socket], [], [], QUIET_S)[0]:
                link.receive()
            else:
                return found

    def pushed(self, label, last=True, intended=None):
        """Both servers may repeat or merge pushes, so by default only the last one counts."""
        found = self.pushes()
        self.s.record(f"push {label}", {"pushes": found[-1:] if last else found},
                      {**(intended or {}), **ADDED}, GENERATED)


def instance(port=80, **more):
    return {"ip": "127.0.0.1", "port": port, "clusterName": "DEFAULT", **more}


def service(s, name="orders", **more):
    return {"namespace": s.namespace, "groupName": "G", "serviceName": name, **more}


def register(c, label, sent, name="orders", kind="InstanceRequest", **how):
    c.ask(label, kind, service(c.s, name, type="registerInstance", instance=sent), **how)


def register_all(c, label, instances, name="orders", **how):
    c.ask(label, "BatchInstanceRequest",
          service(c.s, name, type="batchRegisterInstance", instances=instances), **how)


def query(c, label, name="orders", intended=None, **more):
    c.ask(label, "ServiceQueryRequest", service(c.s, name, **more), intended=intended)


def key(s, data_id="a", **more):
    return {"tenant": s.namespace, "group": "G", "dataId": data_id, **more}


def publish(c, label, content, data_id="a", more=None, intended=None, **fields):
    c.ask(label, "ConfigPublishRequest",
          key(c.s, data_id, content=content, additionMap=more or {}, **fields), intended=intended)


def read(c, label, data_id="a", intended=None, **more):
    c.ask(label, "ConfigQueryRequest", key(c.s, data_id, **more), intended=intended)


def listen(c, label, md5s, headers=None, intended=None, **more):
    contexts = [key(c.s, name, md5=md5) for name, md5 in md5s.items()]
    c.ask(label, "ConfigBatchListenRequest",
          {"listen": True, "configListenContexts": contexts, **more}, headers, intended)


def md5_of(text):
    return hashlib.md5(text.encode()).hexdigest()


def effect(s, label, routes, parameters, keep, **how):
    """Records a part of an HTTP response; `routes` has one route per major version."""
    s.settle()
    body = s.send(routes[s.version - 2], parameters).json()
    with contextlib.suppress(LookupError, TypeError):  # the whole body shows what is wrong
        body = keep(body["data"] if "data" in body else body)
    s.record(f"effect: {label}", {"body": without_empty(body)}, **how)


def only(*names):
    return lambda found: {name: found.get(name) for name in names}


# ---- connections ----

@case(2, 3)
def connection(s):
    link = Link(s.host, s.grpc_port)
    s.callback(link.close)
    for kind, body in (("ServerCheckRequest", {}), ("HealthCheckRequest", {}),
                       ("ConfigQueryRequest", key(s))):
        answer_kind, answer = link.ask(kind, body)
        s.record(f"{kind} without a stream",
                 {"type": answer_kind, **only("resultCode", "errorCode",
                                              "supportAbilityNegotiation")(answer)},
                 {"errorCode": "grpc-health-check"} if kind == "HealthCheckRequest" else None)
    c = Connection(s, "naming")
    s.record("SetupAckRequest", dict(zip(("type", "body"), c.acknowledgement)),
             {"body.abilityTable": "grpc-abilities", "body.requestId": "grpc-spellings"}, GENERATED)
    c.ask("", "HealthCheckRequest", {})
    c.ask("for clusters only", "ServerLoaderInfoRequest", {},
          intended={"body.errorCode": "grpc-error-codes"})
    effect(s, "client", ("GET /v2/ns/client", "GET /v3/admin/ns/client"), {"clientId": c.id},
           only("clientIp", "appName", "version", "connectType", "clientType", "ephemeral"))


# ---- naming ----

@case(2, 3)
def instance_fields(s):
    c = Connection(s, "naming")
    variants = {
        "plain": instance(),
        "all": instance(instanceId="own id", weight=2.5, healthy=False, clusterName="east",
                        metadata={"a": "1", "empty": "", "text": "é\n\"", "number": 7}),
        "disabled": instance(enabled=False),
        "no-weight": instance(weight=0),
        "texts": instance(port="81", weight="2", healthy="false"),
        "host-name": instance(ip="localhost"),
        "ipv6": instance(ip="[::1]"),
        "times": instance(metadata={"preserved.heart.beat.interval": "1000",
                                    "preserved.heart.beat.timeout": "4000",
                                    "preserved.ip.delete.timeout": "9000"}),
    }
    for kind, prefix in (("InstanceRequest", "e-"), ("PersistentInstanceRequest", "p-")):
        for name, sent in variants.items():
            register(c, name, {**sent, "ephemeral": prefix == "e-"}, prefix + name, kind)
        s.settle()
        for name in variants:
            query(c, prefix + name, prefix + name)
        for name, sent in variants.items():
            c.ask(f"deregister {name}", kind,
                  service(s, prefix + name, type="deregisterInstance", instance=sent))
        s.settle()
        query(c, "after deregistering", prefix + "all")


@case(2, 3)
def instance_defaults(s):
    c = Connection(s, "naming")
    register(c, "no cluster", instance(clusterName=""), "a")
    register(c, "another service name inside", instance(serviceName="other"), "b")
    register(c, "ephemeral=false inside", instance(ephemeral=False), "c")
    register(c, "null value", instance(metadata={"a": None}), "d")
    s.settle()
    for name in "abcd":
        query(c, name, name, intended={"*.instanceId": "grpc-instance-id"})


@case(2, 3)
def invalid_instances(s):
    c = Connection(s, "naming")
    for label, sent in {
            "port": instance(port=70000), "cluster": instance(clusterName="a b"),
            "ip": instance(ip="a b"),
            "times": instance(metadata={"preserved.heart.beat.timeout": "1"})}.items():
        register(c, f"invalid {label}", sent)
    for label, sent in {"no ip": {"port": 80}, "no port": {"ip": "127.0.0.1"},
                        "weight": instance(weight=-1)}.items():
        register(c, f"invalid {label}", sent, "lenient", intended=REJECTED)
    register(c, "long metadata", instance(metadata={"a": "x" * 2000}), "long",
             intended={"*": "wider-limits"})
    register(c, "invalid name", instance(), "a b")
    for kind in ("InstanceRequest", "PersistentInstanceRequest", "BatchInstanceRequest"):
        c.ask("unknown type", kind, service(s, type="other", instance=instance(), instances=[]))
    register(c, "ephemeral", instance(), "e")
    register(c, "persistent", instance(ephemeral=False), "p", "PersistentInstanceRequest")
    register(c, "in a persistent service", instance(), "p")
    register_all(c, "in a persistent service", [instance()], "p")
    register(c, "in an ephemeral service", instance(ephemeral=False), "e",
             "PersistentInstanceRequest")
    c.ask("deregister unknown", "InstanceRequest",
          service(s, "none", type="deregisterInstance", instance=instance()))


@case(2, 3)
def batches(s):
    c = Connection(s, "naming")
    dubbo, tri = (instance(metadata={"protocol": each}) for each in ("dubbo", "tri"))
    for label, instances in {
            "two ports": [instance(), instance(81)], "two protocols": [dubbo, tri],
            "two clusters": [instance(), instance(clusterName="east")],
            "two ids": [instance(instanceId="a"), instance(instanceId="b")],
            "duplicates": [dubbo, tri, dubbo], "one": [tri], "none": []}.items():
        register_all(c, label, instances)
        s.settle()
        query(c, label)


@case(2, 3)
def replacing(s):
    one, two = Connection(s, "naming"), Connection(s, "naming")
    register_all(one, "before a single one", [instance(), instance(81)])
    register(one, "after a batch", instance(82))
    register(two, "the same from another connection", instance(82))
    s.settle()
    query(one, "two equal registrations")
    register(two, "the same address from another connection", instance(82, weight=2))
    s.settle()
    query(one, "two registrations of an address", intended={"*.hosts": "grpc-one-address"})
    two.link.close()
    s.settle()
    query(one, "after one has disconnected")
    one.ask("deregister another address", "InstanceRequest",
            service(s, type="deregisterInstance", instance=instance(99)))
    s.settle()
    query(one, "after deregistering another address")


@case(2, 3)
def queries(s):
    c = Connection(s, "naming")
    register_all(c, "mixed", [instance(), instance(81, healthy=False), instance(82, enabled=False),
                              instance(83, clusterName="east")])
    for name in "abc":
        register(c, name, instance(), name)
    s.settle()
    for more in ({}, {"cluster": "east"}, {"cluster": "east,DEFAULT"}, {"cluster": "none"},
                 {"healthyOnly": True}, {"udpPort": 1}, {"cluster": "a b"}, {"groupName": "H"}):
        query(c, str(more), **more)
    query(c, "unknown", "none")
    for number, size in ((1, 10), (0, 10), (2, 10), (1, 0)):
        c.ask(f"page {number} of {size}", "ServiceListRequest",
              service(s, "", pageNo=number, pageSize=size),
              intended=None if size else {"body.serviceNames": "grpc-page-size"})
    for more in ({"groupName": "H"}, {"selector": '{"type":"none"}'}, {"namespace": "a b"}):
        c.ask(str(more), "ServiceListRequest", service(s, "", pageNo=1, pageSize=10, **more))
    page = c.link.ask("ServiceListRequest", service(s, "", pageNo=2, pageSize=3))[1]
    s.record("ServiceListRequest last page", [page["count"], len(page["serviceNames"])])


@case(2, 3)
def subscriptions(s):
    provider, c = Connection(s, "naming"), Connection(s, "naming")
    east = Connection(s, "naming", "127.0.0.8")
    c.ask("unknown", "SubscribeServiceRequest", service(s, subscribe=True, clusters=""))
    east.ask("a cluster", "SubscribeServiceRequest", service(s, subscribe=True, clusters="east"))
    c.pushed("after subscribing")
    register_all(provider, "for subscribers", [
        instance(instanceId="a"), instance(instanceId="b"), instance(81, healthy=False),
        instance(82, enabled=False), instance(83, clusterName="east")])
    c.pushed("after registering")
    east.pushed("for a cluster")
    name = {"namespaceId": s.namespace, "groupName": "G", "serviceName": "orders"}
    effect(s, "subscribers", ("GET /v2/ns/client/service/subscriber/list",
                              "GET /v3/admin/ns/client/service/subscriber/list"), name,
           lambda rows: [{**row, "clientId": None} for row in rows],
           intended=dict.fromkeys(("body.ip", "body.port"), "extra-fields") if s.version == 3
           else None)
    effect(s, "subscriptions", ("GET /v2/ns/client/subscribe/list",
                                "GET /v3/admin/ns/client/subscribe/list"), {"clientId": c.id},
           lambda rows: [row["subscriberInfo"] for row in rows])
    effect(s, "publications", ("GET /v2/ns/client/publish/list",
                               "GET /v3/admin/ns/client/publish/list"), {"clientId": provider.id},
           len)
    east.ask("unsubscribe", "SubscribeServiceRequest", service(s, subscribe=False, clusters="east"))
    provider.link.close()
    c.pushed("after the provider has disconnected")
    east.pushed("after unsubscribing")


# ---- configurations ----

DETAILS = ("GET /v1/cs/configs", "GET /v3/admin/cs/config")
HISTORY = ("GET /v2/cs/history/list", "GET /v3/admin/cs/history/list")


def http_key(s, data_id="a"):
    return {**key(s, data_id), "namespaceId": s.namespace, "groupName": "G"}


@case(2, 3)
def configuration_fields(s):
    c = Connection(s, "config")
    read(c, "unknown")
    full = {"type": "yaml", "appName": "carts", "src_user": "ann", "config_tags": "x,y",
            "desc": "two\nlines", "use": "u", "effect": "e", "schema": "s"}
    for label, more in (("all fields", full), ("no fields", {}), ("all fields again", full),
                        ("empty fields", dict.fromkeys(full, "")),
                        ("unknown type", {"type": "other"}), ("upper case", {"type": "JSON"})):
        kept = {} if more.get("type") in ("yaml", "other") else dict.fromkeys(
            ("body.type", "body.contentType", "body.desc"),
            "more-parameters" if more.get("type") else "omitted-details")
        publish(c, label, f"é: {label}\r\n", more=more)
        effect(s, label, DETAILS, {**http_key(s), "show": "all"},
               only("type", "appName", "createUser", "createIp", "configTags", "desc", "md5"),
               intended={"body.createUser": "creator", **kept})
        read(c, label, notify=True, intended=kept)
    publish(c, "with a data key", "secret", "cipher-a", {"encryptedDataKey": "key"})
    c.ask("", "ConfigRemoveRequest", key(s))
    c.ask("unknown", "ConfigRemoveRequest", key(s, "none"))
    effect(s, "history", HISTORY, {**http_key(s), "pageNo": 1, "pageSize": 100},
           lambda page: sorted({row["srcIp"] for row in page["pageItems"]}))
    read(c, "removed")
    read(c, "with a data key", "cipher-a")


@case(2, 3)
def compare_and_set(s):
    c = Connection(s, "config")
    publish(c, "digest of a missing one", "1", casMd5="0")
    publish(c, "wrong digest", "2", casMd5="0")
    publish(c, "right digest", "3", casMd5=md5_of("1"))
    publish(c, "empty digest", "4", casMd5="")
    publish(c, "beta", "5", more={"betaIps": DECLARED})
    publish(c, "beta with a wrong digest", "6", more={"betaIps": DECLARED}, casMd5="0",
            intended=REJECTED)
    s.settle()
    read(c, "after the digests")


@case(2, 3)
def invalid_configurations(s):
    c = Connection(s, "config")
    for more in ({"dataId": "a b"}, {"dataId": ""}, {"group": ""}, {"tenant": "a b"}):
        for kind in ("ConfigPublishRequest", "ConfigQueryRequest", "ConfigRemoveRequest"):
            c.ask(str(more), kind, {**key(s), "content": "1", **more},
                  intended={"body.errorCode": "grpc-error-codes"})
    publish(c, "empty content", "")
    publish(c, "invalid tag", "1", more={"tag": "a b"}, intended={"*": "wider-limits"})
    listen(c, "invalid name", {"a b": ""})


@case(2, 3)
def default_namespace(s):
    c = Connection(s, "config")
    publish(c, "empty namespace", "1", s.namespace, tenant="")
    s.settle()
    for tenant in ("", "public"):
        read(c, f"tenant={tenant}", s.namespace, tenant=tenant)
        c.ask(f"tenant={tenant}", "ConfigBatchListenRequest", {
            "listen": True, "configListenContexts": [key(s, s.namespace, tenant=tenant, md5="0")]})
    c.ask("empty namespace", "ConfigRemoveRequest", key(s, s.namespace, tenant=""))


@case(2, 3)
def gray_releases(s):
    clients = {"declared": Connection(s, "config"), "other": Connection(s, "config", "127.0.0.8"),
               "label": Connection(s, "config", "127.0.0.7", {"app_Vipserver-Tag": "blue"})}
    c = clients["other"]
    publish(c, "for all", "all")
    publish(c, "beta", "beta", more={"betaIps": f"127.0.0.1,{DECLARED}"})
    publish(c, "tag", "blue", more={"tag": "blue"})
    s.settle()
    for name, each in clients.items():
        read(each, name, intended={"body.tag": "grpc-tag-field"})
        read(each, f"{name} with a tag", tag="blue",
             intended={"*": "grpc-tag"} if name == "declared" else {"body.tag": "grpc-tag-field"})
        listen(each, name, {"a": md5_of("all")})
    read(c, "unknown tag", tag="green")
    listen(c, "tag in a header", {"a": md5_of("all")}, {"Vipserver-Tag": "blue"},
           {"body.changedConfigs": "grpc-tag-header"})
    removal = {"*": "tag-removal"}
    c.ask("tag", "ConfigRemoveRequest", key(s, tag="blue"), intended=removal)
    s.settle()
    read(clients["label"], "after removing the tag", intended=removal)


@case(2, 3)
def listeners(s):
    writer, c = Connection(s, "config"), Connection(s, "config", "127.0.0.8")
    publish(writer, "before listening", "1")
    s.settle()
    listen(c, "nothing", {})
    listen(c, "stale and missing", {"a": "0", "b": "0"})
    listen(c, "current", {"a": md5_of("1"), "b": ""})
    effect(s, "listeners", ("GET /v1/cs/configs/listener", "GET /v3/admin/cs/config/listener"),
           http_key(s), lambda found: found.get("listenersStatus") or found[
               "lisentersGroupkeyStatus"])
    publish(writer, "a change", "2")
    c.pushed("after a change")
    listen(c, "stop", {"a": md5_of("2")}, listen=False)
    publish(writer, "a new one", "1", "b")
    c.pushed("after a creation")
    listen(c, "created", {"b": md5_of("1")})
    writer.ask("a watched one", "ConfigRemoveRequest", key(s, "b"))
    c.pushed("after a removal")
    listen(c, "removed", {"b": ""})
    publish(writer, "no longer watched", "3")
    s.record("push after stopping", [each for each in c.pushes() if each["body"]["dataId"] == "a"])


# ---- Nacos 3 ----

def watch_names(s, module, add, remove):
    c, kind = Connection(s, module), f"{module.capitalize()}FuzzyWatchRequest"
    watch = {"namespace": s.namespace, "groupKeyPattern": f"{s.namespace}>>G>>a*",
             "watchType": "WATCH", "initializing": True, "receivedGroupKeys": []}
    for name in ("a1", "b1"):
        add(name)
    s.settle()
    c.ask("first", kind, watch)
    c.pushed(f"{kind} first", False, {"*Batch": "grpc-fuzzy-watch"})
    add("a2")
    c.pushed(f"{kind} addition", False,
             {"*.changeType": "grpc-fuzzy-watch", "*.syncType": "grpc-spellings"})
    remove("a2")
    c.pushed(f"{kind} removal", False, {"*.syncType": "grpc-spellings"})
    again = Connection(s, module)
    gone = f"a3+G+{s.namespace}" if module == "config" else f"{s.namespace}@@G@@a3"
    remove("b1")
    again.ask("with known names", kind,
              {**watch, "initializing": False, "receivedGroupKeys": [gone]})
    changes = [each for push in again.pushes()
               for each in push["body"].get("contexts", [push["body"]])]
    s.record(f"push {kind} difference, in whatever batches", [
        [each.get("groupKey") or each["serviceKey"], each.get("changedType") or each["changeType"]]
        for each in changes if "groupKey" in each or "serviceKey" in each])
    c.ask("cancel", kind, {**watch, "watchType": "CANCEL_WATCH"})
    c.ask("unknown type", kind, {**watch, "watchType": "OTHER"},
          intended=REJECTED if module == "config" else None)
    add("a4")
    c.pushed(f"{kind} after cancelling", last=False)


@case(3)
def fuzzy_configurations(s):
    c = Connection(s, "config")
    watch_names(s, "config", lambda name: publish(c, name, "1", name),
                lambda name: c.ask(name, "ConfigRemoveRequest", key(s, name)))


@case(3)
def fuzzy_services(s):
    c = Connection(s, "naming")

    def change(method, name):
        s.send(f"{method} /v3/admin/ns/service",
               {"namespaceId": s.namespace, "groupName": "G", "serviceName": name})

    watch_names(s, "naming", lambda name: register(c, name, instance(), name),
                lambda name: (c.ask(name, "InstanceRequest", service(
                    s, name, type="deregisterInstance", instance=instance())),
                    s.settle(), change("DELETE", name)))


@case(3)
def locks(s):
    one, two = Connection(s, "lock"), Connection(s, "lock", "127.0.0.8")

    def operate(c, label, operation, intended=None, **more):
        lock = {"key": s.namespace, "lockType": "NACOS_LOCK", "expiredTime": 30000, **more}
        c.ask(f"{operation} {label}", "LockOperationRequest",
              {"lockOperationEnum": operation, "lockInstance": lock},
              intended={"body.fence": "grpc-locks", **(intended or {})})

    operate(one, "free", "ACQUIRE", params={"a": "b"})
    operate(one, "own", "ACQUIRE")
    operate(two, "held", "ACQUIRE")
    operate(one, "own", "RELEASE")
    operate(one, "free", "RELEASE")
    operate(two, "briefly", "ACQUIRE", expiredTime=1)
    s.settle()
    operate(one, "expired", "ACQUIRE", expiredTime=-1)
    operate(two, "of another client", "RELEASE", {"body.result": "grpc-locks"})
    operate(one, "unknown type", "ACQUIRE", {"body.errorCode": "grpc-error-codes"},
            lockType="other")


# ---- credentials ----

@case(2, 3, auth=True)
def credentials(s):
    token = s.headers["accessToken"]
    forms = {"nothing": {}, "token": {"accessToken": token}, "lower case": {"accesstoken": token},
             "bearer": {"Authorization": f"Bearer {token}"}, "wrong token": {"accessToken": "x"},
             "password": {"username": "nacos", "password": s.server.password},
             "wrong password": {"username": "nacos", "password": "x"}}
    c = Connection(s, "config")
    for label, headers in forms.items():
        c.ask(label, "ConfigQueryRequest", key(s), headers,
              {"body.errorCode": "more-parameters"} if label == "lower case" else None)
    c.ask("token in the body", "ConfigQueryRequest", key(s, headers=forms["token"]))
    requests = {
        "ConfigPublishRequest": key(s, content="1"), "ConfigRemoveRequest": key(s),
        "ConfigBatchListenRequest": {"listen": True, "configListenContexts": [key(s, "b", md5="")]},
        "InstanceRequest": service(s, type="deregisterInstance", instance=instance()),
        "BatchInstanceRequest": service(s, type="batchRegisterInstance", instances=[instance()]),
        "PersistentInstanceRequest": service(s, "p", type="deregisterInstance",
                                             instance=instance()),
        "ServiceQueryRequest": service(s, "none"),
        "SubscribeServiceRequest": service(s, "none", subscribe=True, clusters=""),
        "ServiceListRequest": service(s, "", groupName="H", pageNo=1, pageSize=1),
        "HealthCheckRequest": {}}
    naming = Connection(s, "naming")
    for kind, body in requests.items():
        for label in ("nothing", "token"):
            (c if kind.startswith("Config") else naming).ask(label, kind, body, forms[label])
