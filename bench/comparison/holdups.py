"""holdups: three nodes that record how long the apply thread is delayed between loop rounds.

With --threads 1, one thread serves the sockets and runs the actors, including the processors.
Anything that delays apply on that thread therefore makes one of its rounds long. holdups.c records
the rounds, and rounds.py attributes their time.

A batch may also wait for the state store while the thread is free. The node's longest-batch metric
covers that. It is wall time over the last ten seconds, and needs an idle machine."""

import collections
import contextlib
import json
import pathlib
import re
import subprocess
import tempfile
import threading
import time
import urllib.request
from collections.abc import Iterator
from typing import Any

from comparison import build, clusters, rounds

CAUSES_SHOWN = 8
Results = dict[str, Any]


class Watched(clusters.Troupe):
    def __init__(self, programs: build.Programs, directory: pathlib.Path) -> None:
        super().__init__(programs, directory, ["--threads=1"])
        self.library = directory.with_suffix(".so").resolve()
        # In memory, because writing to disk would delay the observed thread.
        self.records = {node: tempfile.NamedTemporaryFile(dir="/dev/shm")
                        for node in clusters.NODES}
        self.phases: list[tuple[str, float, float]] = []
        self.batches: dict[str, list[float]] = collections.defaultdict(list)
        source = pathlib.Path(__file__).with_suffix(".c")
        subprocess.run(["cc", "-O2", "-shared", "-fPIC", "-o", self.library, source], check=True)

    def command(self, node: int) -> list[object]:
        return ["env", f"LD_PRELOAD={self.library}", f"HOLDUPS={self.records[node].name}",
                *super().command(node)]

    @contextlib.contextmanager
    def phase(self, name: str) -> Iterator[None]:
        began = time.monotonic()
        over = threading.Event()

        def watch() -> None:
            while not over.wait(3):
                self.note_batches(name)

        watcher = threading.Thread(target=watch)
        watcher.start()
        try:
            yield
        finally:
            over.set()
            watcher.join()
        self.note_batches(name)
        self.phases.append((name, began, time.monotonic()))

    def note_batches(self, phase: str) -> None:
        for node in clusters.NODES:
            text = clusters.answers(f"http://{self.client_address(node)}/metrics") or b""
            found = re.findall(rb"^troupe_group_apply_longest_seconds\S* (\S+)", text, re.M)
            self.batches[phase] += [1e3 * float(seconds) for seconds in found]

    def holdups(self) -> list[Results]:
        """For each phase, over all nodes."""
        noted = [one for record in self.records.values()
                 for one in rounds.read(pathlib.Path(record.name), self.programs.trouped)]
        return [{"phase": name, "seconds": ended - began,
                 "batch_ms": max(self.batches[name], default=0),
                 **rounds.figures_of([one for one in noted if began <= one.end_s <= ended])}
                for name, began, ended in self.phases]

    def load(self, *options: object) -> list[str]:
        return [str(part) for part in (
            self.programs.troupe_bench, "--endpoints", ",".join(self.peer_endpoints),
            "--warmup", 0, "--output", "json", *options)]

    def ctl(self, *words: object) -> Results:
        command = (self.programs.trouped.with_name("troupectl"), "--endpoints",
                   ",".join(self.endpoints), "--output", "json", *words)
        return dict(json.loads(subprocess.check_output([str(part) for part in command])))

    def hashes(self) -> set[str]:
        """The key-value group's hash on each node, once all have applied the same index."""
        end = time.monotonic() + 60
        while len({self.group(node)["applied"] for node in clusters.NODES}) > 1:
            if time.monotonic() > end:
                raise SystemExit("the nodes do not reach the same index")
            time.sleep(0.1)
        found = set()
        for endpoint in self.endpoints:
            url = f"http://{endpoint}/admin/v1/groups/kv/content"
            with urllib.request.urlopen(url, timeout=70) as answer:
                found.add(json.load(answer)["hash"])
        return found


class Writers:
    """Repeats a load of a few seconds, and counts writes and errors."""

    def __init__(self, command: list[str]) -> None:
        self.command = command
        self.writes = 0
        self.errors: collections.Counter[str] = collections.Counter()
        self.is_ending = False
        self.thread = threading.Thread(target=self.run)

    def __enter__(self) -> "Writers":
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.check()
        self.is_ending = True
        self.thread.join()

    def check(self) -> None:
        if not self.thread.is_alive():
            raise SystemExit("the load has ended")

    def run(self) -> None:
        while not self.is_ending:
            found = json.loads(subprocess.check_output(self.command))
            self.writes += found["operations"]
            self.errors.update(found["errors"])


def text_of(holdups: list[Results]) -> str:
    lines = []
    for phase in holdups:
        lines.append(
            "{phase}, {seconds:.0f} s\n"
            "  wall time: longest round {wall_ms:.1f} ms, {wall_over_limit} over the limit; "
            "longest batch {batch_ms:.1f} ms\n"
            "  running or blocked: longest round {own_ms:.1f} ms, {own_over_limit} over the limit; "
            "running {running_ms:.1f} ms, blocked {blocked_ms:.1f} ms (net {net_blocked_ms:.1f})\n"
            "  sampled in code for snapshots and backups: {snapshot_total_ms} of "
            "{sampled_total_ms} ms, at most {snapshot_ms} in a round".format(**phase))
        lines += ["  {rounds:4} up to {longest_ms:4.1f} ms: {cause}".format(**one)
                  for one in phase["causes"][:CAUSES_SHOWN]]
    return "\n".join(lines)
