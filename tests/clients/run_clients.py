#!/usr/bin/env python3
"""Runs the public Nacos clients, unmodified and in parallel, against three nodes.

run_clients.py [--counts FILE] [--except] [NAME…]

NAME is a prefix of a client's name: java, or "java 2.5.2".

Each client takes the steps that its users take; then every node is killed and restarted, then each
is shut down gracefully and restarted. Prints one line per check; writes "passed failed" to FILE. A
client that cannot be installed is skipped, or fails with CI=true.
"""

import argparse
import concurrent.futures
import contextlib
import datetime
import os
import pathlib
import shutil
import sys
import threading
import time
from typing import NamedTuple

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "process"))

import generated_client  # noqa: E402
import generated_clients  # noqa: E402
import generated_requests  # noqa: E402
import installed  # noqa: E402
import maintainer_client  # noqa: E402
import manual  # noqa: E402
from catalogue import switch_off_probes  # noqa: E402
from client_walk import ClientWalk  # noqa: E402
from cluster import Cluster  # noqa: E402
from dubbo_walk import DubboWalk  # noqa: E402
from guarded import Guarded  # noqa: E402
from nginx_walk import NginxWalk, install_with_nginx  # noqa: E402
from npm_walk import NpmWalk  # noqa: E402
from spring_walk import SpringWalk  # noqa: E402
from trouble_walk import TroubleWalk  # noqa: E402

LOGS = installed.WHERE / "logs"
LOOK_S = 0.2
# The Python client registers again only at a check every 30 s, and each of the six restarts can
# make it miss one. So the grace period has to outlast all restarts, however slow the machine is.
# Walk.is_back() checks that the client does register again.
FLAGS = ("--ephemeral-grace-ms", "600000")


class Client(NamedTuple):
    name: str
    install: object  # returns the command that starts a program with it
    walk: type
    lacks: tuple = ()  # features that it does not have or does not guarantee
    troubled: bool = False  # takes the TroubleWalk, too


JAVA_LACKS = ("search", "python", "moves at once")
# One version is enough for the longest steps.
OLD_JAVA_LACKS = ("since 3", "3,100", *JAVA_LACKS)
NOT_JAVA = ("java", "crowd", "update", "listens at once", "3,100", "since 3")
# Python claims to read 100 MB, but reads only 4. It checks its subscriptions every 30 s.
PYTHON_LACKS = ("one", "search", "9 MB", "soon", "moves at once", *NOT_JAVA)
CLIENTS = (
    Client("java 2.0.4", lambda: installed.java("2.0.4"), ClientWalk,
           ("batch", "tag", "persistent by gRPC", *OLD_JAVA_LACKS)),
    Client("java 2.5.2", lambda: installed.java("2.5.2"), ClientWalk,
           ("other troubles", *OLD_JAVA_LACKS), True),
    Client("java 3.3.1", lambda: installed.java("3.3.1"), ClientWalk, ("crowd", *JAVA_LACKS), True),
    Client("go 2.3.6", installed.go, ClientWalk,
           ("deregister_some", "hears_removal", "persistent by gRPC", "python", *NOT_JAVA), True),
    Client("python 2.0.11", lambda: installed.python("2.0.11"), ClientWalk, PYTHON_LACKS),
    Client("python 3.2.0", lambda: installed.python("3.2.0"), ClientWalk, PYTHON_LACKS, True),
    Client("spring", installed.spring, SpringWalk),
    Client("dubbo", installed.dubbo, DubboWalk),
    Client("npm 2.6.3", installed.npm, NpmWalk),
)
ALONE = (generated_client, *generated_clients.LANGUAGES, generated_clients.ManualExample(),
         generated_requests, maintainer_client)


class Report:
    """Prints one line per check; thread-safe."""

    def __init__(self):
        self.passed = 0
        self.failed = 0
        self.failing = set()  # names of clients
        self.writing = threading.Lock()

    def record(self, result, client, claim, seconds=None):
        took = "" if seconds is None else f" ({seconds:.1f} s)"
        with self.writing:
            self.passed += result == "ok"
            if result == "failed":
                self.failed += 1
                self.failing.add(client)
                if path := os.environ.get("TROUPE_RERUNS"):
                    with open(path, "a", encoding="utf-8") as reruns:
                        reruns.write(f"./test clients '{client}'\n")
            if result == "skipped" and (path := os.environ.get("TROUPE_SKIPPED")):
                with open(path, "a", encoding="utf-8") as skipped:
                    skipped.write(f"client {client}: {claim}\n")
            print(f"{result:8}{client:15}{claim}{took}", flush=True)

    def check(self, client, claim, act):
        """Returns whether `act` passed."""
        begin = time.monotonic()
        try:
            act()
        except Exception as failure:  # the other checks continue after any failure
            self.record("failed", client, f"{claim}: {type(failure).__name__} {str(failure)[:600]}",
                        time.monotonic() - begin)
            return False
        self.record("ok", client, claim, time.monotonic() - begin)
        return True


class Kept:
    """Watches the lasting instances on every node that is ready."""

    def __init__(self, walks):
        self.walks = walks
        self.gone = {}  # where an instance was missed first
        self.ended = threading.Event()
        self.thread = threading.Thread(target=self._look, daemon=True)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.thread.join()

    def _look(self):
        while not self.ended.wait(LOOK_S):
            for node in self.walks[0].cluster.nodes:
                if node.get_json("/health/ready") is None:
                    continue
                for each in self.walks:
                    if not each.is_kept(node):
                        self.gone.setdefault(each.name, f"not on node {node.id} at "
                                             f"{datetime.datetime.now():%T.%f}")

    def is_whole(self, name):
        assert name not in self.gone, self.gone[name]


def install(clients, report):
    """Returns the clients that could be installed, with the commands of their drivers."""
    there = []
    installed.prepare()
    with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
        for client, command in [(c, pool.submit(c.install)) for c in clients]:
            try:
                there.append((client, command.result()))
            except installed.Unavailable as lacking:
                report.record("failed" if os.environ.get("CI") == "true" else "skipped",
                              client.name, f"cannot be installed: {lacking}")
    return there


def take_steps(one, report):
    """Returns whether the first step passed. If so, all others run, even if some fail."""
    first, *others = one.steps(alone=False)
    if not report.check(one.name, first.claim, lambda: first(one)):
        return False
    for step in others:
        report.check(one.name, step.claim, lambda s=step: s(one))
    return True


def in_parallel(walks, act):
    """The result of `act` for each walk, in order."""
    with concurrent.futures.ThreadPoolExecutor(len(walks)) as pool:
        return list(pool.map(act, walks))


def disturb(cluster, walks, report):
    """Kills each node, then shuts each down gracefully, so every client's node is affected."""
    change = 0
    for how, end in (("is killed", lambda node: node.kill()),
                     ("is shut down", lambda node: node.terminate())):
        for node in cluster.nodes:
            end(node)
            change += 1
            claim = f"node {node.id} {how}: receives changes within 5 s"
            in_parallel(walks, lambda w, c=claim, n=change:
                        report.check(w.name, c, lambda: w.check_while_down(n)))
            node.start()
            cluster.wait_ready([node])


def see_kept(cluster, walks, report):
    with Kept(walks) as kept:
        disturb(cluster, walks, report)
        in_parallel(walks, lambda w: report.check(
            w.name, "is registered again, and receives instances, within 45 s", w.is_back))
    for each in walks:
        report.check(each.name, "its instance was on every node all the time",
                     lambda w=each: kept.is_whole(w.name))


def keep_logs(nodes, walks, report):
    """Keeps the logs of the clients with a failed check, and those of the nodes."""
    for each in walks:
        if each.name in report.failing:
            for program in each.programs:
                shutil.copytree(program.directory, LOGS / each.name / program.directory.name)
            for node in nodes:
                shutil.copy(node.log, LOGS)


def take_troubles(client, command, report, kind=TroubleWalk):
    """Takes a walk whose steps start their own nodes."""
    with kind(client.name, command, None, lacks=client.lacks) as walk:
        for step in walk.steps(alone=False):
            report.check(walk.name, step.claim, lambda s=step: s(walk))
        keep_logs([], [walk], report)


def run(clients, report):
    there = clients and install(clients, report)
    if not there:
        return
    shutil.rmtree(LOGS, ignore_errors=True)
    with contextlib.ExitStack() as stack:
        beside = stack.enter_context(concurrent.futures.ThreadPoolExecutor(len(there)))
        cluster = stack.enter_context(Cluster(3, FLAGS))
        cluster.start()
        switch_off_probes(cluster.nodes[0])
        guarded = stack.enter_context(Guarded())
        guarded.start()
        walks = [stack.enter_context(client.walk(client.name, command, cluster, guarded,
                                                 client.lacks)) for client, command in there]
        connected = in_parallel(walks, lambda w: take_steps(w, report))
        going = [each for each, is_connected in zip(walks, connected) if is_connected]
        for each in going:
            for step in each.steps(alone=True):
                report.check(each.name, step.claim, lambda w=each, s=step: s(w))
            if each.name in manual.PROGRAMS:
                report.check(each.name, "the program in the manual works",
                             lambda n=each.name: manual.PROGRAMS[n](cluster))
        # From here on the walks mostly wait.
        troubles = [beside.submit(take_troubles, client, command, report)
                    for client, command in there if client.troubled]
        if going:
            see_kept(cluster, going, report)
            in_parallel(going, lambda w: report.check(w.name, w.end_claim, w.end))
        keep_logs(cluster.nodes, walks, report)
    for each in troubles:
        each.result()
    if LOGS.exists():
        print(f"logs are in {LOGS}")


def check_alone(modules, report):
    """Runs clients that start their own node and have one check."""
    by_name = {module.NAME: module for module in modules}
    clients = [Client(module.NAME, module.install, None) for module in modules]
    for client, command in clients and install(clients, report):
        module = by_name[client.name]
        report.check(module.NAME, module.CLAIM, lambda m=module, c=command: m.check(c))


def check_behind_nginx(report):
    for client, command in install([Client("nginx", install_with_nginx, NginxWalk)], report):
        take_troubles(client, command, report, NginxWalk)


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--counts", type=pathlib.Path)
    parser.add_argument("--except", dest="inverts", action="store_true",
                        help="run all clients but the named ones")
    parser.add_argument("names", nargs="*")
    given = parser.parse_args()
    report = Report()

    def is_chosen(name):
        return not given.names or name.startswith(tuple(given.names)) != given.inverts

    run([client for client in CLIENTS if is_chosen(client.name)], report)
    check_alone([module for module in ALONE if is_chosen(module.NAME)], report)
    if is_chosen("nginx"):
        check_behind_nginx(report)
    if given.counts:
        given.counts.write_text(f"{report.passed} {report.failed}\n", encoding="utf-8")
    return 1 if report.failed else 0


if __name__ == "__main__":
    sys.exit(main())
