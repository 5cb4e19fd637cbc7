"""Users, roles and permissions, and the forms in which a request can carry credentials."""

import base64

from session import case, pick

PAGE = {"pageNo": 1, "pageSize": 10}
TOKEN = {"volatile": ("*.tokenTtl",), "keep": lambda body: {**body, "accessToken": "…"}}


def path_of(s, kind):
    return f"/v3/auth/{kind}" if s.version == 3 else f"/v1/auth/{kind}s"


def list_of(s, kind):
    return f"GET {path_of(s, kind)}" + ("/list" if s.version == 3 else "")


def v3_errors(s):
    return "account-errors" if s.version == 3 else None


def add_user(s):
    user = {"username": s.namespace, "password": "pa:ss 1"}
    s.http(f"POST {path_of(s, 'user')}", user)
    s.callback(s.send, f"DELETE {path_of(s, 'user')}", user | {"password": None})
    return user


def without_hashes(body):
    for each in (body.get("data") or body)["pageItems"]:
        each["password"] = each["password"][:2]
    return body


@case(2, 3, auth=True)
def users(s):
    path = path_of(s, "user")
    user = add_user(s)
    s.http(f"POST {path}", user, intended=v3_errors(s))
    s.http(f"POST {path}", {"username": s.namespace + "x"})
    s.http(f"POST {path}/admin", {"password": "another"}, intended=v3_errors(s))
    for mode, name in (("accurate", s.namespace), ("blur", s.namespace[:-1] + "*"),
                       ("blur", s.namespace[:-1])):
        s.http(list_of(s, "user"), {**PAGE, "search": mode, "username": name}, keep=without_hashes)
    s.http(f"GET {path}/search", {"username": s.namespace[1:]})
    administrator, s.headers = s.headers, {}
    for login in [f"{path}/login"] + (["/v1/auth/login"] if s.version == 2 else []):
        s.http(f"POST {login}", {**user, "password": "wrong"})
        token = pick(s.http(f"POST {login}", user, **TOKEN), "accessToken")
    if s.version == 2:
        s.http(f"PUT {path}/password", {"oldPassword": "wrong", "newPassword": "third"},
               {"Authorization": f"Bearer {token}"})
    s.headers = administrator
    for name in (s.namespace, s.namespace + "x"):
        s.http(f"PUT {path}", {"username": name, "newPassword": "second"}, intended=v3_errors(s))
    s.http(f"DELETE {path}", {"username": s.namespace})
    s.http(f"DELETE {path}", {"username": "nacos"}, intended=v3_errors(s))


@case(2, 3, auth=True)
def roles_and_permissions(s):
    roles, permissions = path_of(s, "role"), path_of(s, "permission")
    add_user(s)
    role = {"role": "r" + s.namespace, "username": s.namespace}
    permission = {"role": role["role"], "resource": f"{s.namespace}:*:*", "action": "r"}
    s.http(f"POST {roles}", role)
    for more in ({}, {"username": "unknown"}, {"role": "ROLE_ADMIN"}):
        s.http(f"POST {roles}", {**role, **more}, intended=v3_errors(s))
    s.http(f"POST {permissions}", permission)
    for mode in ("accurate", "blur"):
        for name in ("role", "username"):
            s.http(list_of(s, "role"), {**PAGE, "search": mode, name: role[name]})
        s.http(list_of(s, "permission"), {**PAGE, "search": mode, "role": role["role"]})
    s.http(f"GET {roles}/search", {"role": s.namespace})
    s.http(f"GET {permissions}", permission)
    s.http(f"DELETE {permissions}", permission)
    s.http(f"GET {permissions}", permission)
    s.http(f"DELETE {roles}", role)
    s.http(f"DELETE {roles}", {"role": role["role"]}, intended={"body.data": "success-text"})


def basic(user):
    pair = f"{user['username']}:{user['password']}"
    return {"Authorization": "Basic " + base64.b64encode(pair.encode()).decode()}


@case(2, 3, auth=True)
def credentials(s):
    user = add_user(s)
    role = "r" + s.namespace
    s.send(f"POST {path_of(s, 'role')}", {"role": role, "username": s.namespace})
    s.send(f"POST {path_of(s, 'permission')}",
           {"role": role, "resource": f"{s.namespace}:*:*", "action": "r"})
    path = "/v3/client/ns/instance" if s.version == 3 else "/v1/ns/instance"
    key = {"namespaceId": s.namespace, "serviceName": "orders"}
    administrator, s.headers = s.headers, {}
    s.callback(setattr, s, "headers", administrator)
    token = pick(s.http(f"POST {path_of(s, 'user')}/login", user, **TOKEN), "accessToken")
    for secret, who in ((token, user), ("wrong", {**user, "password": "wrong"})):
        bearer = {"Authorization": f"Bearer {secret}"}
        for form in ({"accessToken": secret}, bearer, who):
            s.http(f"GET {path}/list", {**key, **form})
            s.http(f"GET {path}/list", key, form)
        s.http(f"GET {path}/list", {**key, "username": s.namespace}, {"password": who["password"]})
        s.http(f"GET {path}/list", key, basic(who),
               intended="basic-authentication" if who is user else None)
    s.http(f"GET {path}/list", key)
    s.http(f"GET {path}/list", {**key, "namespaceId": "other", "accessToken": token})
    s.http(f"POST {path}", {**key, "ip": "127.0.0.1", "port": 1, "accessToken": token})
    for headers in (basic({"username": "nacos", "password": s.server.password}), basic(user),
                    basic({**user, "password": "wrong"}), {}):
        s.http("GET /prometheus", None, headers, keep=lambda body: type(body).__name__)
