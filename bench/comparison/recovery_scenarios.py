"""recovery_scenarios: what it costs to back up, restore and repair many tiny groups of a kind.

Each job is measured in CPU time of all nodes and of troupectl, until the cluster is idle again.
"""

import contextlib
import http.client
import json
import pathlib
import resource
import shutil
import subprocess
import threading
import time
import types
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from comparison import clusters
from comparison.actor_scenarios import Results
from comparison.contest import Contest
from comparison.target_loads import Loads
from comparison.target_systems import NOW, Systems
from comparison.workflow_scenarios import progress

TARGETS = {"backup": 1, "restore": 3, "replacement": 3}  # times the creation
BASE_GROUPS = 1000
GROWTH_MAX = 1.3  # of the cost of each group, against BASE_GROUPS
DISK_MAX = 2
CLIENTS = 128
JOB_SECONDS = 3600
IDLE_SECONDS = 3
IDLE_SHARE = 0.1  # of a core, for all nodes together
REPLACED = 3


class TenantCluster(clusters.Troupe):
    """Runs examples/tenants, in which a tenant with one note has two keys."""

    ready_seconds = JOB_SECONDS

    def __init__(self, systems: Systems, placed: bool) -> None:
        apps = systems.apps(NOW)
        super().__init__(types.SimpleNamespace(trouped=apps / "troupe-bench-tenants"),
                         systems.new_directory())
        self.troupectl, self.placed = apps / "troupectl", placed
        self.unmeasured = 0.0  # CPU seconds

    def wait_ready(self) -> None:
        super().wait_ready()
        if self.placed:
            self.ctl("placement", "enable")

    def ctl(self, *words: object) -> None:
        done = subprocess.run(
            [self.troupectl, "--endpoints", ",".join(self.endpoints), "--timeout", "60",
             *map(str, words)], capture_output=True, text=True, timeout=JOB_SECONDS, check=False)
        if done.returncode != 0:
            raise SystemExit(f"troupectl {words[0]}: {done.stderr[-2000:]}")

    def connect(self, node: int = 1) -> contextlib.closing[http.client.HTTPConnection]:
        return contextlib.closing(http.client.HTTPConnection(self.client_address(node), timeout=90))

    def for_tenants(self, count: int, method: str, path: str = "", body: str = "") -> None:
        def send(first: int) -> None:
            with self.connect() as link:
                for number in range(first, count, CLIENTS):
                    link.request(method, f"/admin/v1/groups/tenant:{number}{path}?timeout_ms=60000",
                                 body)
                    response = link.getresponse()
                    if (text := response.read()) and response.status != 200:
                        raise SystemExit(f"{method} of tenant {number}: {text!r}")

        with ThreadPoolExecutor(CLIENTS) as pool:
            list(pool.map(send, range(CLIENTS)))

    def has_all_voters(self, count: int) -> bool:
        """Asking costs CPU time, so it is done only when the cluster is idle."""
        with self.connect(REPLACED) as link:
            link.request("GET", "/admin/v1/groups")
            groups = json.load(link.getresponse())["groups"]
        return count == sum("kind" in group and sum(one["voter"] for one in group["members"]) == 3
                            for group in groups)

    def cpu_seconds(self) -> float:
        """A node that was killed is a child that has ended, like troupectl."""
        ended = resource.getrusage(resource.RUSAGE_CHILDREN)
        return float(self.usage()["cpu_us"] / 1e6 + ended.ru_utime + ended.ru_stime)

    def wait_until_idle(self) -> None:
        for _ in range(JOB_SECONDS // IDLE_SECONDS):
            before = self.cpu_seconds()
            time.sleep(IDLE_SECONDS)
            if self.cpu_seconds() - before < IDLE_SHARE * IDLE_SECONDS:
                return
        raise SystemExit("the cluster does not become idle")

    def disk_bytes(self) -> int:
        """Of the fullest node."""
        used = dict.fromkeys(self.nodes, 0)
        for node in self.nodes:
            with contextlib.suppress(FileNotFoundError):  # the node is running
                for path in self.data(node).rglob("*"):
                    with contextlib.suppress(FileNotFoundError):
                        used[node] += path.stat().st_blocks * 512
        return max(used.values())

    def replace_node(self, count: int) -> None:
        self.kill(REPLACED)
        shutil.rmtree(self.data(REPLACED))
        self.options.append("--join")
        self.start(REPLACED)
        self.ctl("member", "replace", REPLACED)
        for _ in range(JOB_SECONDS // IDLE_SECONDS):
            self.wait_until_idle()
            asked = self.cpu_seconds()
            is_done = self.has_all_voters(count)
            self.unmeasured += self.cpu_seconds() - asked
            if is_done:
                return
        raise SystemExit("the new node does not vote in all groups")


@contextlib.contextmanager
def watching_disk(cluster: TenantCluster, peaks: list[int]) -> Iterator[None]:
    stopped = threading.Event()

    def watch() -> None:
        while not stopped.wait(0.5):
            peaks.append(cluster.disk_bytes())

    thread = threading.Thread(target=watch)
    thread.start()
    try:
        yield
    finally:
        stopped.set()
        thread.join()


def measure(systems: Systems, count: int, placed: bool) -> Results:
    found: Results = {}
    peaks: list[int] = []

    def job(name: str, cluster: TenantCluster, run: Callable[[], None]) -> None:
        cluster.wait_until_idle()
        began, before = time.monotonic(), cluster.cpu_seconds()
        with watching_disk(cluster, peaks if name in TARGETS else []):
            run()
            found[f"{name}, s"] = time.monotonic() - began
            cluster.wait_until_idle()
        found[f"{name}, CPU s"] = cluster.cpu_seconds() - before - cluster.unmeasured
        progress(f"{name} of {count} groups: {found[f'{name}, s']:.1f} s, "
                 f"{found[f'{name}, CPU s']:.1f} CPU s")

    file = pathlib.Path(systems.directory) / "tenants.backup"
    with TenantCluster(systems, placed) as source:
        job("creation", source, lambda: source.for_tenants(count, "PUT"))
        source.for_tenants(count, "POST", "/command", "a note")
        source_bytes = source.disk_bytes()
        job("backup", source, lambda: source.ctl("backup", file))
        job("replacement", source, lambda: source.replace_node(count))
    with TenantCluster(systems, placed) as target:
        job("restore", target, lambda: target.ctl("restore", file))
    found["peak disk use / source"] = max(peaks) / source_bytes
    return found


def recovery(contest: Contest, systems: Systems, _: Loads) -> None:
    """The jobs of a round share their clusters, so each ratio is within one run."""
    groups = systems.args.groups
    for choice in systems.args.placement:
        placed, mode = choice == "with", f"{choice} placement"
        base, full = (f"{count} groups {mode}" for count in (BASE_GROUPS, groups))
        for name, count in {base: BASE_GROUPS, full: groups}.items():
            contest.record(name, [measure(systems, count, placed) for _ in range(contest.rounds)])
        created = contest.values(full, "creation, CPU s")
        for job, target in TARGETS.items():
            used = contest.values(full, f"{job}, CPU s")
            contest.judge(f"{job} / creation, {full}",
                          [one / other for one, other in zip(used, created)], at_most=target)
            contest.judge(f"{job}, {full} / {BASE_GROUPS} groups",
                          [one / other
                           for one, other in zip(used, contest.values(base, f"{job}, CPU s"))],
                          at_most=round(GROWTH_MAX * groups / BASE_GROUPS, 1))
        contest.judge(f"peak disk use / source, {full}",
                      contest.values(full, "peak disk use / source"), at_most=DISK_MAX)
