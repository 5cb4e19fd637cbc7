"""bench/targets alternates its systems, takes a peer's best configuration, and delays processes."""

import contextlib
import pathlib
import random
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
sys.path.insert(0, str(ROOT / "bench"))

from comparison import cloud, clusters, contest, peer_clusters, thread_times  # noqa: E402
from report import loads, page  # noqa: E402

CLIENT = """
import os, socket, sys, tempfile, time
data = sys.stdin.buffer.read()
with tempfile.TemporaryFile() as file, socket.create_connection(sys.argv[1:]) as server:
    began = time.monotonic()
    os.fsync(file)
    os.fdatasync(file)
    synced = time.monotonic()
    server.sendall(data)
    server.shutdown(socket.SHUT_WR)
    server.recv(1)
    print(synced - began, time.monotonic() - synced)
"""


def side(name: str, *values: float) -> contest.Side:
    """Fails when it has no value left."""
    def load(left: list[float]) -> dict[str, float]:
        if not left:
            raise SystemExit("wrong response")
        return dict.fromkeys((contest.RATE, "p50_ms"), left.pop(0))

    return contest.Side(contextlib.nullcontext(list(values)), {name: load}, warmups=0)


class ContestTest(unittest.TestCase):
    def test_the_order_alternates_after_a_warm_up_that_is_not_recorded(self) -> None:
        ticks, rounds = iter(range(6)), contest.Contest(2)
        rounds.run(*(contest.Side(contextlib.nullcontext(), {name: lambda _: {"at": next(ticks)}})
                     for name in "ab"))
        self.assertEqual(rounds.found.rounds, {"a, at": [2, 5], "b, at": [3, 4]})

    def test_the_best_configuration_has_the_highest_median_rate_or_lowest_latency(self) -> None:
        for key, best in (contest.RATE, [5, 5, 5]), ("p50_ms", [1, 90, 1]):
            rounds = contest.Contest(3)
            rounds.run(side("peer (a)", 1, 90, 1), side("peer (b)", 5, 5, 5))
            rounds.choose_best("peer", key)
            self.assertEqual(rounds.values("peer", key), best)

    def test_a_failed_configuration_leaves_its_peer_without_a_result(self) -> None:
        rounds = contest.Contest(2)
        rounds.run(side("peer (a)", 9), side("peer (b)", 1, 1))
        rounds.choose_best("peer")
        self.assertEqual((rounds.failed, set(rounds.series)), ({"peer (a)"}, {"peer (b)"}))

    def test_a_target_is_judged_only_from_seven_rounds_on(self) -> None:
        for count in 6, 7:
            rounds = contest.Contest(count)
            rounds.run(side("new", *[1] * 7), side("old", *[2] * 7))
            rounds.compare("new", "old", at_least=1)
            self.assertEqual("MISSED" in rounds.found.as_text(), count == 7)

    def test_the_page_shows_the_chosen_configuration(self) -> None:
        rounds = contest.Contest(1)
        rounds.run(side("runs, C++", 8), side("runs, Restate (a)", 1), side("runs, Restate (b)", 4))
        rounds.choose_best("runs, Restate")
        self.assertIn("| 8/s | Restate | 4/s | 2 × |", page.table_of(
            {"overview": {"figures": rounds.found.rounds}}, loads.TABLES["overview"]))


class BaselineTest(unittest.TestCase):
    def test_a_comparison_with_another_build_needs_its_folder(self) -> None:
        done = subprocess.run([sys.executable, "-B", ROOT / "bench" / "targets", "server",
                               "--no-build"], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 2)
        self.assertIn("need a folder as --baseline", done.stderr)


class CloudTest(unittest.TestCase):
    def test_each_kind_of_wait_is_counted_without_the_time_of_the_work(self) -> None:
        delays, counts = [{}], dict(zip(cloud.WAITS, (5, 11, 4, 0)))
        self.assertEqual(counts, cloud.count_waits(
            lambda: 70 + sum(counts[kind] * ms for kind, ms in delays[-1].items()), delays.append))

    @unittest.skipUnless(shutil.which("cc"), "needs a C compiler")
    def test_a_process_waits_for_syncs_and_its_link_and_its_bytes_arrive_intact(self) -> None:
        slow = cloud.Cloud(pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())))
        listener = self.enterContext(socket.create_server((clusters.LOOPBACK, 0)))
        listener.settimeout(60)
        port, data = listener.getsockname()[1], random.randbytes(1 << 20)
        command = [*slow.prefix(cloud.WORKER), sys.executable, "-c", CLIENT, clusters.LOOPBACK]
        with slow.relaying([port]), subprocess.Popen(
                [*command, str(port)], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as client:
            slow.set_delays({cloud.SYNCS: 100, cloud.WORKER: 200})
            client.stdin.write(data)
            client.stdin.close()
            with listener.accept()[0] as server:
                self.assertEqual(server.recv(len(data) + 1, socket.MSG_WAITALL), data)
                server.sendall(b"x")
            self.assertGreater(min(map(float, client.stdout.read().split())), 0.199)


class PortsTest(unittest.TestCase):
    def test_predictable_ports_are_below_the_random_ones(self) -> None:
        for _ in range(100):
            cluster = peer_clusters.Disposable(None, ROOT)
            ports = [*cluster.client_ports.values(), *cluster.peer_ports.values()]
            self.assertLess(max(ports), clusters.PORTS.start)


class ThreadTimesTest(unittest.TestCase):
    def test_more_shards_move_the_first_limit_from_applying_to_the_worker_host(self) -> None:
        for shards, name, rate in (1, "applying", 20_000), (16, "the worker host", 50_000):
            bounds = thread_times.bounds({"I/O": 100, "processors": 50}, {"the worker host": 20},
                                         shards)
            self.assertEqual(min(bounds.items(), key=lambda bound: bound[1]),
                             (f"bound from {name}, per second", rate))

    def test_a_stack_counts_once_and_a_callback_does_not_count(self) -> None:
        stacks = " 7\n\t1 a::relay::send\n\t2 a::relay::step\n\n 8\n\t3 relay::step()::{lambda}\n\n"
        self.assertEqual(thread_times.host_samples(stacks, "relay::"), {7: 1})


if __name__ == "__main__":
    unittest.main()
