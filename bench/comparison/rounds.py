"""rounds: reads what holdups.c recorded, and says where the time of each round went.

running   CPU time
blocked   asleep on a lock or the disk
  net     less the time in which the holder of that lock was waiting for a core
no core   ready while another thread ran, or stolen by the host of a virtual machine
"""

import collections
import dataclasses
import pathlib
import re
import subprocess
from collections.abc import Iterable
from typing import Any

LIMIT_MS = 10
SAMPLE_MS = 4
# Functions for snapshots, backups and log compaction. Their bytes pass through the common socket
# code, so that part shows only in the running time.
SNAPSHOT_WORK = re.compile(r"troupe::.*(snapshot|compact|export|install|backup)")
Stack = list[str]


@dataclasses.dataclass
class Round:
    end_s: float
    wall_ms: float
    running_ms: float
    blocked_ms: float
    starved_ms: float
    faults: int
    samples: list[Stack] = dataclasses.field(default_factory=list)
    wait_ms: float = 0
    awaited: str = ""
    waiter: Stack = dataclasses.field(default_factory=list)

    @property
    def own_ms(self) -> float:
        return self.running_ms + self.blocked_ms

    @property
    def net_blocked_ms(self) -> float:
        return self.blocked_ms - self.starved_ms

    @property
    def snapshot_ms(self) -> int:
        return SAMPLE_MS * sum(any(map(SNAPSHOT_WORK.match, stack)) for stack in self.samples)

    def cause(self) -> str:
        if self.running_ms > self.blocked_ms:
            # Fewer samples than expected for the time suggest that the core itself stalled.
            places = "; ".join(sorted(set(map(place_of, self.samples))))
            return f"running ({len(self.samples)} samples, {self.faults} page faults) in {places}"
        if self.wait_ms > self.blocked_ms / 2:
            return f"{self.awaited}, in {place_of(self.waiter)}"
        return "blocked in the kernel, or stolen"


def place_of(stack: Stack) -> str:
    """The innermost function of Troupe, and what it called."""
    for called, caller in zip(stack, stack[1:]):
        if caller.startswith("troupe::"):
            return f"{caller} > {called}"
    return "libraries"


def functions_at(frames: Iterable[str], program: pathlib.Path) -> dict[str, str]:
    """A frame is FILE+OFFSET. Libraries have few symbols, so the file name is used instead."""
    names = {frame: pathlib.Path(frame).name.partition(".")[0] for frame in set(frames)}
    own = [frame for frame in names if frame.startswith("+")]
    lines = subprocess.check_output(["addr2line", "-Cfe", program], text=True,
                                    input="".join(frame[1:] + "\n" for frame in own)).splitlines()
    for frame, name in zip(own, lines[::2]):
        names[frame] = re.split(r"[(<]", name.replace("(anonymous namespace)::", ""))[0]
    return names


def read(path: pathlib.Path, program: pathlib.Path) -> list[Round]:
    rounds: list[Round] = []
    # The last line may be incomplete.
    for kind, *fields in (line.split("\t") for line in path.read_text().split("\n")[:-1]):
        if kind == "round":
            end, wall, running, blocked, starved = (int(ns) / 1e6 for ns in fields[:5])
            rounds.append(Round(end / 1e3, wall, running, blocked, starved, int(fields[5])))
        elif kind == "sample":
            rounds[-1].samples.append(fields)
        else:
            last = rounds[-1]
            last.wait_ms, last.awaited, last.waiter = int(fields[0]) / 1e6, fields[1], fields[2:]
    stacks = [stack for one in rounds for stack in (*one.samples, one.waiter)]
    names = functions_at((frame for stack in stacks for frame in stack), program)
    for stack in stacks:
        stack[:] = [names[frame] for frame in stack]
    return rounds


def figures_of(rounds: list[Round]) -> dict[str, Any]:
    """The maximum of each time, and the causes of rounds that used half of the limit."""
    causes = collections.defaultdict(list)
    for one in sorted(rounds, key=lambda one: -one.own_ms):
        if one.own_ms > LIMIT_MS / 2:
            causes[one.cause()].append(one.own_ms)
    longest = {name: max((getattr(one, name) for one in rounds), default=0)
               for name in ("wall_ms", "own_ms", "running_ms", "blocked_ms", "net_blocked_ms",
                            "snapshot_ms")}
    return {**longest,
            "wall_over_limit": sum(one.wall_ms > LIMIT_MS for one in rounds),
            "own_over_limit": sum(one.own_ms > LIMIT_MS for one in rounds),
            "sampled_total_ms": SAMPLE_MS * sum(len(one.samples) for one in rounds),
            "snapshot_total_ms": sum(one.snapshot_ms for one in rounds),
            "causes": [{"cause": cause, "rounds": len(times), "longest_ms": times[0]}
                       for cause, times in causes.items()]}
