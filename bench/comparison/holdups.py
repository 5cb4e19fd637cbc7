"""holdups: three nodes that note for how long the thread that applies is kept from its next round.

With --threads 1 one thread serves the sockets and runs the actors, the processors among them. So
whatever holds up apply on that thread makes one of its rounds long. holdups.c times each round and
leaves out what the kernel counts as waiting for a core. The rest is the thread's own work, apply
included, and time blocked on a lock or the disk.

A batch may also wait for the state store while the thread is free. The node's own figure of the
longest batch covers that. It is wall time, looks back ten seconds, and needs a quiet machine.
"""

import collections
import contextlib
import json
import pathlib
import re
import subprocess
import threading
import time
import urllib.request
from collections.abc import Iterator
from typing import Any

from comparison import build, clusters

LIMIT_MS = 10
Figures = dict[str, Any]


class Watched(clusters.Troupe):
    def __init__(self, programs: build.Programs, directory: pathlib.Path) -> None:
        super().__init__(programs, directory, ["--threads=1"])
        self.library = directory.with_suffix(".so").resolve()
        self.phases: list[tuple[str, float, float]] = []
        self.batches: dict[tuple[str, int], list[float]] = collections.defaultdict(list)
        source = pathlib.Path(__file__).with_suffix(".c")
        subprocess.run(["cc", "-O2", "-shared", "-fPIC", "-o", self.library, source], check=True)

    def command(self, node: int) -> list[object]:
        return ["env", f"LD_PRELOAD={self.library}", f"HOLDUPS={self.directory}/holdups-{node}",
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
            self.batches[phase, node] += [1e3 * float(seconds) for seconds in found]

    def holdups(self) -> list[Figures]:
        found = []
        for name, began, ended in self.phases:
            for node in clusters.NODES:
                lines = (self.directory / f"holdups-{node}").read_text().splitlines()
                noted = ([int(ns) / 1e6 for ns in line.split()] for line in lines)
                rounds = [(running, blocked) for end, running, blocked in noted
                          if began <= end / 1e3 <= ended]
                found.append({"phase": name, "node": node, "seconds": ended - began,
                              "batch_ms": max(self.batches[name, node], default=0),
                              "over_limit": sum(sum(one) > LIMIT_MS for one in rounds),
                              "longest_ms": max((sum(one) for one in rounds), default=0),
                              "running_ms": max((one[0] for one in rounds), default=0),
                              "blocked_ms": max((one[1] for one in rounds), default=0)})
        return found

    def load(self, *options: object) -> list[str]:
        return [str(part) for part in (
            self.programs.troupe_bench, "--endpoints", ",".join(self.peer_endpoints),
            "--warmup", 0, "--output", "json", *options)]

    def ctl(self, *words: object) -> Figures:
        command = (self.programs.trouped.with_name("troupectl"), "--endpoints",
                   ",".join(self.endpoints), "--output", "json", *words)
        return dict(json.loads(subprocess.check_output([str(part) for part in command])))

    def hashes(self) -> set[str]:
        """Of the key-value group at each node, once all have applied the same."""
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
    """Runs a load of a few seconds again and again, and counts."""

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


def text_of(holdups: list[Figures]) -> str:
    return "\n".join(
        "{phase:16} {seconds:5.0f} s, node {node}: longest round {longest_ms:5.1f} ms (running "
        "{running_ms:.1f}, blocked {blocked_ms:.1f}), {over_limit} over the limit; longest "
        "batch {batch_ms:.1f} ms".format(**one)
        for one in holdups)
