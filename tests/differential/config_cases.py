"""Configurations: publishing, gray releases, search, history, archives and listeners."""

import contextlib
import hashlib
import io
import re
import socket
import urllib.parse
import zipfile
from typing import NamedTuple

from session import case, pick


class Api(NamedTuple):
    """The paths and parameter names of one API version."""
    path: str
    namespace: str
    group: str
    tags: str
    user: str
    history: str

    def key(self, s, data_id="a.yaml", group="G"):
        return {"dataId": data_id, self.group: group, self.namespace: s.namespace}


V1 = Api("/v1/cs/configs", "tenant", "group", "config_tags", "src_user", "/v1/cs/history")
V2 = Api("/v2/cs/config", "namespaceId", "group", "configTags", "srcUser", "/v2/cs/history")
V3 = Api("/v3/admin/cs/config", "namespaceId", "groupName", "configTags", "srcUser",
         "/v3/admin/cs/history")
CLIENT = "/v3/client/cs/config"
PAGE = {"pageNo": 1, "pageSize": 10}
KEPT = dict.fromkeys(("*.desc", "*.c_desc", "*.use", "*.effect", "*.schema"), "omitted-details")
TYPE = ("*.Config-Type", "*.contentType", "*.type")
CREATOR = dict.fromkeys(("*.createUser", "*.createIp", "*Info.src_user"), "creator")


def for_each_api(play):
    """Makes a case per API version of a function that takes the session and the Api."""
    for number, api in enumerate((V1, V2, V3), 1):
        def one(s, api=api):
            play(s, api)
        one.__name__ = f"{play.__name__}_v{number}"
        case(max(number, 2))(one)


def md5(text):
    return hashlib.md5(text.encode()).hexdigest()


def base(s):
    """The API that has every feature."""
    return V3 if s.version == 3 else V1


def publish(s, data_id="a.yaml", content="1", group="G", headers=None, **more):
    api = base(s)
    s.send(f"POST {api.path}", {**api.key(s, data_id, group), "content": content, **more}, headers)


def details(s, data_id="a.yaml", group="G", **how):
    api = base(s)
    found = s.http(f"GET {api.path}", {**api.key(s, data_id, group), "show": "all"}, **how)
    return pick(found, "data") if api is V3 else found


def read(s, api, headers=None, data_id="a.yaml", intended=None, **more):
    """Reads as an application does."""
    s.http(f"GET {CLIENT if api is V3 else api.path}", {**api.key(s, data_id), **more}, headers,
           intended=intended)


@for_each_api
def publishing(s, api):
    post = f"POST {api.path}"
    read(s, api)
    details(s)
    every = {"appName": "shop", "desc": "two\nlines é", "use": "u", "effect": "e", "schema": "s",
             "type": "yaml", api.tags: "x,y", api.user: "ann"}
    s.http(post, {**api.key(s), "content": "a: 1\r\nb: 中 +%&\n", **every},
           {"X-Forwarded-For": "127.0.0.7, 127.0.0.8", "Client-AppName": "tool"})
    read(s, api, {"notify": "true"})
    details(s, intended=dict.fromkeys(("*.data.use", "*.data.effect", "*.data.schema"),
                                      "extra-fields"))
    s.http(post, {**api.key(s), "content": "2", "type": "yaml"})
    details(s, intended=KEPT | CREATOR)
    s.http(post, {**api.key(s), "content": "3", **dict.fromkeys(every, ""), "type": "yaml"})
    details(s, intended=CREATOR)
    s.http(post, {**api.key(s), "content": "4"})
    read(s, api, intended=dict.fromkeys(TYPE, "omitted-details"))
    for name, more, headers in (("user", {"username": "bob"}, {"X-Real-IP": "127.0.0.6"}),
                                ("json", {"type": "json"}, {}), ("odd", {"type": "odd"}, {}),
                                ("upper", {"type": "JSON"}, {}),
                                ("cipher-k", {"encryptedDataKey": "key"}, {})):
        s.http(post, {**api.key(s, name), "content": "{}", **more}, headers)
        intended = dict.fromkeys(TYPE if name == "upper" else (), "more-parameters")
        read(s, api, data_id=name, intended=intended)
        details(s, name, intended=intended)
    s.http(f"DELETE {api.path}", api.key(s))
    s.http(f"DELETE {api.path}", api.key(s))
    read(s, api)


@for_each_api
def compare_and_set(s, api):
    for content, expected in (("1", md5("0")), ("2", md5("0")), ("3", md5("1")), ("4", "")):
        s.http(f"POST {api.path}", {**api.key(s), "content": content}, {"casMd5": expected})
        read(s, api)
    s.http(f"POST {api.path}", {**api.key(s), "content": "5", "casMd5": md5("0")},
           intended="more-parameters")


@for_each_api
def default_namespace(s, api):
    key = {"dataId": s.namespace, api.group: "G"}
    s.http(f"POST {api.path}", {**key, "content": "1"})
    for namespace in (None, ""):
        s.http(f"GET {api.path}", {**key, api.namespace: namespace})
    intended = None if api is V3 else "default-namespace"
    s.http(f"GET {api.path}", {**key, api.namespace: "public"}, intended=intended)
    s.http(f"DELETE {api.path}", {**key, api.namespace: "public"})
    s.http(f"GET {api.path}", key, intended=intended)


@for_each_api
def invalid_parameters(s, api):
    whole = {**api.key(s), "content": "1"}
    for name in ("dataId", api.group, "content"):
        for value in (None, "", " "):
            s.http(f"POST {api.path}", {**whole, name: value})
    for name, value in (("dataId", "a b"), ("dataId", "d" * 257), (api.group, "a/b"),
                        (api.namespace, "a b"), ("desc", "d" * 129), ("use", "u" * 33),
                        ("effect", "e" * 33), (api.tags, "1,2,3,4,5,6"), (api.tags, "t" * 65),
                        ("tag", "t" * 17), ("tag", "a b")):
        s.http(f"POST {api.path}", {**whole, name: value},
               intended="wider-limits" if name == "tag" else None)
    for method in ("GET", "DELETE"):
        for name in ("dataId", api.group):
            s.http(f"{method} {api.path}", {**api.key(s), name: None})


@for_each_api
def gray_releases(s, api):
    beta, query = (f"{V3.path}/beta", {}) if api is V3 else (V1.path, {"beta": "true"})
    query = {**base(s).key(s), **query}
    publish(s, content="all")
    s.http(f"GET {beta}", query)
    s.http(f"POST {api.path}", {**api.key(s), "content": "beta", "appName": "shop",
                                api.user: "ann"}, {"betaIps": "127.0.0.8,127.0.0.9"})
    s.http(f"POST {api.path}", {**api.key(s), "content": "tagged", "tag": "blue"})
    s.http(f"GET {beta}", query, intended={"*.type": "extra-fields", **CREATOR})
    for headers in ({}, {"X-Forwarded-For": "127.0.0.9, 127.0.0.3"}, {"X-Real-IP": "127.0.0.8"},
                    {"X-Forwarded-For": "127.0.0.3, 127.0.0.9"}):
        read(s, api, headers)
    untagged = "more-parameters" if api is V3 else None
    read(s, api, {"Vipserver-Tag": "blue"}, intended=untagged or {"headers": "extra-fields"})
    read(s, api, {"Vipserver-Tag": "red"})
    read(s, api, tag="blue", intended=untagged or {"headers": "extra-fields"})
    read(s, api, tag="red", intended=untagged)
    s.http(f"DELETE {beta}", {**query, "srcUser": "ann"})
    read(s, api, {"X-Real-IP": "127.0.0.8"})
    s.http(f"DELETE {api.path}", {**api.key(s), "tag": "blue"}, intended="tag-removal")
    read(s, api, tag="blue", intended="tag-removal")
    read(s, api)
    publish(s, content="beta", headers={"betaIps": "127.0.0.8"})
    s.http(f"DELETE {api.path}", api.key(s))
    s.http(f"GET {beta}", query, intended="gray-removal")


def publish_several(s):
    tags = base(s).tags
    publish(s, "app.yaml", "port: 1", type="yaml", appName="shop", desc="first", **{tags: "x,y"})
    publish(s, "app.json", '{"port":2}', type="json", **{tags: "y"})
    publish(s, "db.yaml", "host: h", "H", type="yaml", appName="db")


@for_each_api
def search(s, api):
    path = {V1: V1.path, V2: f"{V2.path}/searchDetail", V3: f"{V3.path}/list"}[api]
    names = base(s)
    content, types = ("configDetail", "type") if api is V3 else ("config_detail", "types")
    publish_several(s)
    for mode in ("accurate", "blur"):
        is_blur = mode == "blur"
        ignored = "more-parameters"
        for more, intended in (
                ({}, None), ({"dataId": "app.yaml"}, None), ({names.group: "H"}, None),
                ({"dataId": "app*"}, None if is_blur else "wider-limits"),
                ({"appName": "shop"}, None), ({names.tags: "x"}, None),
                ({names.tags: "x,y"}, "search-by-tags"),
                ({types: "json,xml"}, None if is_blur and api is not V2 else ignored),
                ({content: "*port*"}, ignored if api is V1 else None),
                ({content: "port"}, ignored if api is V1 else "content-search"),
                ({"pageNo": 2, "pageSize": 2}, {"*.pageItems": "order"}), ({"pageNo": 9}, None)):
            s.http(f"GET {path}", {**names.key(s, "", ""), **PAGE, "search": mode, content: "",
                                   **more}, intended=intended)
    for name, value in (("pageNo", None), ("pageSize", "x"), ("pageSize", 0), ("dataId", None)):
        s.http(f"GET {path}", {**names.key(s, "", ""), **PAGE, "search": "blur", content: "",
                               name: value})


@for_each_api
def history(s, api):
    user = base(s).user
    names = {} if api is V3 else {"*.c_desc": "history-names"}
    publish(s, content="1", type="yaml", appName="shop", desc="d", **{user: "ann"})
    publish(s, content="2", type="yaml", headers={"X-Real-IP": "127.0.0.6"}, **{user: "bob"})
    publish(s, "other", "o")
    config_id = pick(details(s, intended=KEPT | CREATOR), "id")
    s.http(f"GET {api.history}/previous", {**api.key(s), "id": config_id}, intended=names)
    s.http(f"GET {api.history}/configs", {api.namespace: s.namespace},
           intended={"*.md5": "extra-fields"})
    s.http(f"GET {api.history}/configs")
    s.send(f"DELETE {base(s).path}", {**base(s).key(s), "username": "eve"})
    listing = f"GET {api.history}" + ("" if api is V1 else "/list")
    query = {**api.key(s), "search": "accurate", "appName": "shop"}
    page = s.http(listing, query, ordered=True, intended=KEPT | CREATOR)
    s.http(listing, {**query, "pageNo": 2, "pageSize": 2}, intended=names)
    for row in pick(page if api is V1 else pick(page, "data"), "pageItems"):
        operation = row["opType"].strip()
        kept = KEPT | CREATOR if operation == "D" else names
        s.http(f"GET {api.history}", {**api.key(s), "nid": row["id"]}, intended=kept)
        if api is V2:
            s.http(f"GET {api.history}/detail", {**api.key(s), "nid": row["id"]},
                   intended="history" if operation == "U" else {
                       "*.id": "history", "*.extInfo": "extra-fields", **kept})
    s.http(f"GET {api.history}", {**api.key(s, "other"), "nid": row["id"]},
           intended="history" if api is V1 else None)
    s.http(f"GET {api.history}", {**api.key(s), "nid": 2 ** 40},
           intended=None if api is V1 else "history")
    s.http(f"GET {api.history}", api.key(s))


@case(3)
def metadata(s):
    publish(s, desc="d", configTags="x")
    s.http(f"PUT {V3.path}/metadata", {**V3.key(s), "desc": "e", "configTags": "y"},
           intended="extra-routes")


@case(2)
def catalog(s):
    s.http(f"GET {V1.path}/catalog", V1.key(s))
    publish(s, desc="d", use="u", effect="e", schema="s", config_tags="x", src_user="ann")
    s.http(f"GET {V1.path}/catalog", V1.key(s))


def transfer_route(s, method, task):
    """The route and the parameter that select a task."""
    if s.version == 3:
        return f"{method} {V3.path}/{task}", {}
    return f"{method} {V1.path}", {"delType": "ids"} if task == "batch" else {task: "true"}


def create_namespace(s):
    path = "/v3/admin/core/namespace" if s.version == 3 else "/v2/console/namespace"
    s.send(f"POST {path}", {"namespaceId": s.namespace, "namespaceName": "n"})
    s.callback(s.send, f"DELETE {path}", {"namespaceId": s.namespace})


def conflict(s, policy):
    return "conflict-policy" if s.version == 2 and policy in ("ABORT", "SKIP") else None


@case(2, 3)
def clone_and_delete_by_id(s):
    api = base(s)
    create_namespace(s)
    publish_several(s)
    ids = [int(pick(details(s, name), "id")) for name in ("app.yaml", "app.json")]
    route, task = transfer_route(s, "POST", "clone")
    fields = ("configId", "targetDataId", "targetGroupName") if api is V3 else (
        "cfgId", "dataId", "group")
    copies = [dict(zip(fields, (ids[0], "copy", "C")))]
    for policy in (None, "ABORT", "SKIP", "OVERWRITE"):
        s.http(route, {**task, api.namespace: s.namespace, "policy": policy, "src_user": "ann"},
               body=copies, intended=conflict(s, policy))
    details(s, "copy", "C", intended={"*.configTags": "archive-details"})
    s.http(route, {**task, api.namespace: s.namespace + "x"}, body=copies,
           intended="implicit-namespaces")
    s.http(route, {**task, api.namespace: s.namespace}, body=[],
           intended="empty-selection" if api is V3 else None)
    route, task = transfer_route(s, "DELETE", "batch")
    s.http(route, {**task, "ids": ",".join(map(str, [*ids, 2 ** 40]))})
    s.http(route, task)
    details(s, "app.json")


def files_of(archive):
    """Lists the metadata by line, without YAML's optional syntax and without empty values."""
    lines = [re.sub("['\"]", "", line).strip("- ")
             for line in archive.get(".metadata.yml", "").splitlines()]
    lines = [line for line in lines if not line.endswith(":")]
    tags = [line for line in lines if line.startswith("configTags")]
    return {**{name: text.splitlines() for name, text in archive.items()},
            ".metadata.yml": [line for line in lines if line not in tags], "tags": tags}


@case(2, 3)
def export(s):
    api = base(s)
    publish_several(s)
    one = str(pick(details(s, "app.yaml"), "id"))
    for form in ("export",) if api is V3 else ("export", "exportV2"):
        route, task = transfer_route(s, "GET", form)
        for more in ({}, {"dataId": "app*"}, {api.group: "H"}, {"appName": "shop"}, {"ids": one}):
            s.http(route, {**task, api.namespace: s.namespace, "ids": "", **more}, keep=files_of,
                   intended="wider-limits" if "dataId" in more else {"*.tags": "archive-details"})


def upload(files):
    """The headers and body of a form with an archive."""
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w", zipfile.ZIP_DEFLATED) as writer:
        for name, text in files.items():
            writer.writestr(name, text)
    head = b'--cut\r\nContent-Disposition: form-data; name="file"; filename="a.zip"\r\n\r\n'
    return ({"Content-Type": "multipart/form-data; boundary=cut"},
            head + archive.getvalue() + b"\r\n--cut--\r\n")


@case(2, 3)
def importing(s):
    create_namespace(s)
    route, task = transfer_route(s, "POST", "import")
    name = "namespaceId" if s.version == 3 else "namespace"
    files = {"G/a.yaml": "a: 1", "G/unlisted": "u", ".metadata.yml":
             "metadata:\n- {group: G, dataId: a.yaml, type: yaml, appName: shop, desc: d}\n"}
    for policy in (None, "ABORT", "SKIP", "OVERWRITE"):
        s.http(route, {**task, name: s.namespace, "policy": policy, "src_user": "ann"},
               *upload(files),
               intended=conflict(s, policy) or {"*.itemName": "error-text"})
    details(s)
    s.http(route, {**task, name: s.namespace + "x"}, *upload(files), intended="implicit-namespaces")
    if s.version == 2:
        s.http(route, {**task, name: s.namespace},
               *upload({"G/b.json": "{}", ".meta.yml": "G.b~json.app=shop\r\n"}))
        details(s, "b.json", intended={"*.type": "archive-details"})


def listening(s, *entries):
    return {"Listening-Configs":
            "".join(f"{name}\2G\2{digest}\2{s.namespace}\1" for name, digest in entries)}


@case(2)
def polls(s):
    route = f"POST {V1.path}/listener"
    publish(s)
    s.settle()
    wait = {"Long-Pulling-Timeout": "30000"}
    s.http(route, listening(s, ("a.yaml", ""), ("absent", "")), wait)
    s.http(route, listening(s, ("a.yaml", md5("1"))),
           {**wait, "Long-Pulling-Timeout-No-Hangup": "true"})
    s.http(route, listening(s, ("a.yaml", "")), {"Client-Version": "3.0.0"}, intended="short-poll")
    s.http(route, {"Listening-Configs": ""}, wait)


@case(2, 3)
def listeners(s):
    api = base(s)
    publish(s)
    s.settle()
    address = "127." + ".".join(str(int(s.namespace[i:i + 2], 16)) for i in (1, 3, 5))
    form = urllib.parse.urlencode(listening(s, ("a.yaml", md5("1")), ("absent", "")))
    poll = s.enter_context(contextlib.closing(socket.create_connection((s.host, s.server.port))))
    poll.sendall((f"POST /nacos{V1.path}/listener HTTP/1.1\r\nHost: {s.host}\r\n"
                  f"Long-Pulling-Timeout: 60000\r\nX-Forwarded-For: {address}\r\n"
                  f"Content-Type: application/x-www-form-urlencoded\r\n"
                  f"Content-Length: {len(form)}\r\n\r\n{form}").encode())
    s.settle()
    for more in ({}, {"sampleTime": 2, "aggregation": False}, {"dataId": "absent"},
                 {"dataId": "other"}, {"dataId": None}):
        s.http(f"GET {api.path}/listener", {**api.key(s), **more},
               intended={"*.lisentersGroupkeyStatus": "polling-listeners"})
    by_address = "GET /v3/admin/cs/listener" if api is V3 else "GET /v1/cs/listener"
    for more in ({}, {"all": True}, {api.namespace: s.namespace}, {api.namespace: "other"},
                 {"all": True, api.namespace: "other", "sampleTime": 2, "aggregation": False},
                 {"ip": None}):
        s.http(by_address, {"ip": address, **more})
