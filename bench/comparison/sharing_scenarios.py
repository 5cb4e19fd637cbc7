"""sharing_scenarios: the part of bench/workers that shares a backlog between workers or tenants."""

import asyncio
import contextlib
import itertools
import re
import time
from collections.abc import Iterator

from comparison import clusters, sdks
from comparison.actor_scenarios import Run
from comparison.worker_cluster import WorkerCluster, call
from comparison.worker_scenarios import troupe_in

STEP_SECONDS = 0.1
BURST = 160
OUTAGE = 400
MANY = 10_000
QUIET_TENANTS = 7
STARTS_AT_ONCE = 200
SECONDS_MAX = 300


@contextlib.contextmanager
def with_workers(run: Run, count: int, concurrency: int = 4096) -> Iterator[WorkerCluster]:
    (run.directory / "steps").write_text("")
    command = [sdks.PYTHON, sdks.APPS / "sharing.py", run.directory / "steps", concurrency]
    with troupe_in(run, "Python", {"Python": command}) as cluster:
        for number in range(1, count):
            cluster.start_worker(f"worker-{number}")
        yield cluster


def start(cluster: WorkerCluster, workflow: str, count: int, seconds: float,
          tenant: str = "busy") -> None:
    async def send(numbers: range) -> None:
        await asyncio.gather(*(
            call(cluster.address, f"/actors/v1/bench/{workflow}/{tenant}:{number}/start",
                 {"tenant": tenant, "seconds": seconds}) for number in numbers))

    for first in range(0, count, STARTS_AT_ONCE):
        asyncio.run(send(range(count)[first:first + STARTS_AT_ONCE]))


def steps_of(run: Run, tenant: str = "busy") -> list[tuple[float, float]]:
    """When each began and ended."""
    text = (run.directory / "steps").read_text()
    return [(float(began), float(ended))
            for began, ended in re.findall(rf"{tenant} (\S+) (\S+)\n", text)]


def drain(cluster: WorkerCluster) -> int:
    """Waits until no run is running, and returns how many are stuck."""
    for _ in range(SECONDS_MAX):
        time.sleep(1)
        metrics = clusters.answers(f"http://{cluster.address}/metrics") or b""
        runs = dict(re.findall(rb'troupe_app_runs\{.*phase="(\w+)".* (\d+)', metrics))
        if metrics and not int(runs.get(b"running", 0)):
            return int(runs.get(b"stuck", 0))
    raise SystemExit(f"the runs have not ended within {SECONDS_MAX} s")


def burst_seconds(run: Run, workers: int) -> float:
    with with_workers(run, workers) as cluster:
        began = time.time()
        start(cluster, "serial", BURST, STEP_SECONDS)
        run.found.add(f"burst on {workers}: stuck runs", drain(cluster), at_most=0)
        return max(ended for _, ended in steps_of(run)) - began


def outage(run: Run) -> None:
    with with_workers(run, 1) as cluster:
        cluster.end("worker")
        start(cluster, "serial", OUTAGE, STEP_SECONDS)
        cluster.start_worker("worker")
        run.found.add(f"stuck runs of {OUTAGE} after an outage", drain(cluster), at_most=0)


def quiet_tenant(run: Run, workflow: str, concurrency: int) -> None:
    step_seconds = 0.25
    with with_workers(run, 1, concurrency) as cluster:
        start(cluster, workflow, MANY, step_seconds)
        for tenant in (f"quiet{number}" for number in range(QUIET_TENANTS)):
            asked = time.time()
            start(cluster, workflow, 1, step_seconds, tenant)
            cluster.wait_until(lambda: steps_of(run, tenant), "the quiet tenant's step has run")
            run.found.add(f"wait of a quiet tenant behind {MANY:,} {workflow} runs / one step",
                          (steps_of(run, tenant)[0][0] - asked) / step_seconds, at_most=3)


def waiting_steps(run: Run) -> None:
    with with_workers(run, 3) as cluster:
        start(cluster, "waiting", MANY, 45)
        drain(cluster)
        changes = sorted(change for step in steps_of(run) for change in zip(step, (1, -1)))
        run.found.add("steps that wait at once", max(itertools.accumulate(by for _, by in changes)),
                      at_least=MANY)


def sharing(run: Run) -> None:
    for _ in range(run.args.rounds):
        run.found.add("rate of a burst on four workers / one",
                      burst_seconds(run, 1) / burst_seconds(run, 4), at_least=3.2)
        outage(run)
        quiet_tenant(run, "serial", concurrency=4096)
        quiet_tenant(run, "waiting", concurrency=4)
        waiting_steps(run)
