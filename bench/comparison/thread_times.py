"""thread_times: the CPU time of a node's threads under a load, and the rates that they allow.

The bounds assume that an operation costs the same on more cores. The worker host runs on the I/O
threads, so it allows at least the rate that a single I/O thread would.
"""

import collections
import contextlib
import pathlib
import re
import subprocess
from collections.abc import Mapping
from typing import Any

from comparison.actor_scenarios import Results
from comparison.contest import Load

CORES = 16
SAMPLE_US = 2_000
SHARE_MIN = 0.005
# The two parts of a worker host that run on one thread at a time, by the frames that show them.
HOST_PARTS = {"the worker host's loop": "worker_host::step",
              "the worker host's mutex": "durable::(dispatcher|relay|waiting_calls)::"}


def read(pid: int) -> dict[tuple[str, str], float]:
    """Microseconds by a thread's name and ID. The I/O threads have the name of the program."""
    found: dict[tuple[str, str], float] = {}
    program = pathlib.Path(f"/proc/{pid}/comm").read_text()
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError):  # it has exited
            name, times = (task / "comm").read_text(), (task / "schedstat").read_text()
            found["I/O" if name == program else name.strip(), task.name] = (
                int(times.split()[0]) / 1e3)
    return found


def bounds(us: Mapping[str, float], host_us: Mapping[str, float], shards: int) -> Results:
    """Operations per second, from the microseconds that one costs each kind of thread. `host_us`
    has the parts of them in the worker host, which all shards of an app share."""
    serial_us = {f"{CORES} cores": sum(us.values()) / CORES,
                 "applying": us.get("processors", 0) / min(shards, CORES // 2),
                 "the log writer": us.get("log_writer", 0), "write-back": us.get("write_back", 0),
                 **host_us}
    return {f"bound from {name}, per second": 1e6 / one for name, one in serial_us.items() if one}


def host_samples(stacks: str, function: str) -> collections.Counter[int]:
    """By process, from the output of `perf script`. A lambda of the function does not count,
    because it may run later."""
    frame = re.compile(rf"^\s*\w+ [\w:]*{function}[\w~]*$", re.MULTILINE)
    return collections.Counter(int(stack.split()[0]) for stack in stacks.split("\n\n")
                               if frame.search(stack))


def worker_host_us(load: Load, cluster: Any, pids: list[int]) -> dict[str, float]:
    """CPU time per operation in the busiest worker host. It has no thread of its own, so this
    samples stacks. perf records for as long as `cat` runs."""
    data = cluster.directory / "perf.data"
    with subprocess.Popen(["perf", "record", "-qNB", "--no-bpf-event", "-e", "cpu-clock",
                           "-c", str(1_000 * SAMPLE_US), "--call-graph", "dwarf,16384", "-o", data,
                           "-p", ",".join(map(str, pids)), "sh", "-c", "echo; exec cat"],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as perf:
        if not (perf.stdout and perf.stdout.readline()):
            raise SystemExit("perf cannot record; run as root in a network namespace that has only "
                             "loopback, or omit --perf")
        results = load(cluster)
    stacks = subprocess.check_output(
        ["perf", "script", "--no-inline", "-F", "pid,ip,sym", "-i", data], text=True)
    samples = {part: host_samples(stacks, function) for part, function in HOST_PARTS.items()}
    if not all(samples.values()):
        raise SystemExit("perf found no stack of the worker host; trouped must have its symbols")
    return {part: SAMPLE_US * max(counts.values()) / results["requests"]
            for part, counts in samples.items()}


def by_thread(load: Load, shards: int, samples_stacks: bool) -> Load:
    """Adds the shares and bounds of the node that used most CPU time."""
    def measure(cluster: Any) -> Results:
        before = {pid: read(pid) for pid in map(cluster.pid, cluster.nodes)}
        results = load(cluster)
        nodes = []
        for pid, earlier in before.items():
            us: dict[str, float] = collections.defaultdict(float)
            for thread, used in read(pid).items():
                us[thread[0]] += (used - earlier.get(thread, 0)) / results["requests"]
            nodes.append(us)
        us = max(nodes, key=lambda node: sum(node.values()))
        total = results["busiest node's CPU us each"] = sum(us.values())
        results["rate with a single I/O thread"] = 1e6 / us["I/O"]
        host_us = worker_host_us(load, cluster, list(before)) if samples_stacks else {}
        shares = {f"% in {name}": 100 * used / total
                  for name, used in (us | host_us).items()
                  if used > SHARE_MIN * total}
        return results | shares | bounds(us, host_us, shards)
    return measure
