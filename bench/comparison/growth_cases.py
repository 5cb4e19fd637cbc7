"""growth_cases: how bench/growth calls each documented route and command, or why it does not."""

import pathlib
import re
import sys
import urllib.parse
from collections.abc import Iterator
from typing import NamedTuple

from comparison.growth_data import HASH, NO_CHECKER, Request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts" / "site"))
import generated_pages  # noqa: E402

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
# The methods of one path are called in this order, so a deletion undoes a creation.
METHODS = ("POST", "PUT", "PATCH", "GET", "DELETE")

# The patterns of all tables are searched in "METHOD /path" or "troupectl command".
NOT_TIMED = {
    r"(POST|PUT) .*/(transfer|rescue|restore|members$|start$|reset-time|raft|node/list|report)"
    r"|DELETE /admin/v1/groups/|troupectl (leader|member (?!list)|rescue|restore"
    r"|group (remove|pin|unpin|skip|set-aside|keep|reset-time)|app (start|reset-time)"
    r"|placement kind)"
    r"|POST .*/(set-aside|pin|keep|erasure|forget-events)$|/import/config$"
    r"|troupectl (app (pause$|reshard)|erase)": "changes the cluster",
    r"PUT /admin/v1/groups/[^/]*$|/kinds/|troupectl group create": "timed by bench/group_churn",
    r"POST /admin/v1/level|troupectl finish-upgrade": "reads no data",
    r"(POST|PUT|DELETE) /admin/v1/(placement|nodes)/|/move$|troupectl (placement (enable|pause"
    r"|resume)|node drain|group move|app remove)|DELETE /admin/v1/apps/": "changes the placement",
    r"/(retry|drop|admin|clone|import|batch)$(?<!metadata/batch)|/beta|first-admin"
    r"|troupectl (app (retry|drop)|import)": "cannot be repeated on the same data",
    r"troupectl (actor (pause|resume|purge|delete|cancel-timer)|app (paused|resume|cancel-effect))":
        "needs an actor with waiting work",
    r"POST .*/(resume|purge|delete)-actor$": "needs an actor with waiting work",
    r"/admin/v1/(import/user|naming/)": "timed with other parameters",
    r"POST .*-runs$": "acts on one bounded page of a list of actors",
    r"GET .*/journal$": "reads one bounded page of one run",
    r"troupectl workflow ": "timed as troupectl actor list and actor call",
    r"troupectl node can-stop": "timed as its route",
    r"troupectl app workers": "timed as troupectl app list",
    r"/(versions|activate)$|troupectl app (versions|activate)": "reads one bounded row of shard 0",
    r"POST /actors/v1$|/start\.": "timed as its calls",
    r"/end-user-tokens$": "reads no data",
    r"/groups/[^/]*/id$|troupectl group id": "reads one row of the directory",
    r"/groups/[^/]*/quota$|troupectl group limit": "reads or writes one row of the directory",
    r"POST /admin/v1/backup$": "timed as troupectl backup",
    r"/(command|query)$|troupectl group (call|query)": "costs what the group's processor does",
    r"login|password|(POST|PUT) .*/auth/users?$|troupectl user add": "takes as long as bcrypt",
    r"DELETE .*/auth/users?$|troupectl user delete": "timed after POST /admin/v1/import/user",
    r"/admin/v1/import/marks": "reads or writes only the rows that it names",
    r"/admin/v1/tokens|troupectl token ": "reads at most a user's 100 tokens, or lists all",
    r"POST .*/configs/listener|troupectl (.* )?watch": "waits for a change",
    r"(?i)loader/.*reload": "needs gRPC clients",
    r"capacity|derby|data/removal|lookup|server/leave|DELETE .*/cluster/nodes": "always fails",
    r"index\.html|troupectl (certificates|local|new|completion|man)": "reads no data",
}

# The costs that docs/reference/limits.md gives as proportional to the data.
PROPORTIONAL = (r"/content$|/health/(ready|restore)|readiness|liveness|actuator|/metrics|/core/"
                r"|/serverlist|/servers$|/raft/|server/state|cs/health|members/check"
                r"|/client(/|$)(?!ns|cs)|/search$|/names$|/subscribers|onlyStatus|search=blur"
                r"|searchDetail|naming/services|/catalog/(service$|instances)|GET .*/ns/service$"
                r"|GET .*/auth/|DELETE .*/roles\?|troupectl (doctor|group show|service show)"
                r"|placement|can-stop|/admin/v1/(health|overview)$|/drain$|/rescue(/plan)?$")

PLACEHOLDERS = {"{app}": "bench", "{type}": "alarm_clock", "{key}": "k1", "{name}": "arm",
                "{group}": "kv", "{id}": "1",
                "{}": "DEFAULT_GROUP@@large", "{...}": "public/service/s1"}

PAGE = "pageNo=1&pageSize=50"
HOST = "ip=127.1.0.1&port=80&clusterName=DEFAULT"
TARGET = urllib.parse.quote('[{"ip":"127.1.0.1","port":80}]')
METADATA = urllib.parse.quote('{"a":"b"}')
GROUP = "group=DEFAULT_GROUP&groupName=DEFAULT_GROUP&tenant=&namespaceId=public"

# The query and the body of a route; the first match counts. Routes are timed in this order.
PARAMETERS = {
    r"subscribe/list": ("clientId=127.1.0.1:{udp_port}%23true", ""),
    r"subscriber": (f"serviceName=s0&{PAGE}", ""),
    r"POST /kv/v1$": ("", '{"then":[{"op":"get","key":"k1"}]}'),
    r"/events$": ("cursor=0-0-0&wait_ms=0", ""),
    r"members/check": ("", '{"changes":[{"op":"promote","id":1}]}'),
    r"/log$": ("logName=naming&logLevel=error", ""),
    r"/switches": ("entry=check&value=false", ""),
    r"/beat$": (f"serviceName=beating&{HOST}", ""),
    r"/ns/service$": ("serviceName=added&protectThreshold=0&ephemeral=false", ""),
    r"/ns/instance$": ("serviceName=large&ip=127.2.0.1&port=80&ephemeral=false&weight=1"
                       f"&enabled=true&metadata={METADATA}", ""),
    r"/ns/|/naming/": (
        f"serviceName=large&name=large&key=DEFAULT_GROUP@@large&expr=large&{HOST}&{PAGE}"
        f"&clientId=127.1.0.1:80%23false&ephemeral=false&healthy=true&weight=1&enabled=true"
        f"&metadata={METADATA}&instances={TARGET}&checkPort=80&useInstancePort4Check=true"
        f"&healthChecker={NO_CHECKER}", ""),
    r"history/list": (f"dataId=edited&{GROUP}&{PAGE}", ""),
    r"/history": (f"dataId=edited&{GROUP}&nid={{change_id}}&id={{config_id}}", ""),
    r"(/cs/configs?)$(?<!client/cs/config)": (f"dataId=added&{GROUP}&content=value", ""),
    r"/cs/": (f"dataId=c1&{GROUP}&{PAGE}&ip=127.1.0.1&search=accurate&config_detail=&desc=a", ""),
    r"/namespaces?$": ("customNamespaceId=added&namespaceId=added&namespace=added"
                       "&namespaceName=added&namespaceShowName=added", ""),
    r"/namespace/": ("namespaceId=n1", ""),
    r"/auth/.*(/list|/search)$|GET .*/auth/(users|roles)$": (f"username=u1&{PAGE}", ""),
    r"/auth/": ("username=u1&role=added&resource=n1:*:*&action=r", ""),
    r"": ("limit=50", ""),
}

# Other forms of the documented routes, and the console's routes. Each list is called in order.
MORE_REQUESTS = [[f"GET /nacos/v1/{rest}"] for rest in (
    f"cs/configs?search=accurate&dataId=&group=&{PAGE}",
    f"cs/configs?search=blur&dataId=*c1&group=&{PAGE}",
    "cs/configs?exportV2=true&dataId=c1&group=DEFAULT_GROUP", "cs/configs?exportV2=true",
    "ns/operator/metrics?onlyStatus=false", "auth/permissions?role=r1&pageNo=1")] + [
    [f"GET /nacos/v1/auth/users?{PAGE}"], ["GET /admin/v1/naming/services"],
    ["GET /admin/v1/naming/service?name=large"], ["GET /metrics"],
    [f"{method} /nacos/v1/ns/instance?serviceName=beating&ip=127.2.0.1&port=80"
     for method in ("POST", "GET", "DELETE")],
    [f"POST /admin/v1/import/user?username=added&hash={HASH}",
     "DELETE /nacos/v1/auth/users?username=added"],
    ["POST /nacos/v1/auth/roles?role=added&username=u1", "DELETE /nacos/v1/auth/roles?role=added"]]

ADDRESS = "--service large --ip 127.2.0.1 --port 80"
# Commands that are separated by a semicolon are called in order. Their input is "{}".
COMMANDS = [[f"troupectl {one}" for one in line.split("; ")] for line in (
    "status", "top --screens 1 --interval 0.1", "doctor", "backup -",
    "group list", "group show kv", "member list", "placement show", "placement plan",
    "actor call bench counter k1 increment", "actor list bench counter",
    "actor show bench counter k1", "app list", "app openapi bench", "app effects bench",
    "app dead-letters bench", "kv list", "kv transact",
    "kv put added --ttl 60; kv get added; kv ttl added; kv delete added",
    "user list", "role list", "permission list", "role grant added u1; role revoke added u1",
    "permission grant r1 a:b:c r; permission revoke r1 a:b:c r",
    "config list", "config history edited",
    "config put added; config get added; config delete added",
    "service list", "service show large", "service add added; service delete added",
    "instance list --service large", f"instance register {ADDRESS}; instance deregister {ADDRESS}",
    "namespace list", "namespace add added; namespace delete added")]


class Case(NamedTuple):
    name: str
    request: Request | None = None  # None for a command


def documented_routes() -> Iterator[tuple[str, str]]:
    for row in re.findall(r"^\| (`.*?`) \| (?!none)", read("nacos/routes.md"), re.M):
        words = re.sub("[`,]", "", row).split()
        yield from ((method, f"/nacos{path}") for path in words if path.startswith("/")
                    for method in words if method in METHODS)
    yield from generated_pages.described_routes()
    for method, path in re.findall(r"`(GET|PUT|POST|DELETE) (/[^`?]*)", read("reference/http.md")):
        if path.startswith(("/{type}", "/openapi")):
            yield method, "/actors/v1/{app}" + path
        elif path.startswith(("/actors", "/kv")):
            yield method, path  # the other pages have the rest


def documented_commands(troupectl: str | None) -> Iterator[str]:
    for command in generated_pages.all_commands(troupectl) if troupectl else ():
        yield f"troupectl {command.name}"


def read(page: str) -> str:
    return (DOCS / page).read_text(encoding="utf-8")


def reason_not_to_time(name: str) -> str | None:
    return next((why for pattern, why in NOT_TIMED.items() if re.search(pattern, name)), None)


def plan(troupectl: str | None = None) -> tuple[list[list[Case]], dict[str, str]]:
    """The sequences to repeat, and the reason for each route or command that is in none.
    The reasons cover the commands only if `troupectl` is given."""
    left_out = {}
    by_path: dict[str, list[Case]] = {}
    rank = {}
    for method, path in sorted(set(documented_routes()), key=lambda r: METHODS.index(r[0])):
        name = f"{method} {path}"
        if why := reason_not_to_time(name):
            left_out[name] = why
            continue
        rank[path], (query, body) = next((i, rule) for i, (pattern, rule) in
                                         enumerate(PARAMETERS.items()) if re.search(pattern, name))
        target = re.compile(r"\{.*?\}").sub(lambda found: PLACEHOLDERS[found[0]], path)
        by_path.setdefault(path, []).append(Case(name, Request(method, f"{target}?{query}", body)))
    timed = [command for sequence in COMMANDS for command in sequence]
    for name in documented_commands(troupectl):
        if not any(command.startswith(name) for command in timed):
            left_out[name] = reason_not_to_time(name) or "missing from growth_cases.py"
    return ([by_path[path] for path in sorted(by_path, key=lambda path: (rank[path], path))]
            + [[Case(name, Request(*name.split())) for name in names] for names in MORE_REQUESTS]
            + [[Case(name) for name in names] for names in COMMANDS]), left_out
