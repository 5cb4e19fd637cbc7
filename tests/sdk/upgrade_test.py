#!/usr/bin/env python3
"""Upgrades the nodes of the previous release under load, rolls them back, and upgrades them again,
while its workers stay up: upgrade_test.py python|typescript. The SDK is upgraded last.
"""

import collections
import concurrent.futures
import contextlib
import itertools
import json
import os
import pathlib
import random
import re
import shutil
import subprocess
import sys
import tarfile
import threading
import unittest
import uuid
import zipfile

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "process"))

from cluster import Cluster  # noqa: E402  (these need the path above)
from ctl import ctl_json  # noqa: E402
from levels import HELD, OLDEST_LIVE_LEVEL, wait_for_level  # noqa: E402
from programs import PREVIOUS_RELEASE, ROOT, released_files, released_program  # noqa: E402
from replicas import wait_for_equal_replicas  # noqa: E402
from waiting import PATIENCE_S, wait_until  # noqa: E402

CUSTOMERS = 3
RUNS_MAX = 100_000
language = None


class UpgradeTest(unittest.TestCase):
    def setUp(self):
        self.released = released_program(self, PREVIOUS_RELEASE)
        self.packages = released_files(PREVIOUS_RELEASE)[0]
        self.cluster = self.enterContext(Cluster(3))
        self.directory = pathlib.Path(self.cluster.directory)
        self.numbers = itertools.count()
        self.started, self.parked = [], []

    def install(self, is_released):
        """Returns the command of a worker, and its variables."""
        project = self.directory / uuid.uuid4().hex
        if language == "python":
            with zipfile.ZipFile(next(self.packages.glob("*.whl"))) as wheel:
                wheel.extractall(project)
            path = project if is_released else ROOT / "sdk/python/src"
            return [sys.executable, HERE / "upgrade_app.py"], {"PYTHONPATH": str(path)}
        modules, sdk = project / "node_modules", ROOT / "sdk/typescript"
        with tarfile.open(next(self.packages.glob("*.tgz"))) as archive:
            archive.extractall(modules)
        (modules / "troupe").symlink_to(modules / "package" if is_released else sdk)
        (modules / "zod").symlink_to(sdk / "node_modules/zod")
        return ["node", shutil.copy(HERE / "upgrade_app.mjs", project)], {}

    def start_worker(self, is_released):
        command, variables = self.install(is_released)
        ready = self.directory / uuid.uuid4().hex
        log = ready.with_suffix(".log")
        variables |= {"PATH": os.environ["PATH"], "TROUPE_ENDPOINTS": self.cluster.endpoints(),
                      "TROUPE_READY_FILE": str(ready), "APP_VERSION": "1" if is_released else "2"}
        with (self.directory / "attempts").open("ab") as attempts, log.open("wb") as errors:
            worker = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command], env=variables,
                                      stdout=attempts, stderr=errors)
        self.addCleanup(worker.wait)
        self.addCleanup(worker.kill)
        wait_until(lambda: ready.exists() or worker.poll() is not None, "the worker starts")
        self.assertIsNone(worker.poll(), log.read_text())
        return worker

    def call(self, path, status=200, **body):
        """Repeats the request under one key until its outcome is known."""
        headers = {"Idempotency-Key": uuid.uuid4().hex, "Content-Type": "application/json"}

        def attempt():
            with contextlib.closing(random.choice(self.cluster.nodes).client()) as client:
                got = client.request("POST", f"/actors/v1/trips/{path}", json.dumps(body), headers)
            return got.status not in (0, 429, 503, 504) and [got]

        response, = wait_until(attempt, f"a response to {path}")
        self.assertEqual(response.status, status, f"{path}: {response.body}")
        return response.json()

    def finish(self, run):
        """Odd runs fail, and are undone."""
        self.call(f"trip/{run}/go", ok=run % 2 == 0)
        wait_until(lambda: self.call(f"trip/{run}/status")["phase"] != "running", f"run {run} ends")

    def start_runs(self, is_over):
        """Every third run stays unfinished until the end of the test."""
        while not is_over.is_set() and (run := next(self.numbers)) < RUNS_MAX:
            self.call(f"trip/{run}/start")
            self.call(f"ledger/{run}/add", by=1)
            self.call(f"ledger/{run}/add", status=422, by=-1)
            (self.finish if run % 3 else self.parked.append)(run)
            self.started.append(run)

    @contextlib.contextmanager
    def load(self):
        """The replicas must be equal afterwards, whichever releases they run."""
        is_over = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(CUSTOMERS) as pool:
            self.tasks = [pool.submit(self.start_runs, is_over) for _ in range(CUSTOMERS)]
            try:
                self.wait_for_runs()
                yield
                self.wait_for_runs()
            finally:
                is_over.set()
        for task in self.tasks:
            task.result()
        self.assertLessEqual({"trips:0", "trips:1"}, wait_for_equal_replicas(self.cluster.nodes))

    def wait_for_runs(self):
        wanted = len(self.started) + 12
        wait_until(lambda: [task.result() for task in self.tasks if task.done()]
                   or len(self.started) >= wanted, "more runs")

    def replace_nodes(self, program, *flags):
        for node in self.cluster.nodes:
            with self.load():
                self.assertEqual(node.terminate()[0], 0)
                node.program, node.flags = program, list(flags)
                node.start()
                self.cluster.wait_ready()
        wait_for_level(self.cluster.nodes, OLDEST_LIVE_LEVEL)

    def step_keys(self):
        keys = collections.defaultdict(set)
        output = (self.directory / "attempts").read_text()
        for run, step, key in re.findall(r"attempt (\d+) (\w+) (\S+)\n", output):
            keys[int(run), step].add(key)
        return keys

    def check_runs(self):
        for run in self.started:
            self.assertEqual(
                (self.call(f"trip/{run}/status")["phase"], self.call(f"ledger/{run}/add", by=0)),
                ("failed", 1) if run % 2 else ("completed", 11), run)
        steps = {(run, step) for run in self.started
                 for step in ("reserve", "charge", "release" if run % 2 else "mail")}
        wait_until(lambda: steps <= self.step_keys().keys(), "all steps have run")
        self.assertEqual({step: len(keys) for step, keys in self.step_keys().items()},
                         dict.fromkeys(steps, 1))

    def test_no_call_or_step_is_lost_or_repeated(self):
        for node in self.cluster.nodes:
            node.program = self.released
        self.cluster.start()
        wait_for_level(self.cluster.nodes, OLDEST_LIVE_LEVEL)
        workers = [self.start_worker(is_released=True) for _ in range(2)]
        self.replace_nodes(None, *HELD)
        self.replace_nodes(self.released)
        self.replace_nodes(None, *HELD)
        with self.load():
            ctl_json(self.cluster.endpoints(), "finish-upgrade")
            wait_for_level(self.cluster.nodes)
        for run in self.parked[:6]:
            self.finish(run)
        with self.load():  # The new SDK needs a new version, which replaces the released workers.
            self.assertEqual([worker.poll() for worker in workers], [None, None])
            for _ in workers:
                self.start_worker(is_released=False)
            self.assertEqual([worker.wait(PATIENCE_S) for worker in workers], [0, 0])
        for run in self.parked[6:]:
            self.finish(run)
        self.check_runs()
        print(f"{len(self.started)} runs")


if __name__ == "__main__":
    language = sys.argv[1]
    unittest.main(argv=sys.argv[:1], verbosity=2)
