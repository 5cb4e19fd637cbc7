"""cloud: slow syncs and links on one machine, and counts of how often an operation waits for them.

Independent of the system that is measured. The programs are in bench/cloud.
"""

import contextlib
import pathlib
import socket
import statistics
import struct
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Iterator, Mapping

from comparison import clusters, options

SOURCES = options.ROOT / "bench" / "cloud"
SYNCS = "syncs"
NODES, WORKER, CLIENT = LINKS = "trips between nodes", "trips to the worker", "trips to the client"
WAITS = (SYNCS, *LINKS)
SYNC_MS, TRIP_MS = 3.0, 1.0
TYPICAL = {SYNCS: SYNC_MS} | dict.fromkeys(LINKS, TRIP_MS)
COUNTING_MS = 30  # far above the noise, and below every timeout
PROBES = 100


def host_of(link: str) -> str:
    return f"127.0.0.{2 + LINKS.index(link)}"


def count_waits(operation: Callable[[], float], set_delays: Callable[[Mapping[str, float]], None],
                kinds: Iterable[str] = WAITS) -> dict[str, float]:
    """Slows one kind of wait at a time, and divides the growth of the operation's milliseconds by
    the delay. Waits that overlap count once. Noise only adds time, so the faster of two counts."""
    def took_ms(delays: Mapping[str, float]) -> float:
        set_delays(delays)
        return min(operation(), operation())

    base_ms = took_ms({})
    slowed = {kind: took_ms({kind: COUNTING_MS}) for kind in kinds}
    base_ms = min(base_ms, took_ms({}))  # An error here would lower every count.
    return {kind: round((ms - base_ms) / COUNTING_MS, 1) for kind, ms in slowed.items()}


class Cloud:
    """Starts without delays."""

    def __init__(self, directory: pathlib.Path) -> None:
        self.directory, self.delays = directory, directory / "delays"
        self.relay_ms = 0.0
        self.delays.touch()
        self.set_delays({})
        for source, output, *flags in (["relay.c", "relay", "-pthread"],
                                       ["preload.c", "preload.so", "-shared", "-fPIC"]):
            subprocess.run(["cc", "-O2", *flags, "-o", directory / output, SOURCES / source],
                           check=True)

    def set_delays(self, ms: Mapping[str, float]) -> None:
        """The time of a sync, or of a round trip, for each of WAITS that is to be slow."""
        one_way = (max(ms.get(link, 0) - self.relay_ms, 0) / 2 for link in LINKS)
        with open(self.delays, "r+b") as file:  # Truncation would break the mappings.
            file.write(struct.pack("4i", *(int(1e3 * one) for one in (ms.get(SYNCS, 0), *one_way))))

    def prefix(self, link: str) -> list[str]:
        """For a command whose syncs are slow, and which connects over `link`."""
        return ["env", f"LD_PRELOAD={self.directory / 'preload.so'}", f"CLOUD_DELAYS={self.delays}",
                f"CLOUD_LINK={1 + LINKS.index(link)}"]

    def static_prefix(self) -> list[str]:
        """For a statically linked program. Its syncs always take SYNC_MS, including the tracing,
        and it must be configured to connect to host_of()."""
        def traced(ms: float) -> list[str]:
            return ["strace", "-Dfqq", "-o", "/dev/null", "--seccomp-bpf",
                    "--trace=fsync,fdatasync",
                    f"--inject=fsync,fdatasync:delay_exit={max(int(1e3 * ms), 1)}"]

        excess_ms = self.sync_ms(traced(SYNC_MS)) - SYNC_MS
        return traced(SYNC_MS - excess_ms)

    @contextlib.contextmanager
    def relaying(self, ports: Iterable[int]) -> Iterator[None]:
        with subprocess.Popen([self.directory / "relay", self.delays, *map(str, set(ports))],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as relay:
            if not (relay.stdout and relay.stdout.readline()):
                raise SystemExit("the relay did not start")
            yield

    def calibrate(self) -> None:
        """Deducts the relay's own time from later delays."""
        self.set_delays(TYPICAL)
        self.relay_ms += self.trip_ms(NODES) - TRIP_MS
        self.set_delays({})

    def sync_ms(self, prefix: list[str]) -> float:
        probe = "import machine, sys; print(machine.sync_milliseconds(sys.argv[1]))"
        return float(subprocess.check_output([*prefix, sys.executable, "-c", probe, self.directory],
                                             cwd=pathlib.Path(__file__).parent))

    def trip_ms(self, link: str) -> float:
        took = []
        with socket.create_server((clusters.LOOPBACK, *clusters.free_ports(1))) as listener:
            port = listener.getsockname()[1]
            with self.relaying([port]), socket.create_connection((host_of(link), port)) as client, \
                    listener.accept()[0] as server:
                for _ in range(PROBES):
                    began = time.monotonic()
                    client.sendall(b"x")
                    server.sendall(server.recv(1))
                    client.recv(1)
                    took.append(time.monotonic() - began)
        return 1e3 * statistics.median(took)
