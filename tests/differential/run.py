#!/usr/bin/env python3
"""Sends the same requests to Troupe and to Nacos, and compares the responses.

Starts one Troupe node per address. Changes data and switches in Nacos: use a disposable server.
Exits with 1 if a difference is not intended, or if a served route has no case.
"""

import argparse
import collections
import concurrent.futures
import importlib
import itertools
import json
import pathlib
import re
import secrets
import sys
import traceback

HERE = pathlib.Path(__file__).resolve().parent
sys.path += [str(HERE.parent / "process"), str(HERE.parent / "clients" / "plain")]

import general  # noqa: E402
import pages  # noqa: E402
from cluster import Cluster  # noqa: E402
from comparison import differences, matches  # noqa: E402
from session import CASES, Observation, Server, Session, decoded, pick  # noqa: E402

NOTHING = Observation("(nothing)", None, {}, (), False)
TROUPE_SETTLE_S = 0.2


def sign_in(session):
    """Makes the session the administrator's."""
    path = "/v3/auth/user/login" if session.version == 3 else "/v1/auth/login"
    answer = session.send(f"POST {path}",
                          {"username": "nacos", "password": session.server.password})
    session.headers["accessToken"] = str(pick(decoded(answer.body), "accessToken"))


def examine(address, given):
    """Finds out the major version of a Nacos, and whether it requires authentication."""
    host, _, port = address.rpartition(":")
    probe = Session(Server(host, int(port), True, 0, "", given.settle), "")
    version, status = 3, probe.send("GET /v3/admin/core/namespace/list").status
    if status == 404:
        version, status = 2, probe.send("GET /v1/cs/configs", {"dataId": "-", "group": "-"}).status
    if status == 0 or (status == 403 and not given.password):
        sys.exit(f"{address}: " + ("needs --password" if status else "does not respond"))
    return probe.server._replace(version=version, password=given.password if status == 403 else "")


def switch_off_probes(server):
    """Health would otherwise depend on timing, and on who listens at the registered ports."""
    session = Session(server, "")
    if server.password:
        sign_in(session)
    path = "/v3/admin/ns/ops/switches" if server.version == 3 else "/v1/ns/operator/switches"
    answer = session.send(f"PUT {path}", {"entry": "check", "value": "false"})
    assert answer.status == 200, f"cannot switch off health checks: {answer.body!r}"


def play(case, server, namespace):
    with Session(server, namespace) as session:
        try:
            if server.password:
                sign_in(session)
            case.play(session)
        except Exception:  # reported as a difference; the other cases continue
            session.record("the case failed", [server.port, traceback.format_exc(limit=-2)])
    return session


def reason(difference, nacos, troupe):
    """The id of the intended difference, or None."""
    pattern = matches(difference.path, nacos.intended)
    if pattern:
        return nacos.intended[pattern]
    return general.reason(difference, nacos.value, troupe.value)


class Report:
    def __init__(self, shows_intended):
        self.shows_intended = shows_intended
        self.known = pages.intended_differences()
        self.compared = 0
        self.unintended = 0  # requests
        self.intended = collections.Counter()  # requests, by their first reason
        self.routes = set()

    def add(self, name, of_nacos, of_troupe):
        self.routes |= of_troupe.routes
        for nacos, troupe in itertools.zip_longest(of_nacos.observations, of_troupe.observations,
                                                   fillvalue=NOTHING):
            found = [(each, reason(each, nacos, troupe)) for each in differences(
                nacos.value, troupe.value, "", nacos.volatile, nacos.ordered)]
            wrong = [(each, why) for each, why in found if why not in self.known]
            self.compared += 1
            self.unintended += bool(wrong)
            if found and not wrong:
                self.intended[found[0][1]] += 1
            self.show(f"{name}: {nacos.label}", found if self.shows_intended else wrong)

    def show(self, title, found):
        if found:
            print(title)
        for path, (each, why) in {each.path: (each, why) for each, why in found}.items():
            nacos, troupe = (json.dumps(value, ensure_ascii=False)[:300] for value in each[1:])
            print(f"    {path}{f' [{why}]' if why else ''}: Nacos {nacos}, Troupe {troupe}")

    def uncovered(self, servers):
        """The served routes without a case, among those that these servers have."""
        kinds = {(server.version == 3, bool(server.password)) for server in servers}
        return [route for route, pattern in pages.served_routes().items()
                if (" /v3/" in route, "/auth/" in route) in kinds
                and not any(re.fullmatch(pattern, each) for each in self.routes)]


def compare(nacos, names, report):
    cases = [case for case in CASES
             if nacos.version in case.versions and case.auth == bool(nacos.password)
             and (not names or any(name in name_of(case) for name in names))]
    with Cluster(1) as cluster, concurrent.futures.ThreadPoolExecutor(32) as pool:
        node = cluster.nodes[0]
        if nacos.password:
            node.flags += ["--auth", "--auth-token-key", secrets.token_hex(32),
                           "--auth-identity-key", "Troupe-Server",
                           "--auth-identity-value", secrets.token_hex(8)]
        cluster.start()
        troupe = nacos._replace(host=node.http_host, port=node.http_port, is_nacos=False,
                                settle_s=TROUPE_SETTLE_S)
        if nacos.password:
            Session(troupe, "").send("POST /v1/auth/users/admin", {"password": nacos.password})
        for server in (nacos, troupe):
            switch_off_probes(server)

        def start(case):
            namespace = "d" + secrets.token_hex(5)
            return case, [pool.submit(play, case, each, namespace) for each in (nacos, troupe)]

        together = [start(case) for case in cases if not case.alone]
        for case, sessions in itertools.chain(together, map(start, (c for c in cases if c.alone))):
            report.add(f"{nacos.version}.x {name_of(case)}", *(each.result() for each in sessions))


def name_of(case):
    return f"{case.play.__module__.removesuffix('_cases')}.{case.play.__name__}"


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("addresses", nargs="+", metavar="HOST:PORT", help="a standalone Nacos")
    parser.add_argument("--password", default="", help="of the user nacos, where one is required")
    parser.add_argument("--only", action="append", metavar="TEXT", help="cases with it in the name")
    parser.add_argument("--intended", action="store_true", help="also print intended differences")
    parser.add_argument("--settle", type=float, default=2, metavar="SECONDS",
                        help="how long Nacos may take to show a write")
    given = parser.parse_args()
    for path in sorted(HERE.glob("*_cases.py")):
        importlib.import_module(path.stem)
    servers = [examine(address, given) for address in given.addresses]
    report = Report(given.intended)
    for server in servers:
        compare(server, given.only, report)
    uncovered = [] if given.only else report.uncovered(servers)
    for route in uncovered:
        print(f"no case for {route}")
    for name, count in report.intended.most_common():
        print(f"intended: {name}: {count}")
    print(f"{report.compared} requests compared, {report.unintended} differences, "
          f"{report.intended.total()} intended differences")
    return 1 if report.unintended or uncovered else 0


if __name__ == "__main__":
    sys.exit(main())
