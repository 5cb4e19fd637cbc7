#!/usr/bin/env python3
"""Checks an SDK from outside: conformance.py [-k NAME] -- COMMAND...

COMMAND runs a worker of the app in tests/sdk/README.md. The tests share one cluster.
Without a command, the tests of workflows run against the C++ app; see process/conformance_test.py.
"""

import concurrent.futures
import contextlib
import http.client
import itertools
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import time
import typing
import unittest
import urllib.parse
import uuid

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "process"))

from cluster import Cluster  # noqa: E402  (found through the path above)
from sharded_cluster import ShardedCluster  # noqa: E402
from waiting import PATIENCE_S, wait_until  # noqa: E402

HOUR_MS = 3_600_000
command = []
cluster = None
workers = []
numbers = itertools.count(1)


def setUpModule():
    global cluster
    cluster = unittest.enterModuleContext(
        Cluster(3) if command else ShardedCluster(1, server="sample_app", env={"CONFORMANCE": 1}))
    unittest.addModuleCleanup(kill_workers)
    cluster.start()


def start_worker(version=1):
    log = pathlib.Path(cluster.directory, f"worker-{next(numbers)}.log")
    variables = {name: value for name, value in os.environ.items()
                 if not name.startswith("TROUPE_")}
    variables |= {"TROUPE_ENDPOINTS": ",".join(node.http_address for node in cluster.nodes),
                  "CONFORMANCE_VERSION": str(version)}
    with log.open("wb") as output:
        worker = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command], env=variables,
                                  stdin=subprocess.DEVNULL, stdout=output, stderr=output)
    worker.log = log
    workers.append(worker)
    return worker


def kill_workers():
    while workers:
        worker = workers.pop()
        worker.kill()
        worker.wait()


def replace_worker():
    """Kills the process that runs the steps, and returns its successor. In C++ that is the node."""
    if command:
        kill_workers()
        return start_worker()
    cluster.kill_all()
    cluster.start()
    return cluster.nodes[0].process


def request(method, path, body=None, headers=None, base="/actors/v1"):
    """(status, JSON). Repeats a request that met a failed node, under one idempotency key."""
    if body is not None:
        headers = {"Idempotency-Key": uuid.uuid4().hex, **(headers or {})}

    def attempt():
        connection = http.client.HTTPConnection(cluster.running()[-1].http_address,
                                                timeout=PATIENCE_S)
        with contextlib.closing(connection), contextlib.suppress(ConnectionError):
            connection.request(method, f"{base}/conformance/{path}",
                               None if body is None else json.dumps(body), headers or {})
            response = connection.getresponse()
            result = json.loads(response.read() or "null")
            if response.status not in (429, 503, 504):
                return response.status, result
        return None

    return wait_until(attempt, f"a response to {method} {path}")


class Actor:
    def __init__(self, kind, key=None):
        self.kind = kind
        self.key = key or f"key-{next(numbers)}"
        self.path = f"{kind}/{urllib.parse.quote(self.key, safe='')}"

    def post(self, name, params=None, headers=None):
        return request("POST", f"{self.path}/{name}", params or {}, headers)

    def call(self, name, **params):
        status, result = self.post(name, params)
        assert status == 200, f"{self.path}/{name}: {status} {result}"
        return result

    def submit(self, name, **params):
        status, result = self.post(name, params, {"Prefer": "respond-async"})
        assert status == 202, f"{self.path}/{name}: {status} {result}"

    def control(self, action):
        status, result = request("POST", f"{action}-actor?type={self.kind}&key={self.key}",
                                 base="/admin/v1/apps")
        assert status == 200, f"{action} {self.path}: {status} {result}"

    def state(self):
        status, result = request("GET", self.path)
        return result["state"] if status == 200 else None

    def wait_for_pending(self, text):
        wait_until(lambda: re.search(text, json.dumps(request("GET", self.path)[1]["pending"])),
                   f"the inbox of {self.path} has {text}")

    def events(self):
        _, page = request("GET", f"{self.path}/events?cursor=0-0-0&wait_ms=1")
        return [event["value"] for event in page["events"]]

    def wait_for(self, field, value):
        wait_until(lambda: (self.state() or {}).get(field) == value,
                   f"{field} of {self.path} is {value!r}")

    def reaches(self, phase):
        try:
            self.wait_for("phase", phase)
        except AssertionError as error:
            error.add_note(f"status: {self.post('status')}"[:2000])
            for worker in workers:
                error.add_note(f"worker, exit code {worker.poll()}: "
                               + worker.log.read_text()[-2000:])
            raise
        return self.call("status")

    def steps(self, *fields):
        return [tuple(step[field] for field in fields) for step in self.call("steps")["steps"]]


def started(workflow, **params):
    run = Actor(workflow)
    assert run.call("start", **params) == {"started": True}
    return run


def lines_of(path, count=1):
    """Waits for that many lines, and returns all as (process ID, key)."""
    def read():
        lines = path.read_text().splitlines() if path.exists() else []
        return len(lines) >= count and [(int(line.split()[0]), line.split()[1]) for line in lines]
    return wait_until(read, f"{count} lines in {path}")


class Case(unittest.TestCase):
    """Every test starts with all nodes, and in a worker app with one worker."""

    def setUp(self):
        for node in cluster.nodes:
            if not node.is_running():
                node.start()
                cluster.wait_ready()
        self.counter = Actor("Counter")
        self.file = pathlib.Path(cluster.directory, f"file-{next(numbers)}")
        if not command:
            return
        if len(workers) != 1 or workers[0].poll() is not None:
            replace_worker()
        self.worker = workers[0]

        def is_serving():
            self.assertIsNone(self.worker.poll(), self.worker.log.read_text())
            return self.counter.post("get")[0] == 200

        wait_until(is_serving, "the worker serves the app")

    def reading(self, text, workflow="Effect"):
        self.write(text)
        return started(workflow, path=str(self.file))

    def write(self, text):
        self.file.with_suffix(".new").write_text(text)
        self.file.with_suffix(".new").replace(self.file)

    def assert_fails(self, response, status, text):
        self.assertEqual(response[0], status, response)
        self.assertIn(text, response[1]["message"])


class ActorsTest(Case):
    def test_commands_change_the_state_and_publish_events(self):
        counter = Actor("Counter", "a key/with ü & %")
        self.assertEqual([counter.call("add"), counter.call("add", by=4)], [1, 5])
        self.assertEqual(counter.call("get"), 5)
        self.assertEqual(counter.events(), [{"count": 1}, {"count": 5}])

    def test_a_repeated_idempotency_key_gets_the_first_result(self):
        for _ in range(2):
            self.assertEqual(self.counter.post("add", {}, {"Idempotency-Key": "k"}), (200, 1))

    def test_the_schema_rejects_bad_calls(self):
        self.assert_fails(self.counter.post("take"), 400, "by")
        self.assert_fails(self.counter.post("add", {"by": "many"}), 400, "by")
        self.assert_fails(self.counter.post("add", {"amount": 1}), 400, "amount")
        self.assert_fails(self.counter.post("tick"), 400, "tick")

    def test_a_failed_item_changes_nothing_for_the_next_one_of_its_turn(self):
        self.counter.submit("wait", ms=300)
        for name, params in (("take", {"by": 9}), ("add", {}), ("take", {"by": 9}), ("add", {})):
            self.counter.submit(name, **params)
        self.assertEqual(self.counter.call("add"), 4)
        self.assertEqual(self.counter.events(), [{"count": 2}, {"count": 3}, {"count": 4}])

    def test_an_exception_that_no_caller_waits_for_keeps_its_item_and_is_shown(self):
        self.counter.submit("fail")
        self.counter.submit("add")
        wait_until(lambda: '"exception"' in json.dumps(request("GET", self.counter.path)[1]),
                   "the actor is paused for an exception")
        self.counter.wait_for_pending('"fail".*"add"')
        self.counter.control("purge")

    def test_the_caller_gets_the_text_of_a_rejection_or_exception(self):
        status, error = self.counter.post("take", {"by": 1})
        self.assertEqual((status, error["code"], error["message"]), (422, "refused", "too few"))
        self.assert_fails(self.counter.post("fail"), 422, "boom")

    def test_the_reason_tells_a_rejection_from_an_exception(self):
        self.assertEqual(self.counter.post("take", {"by": 1})[1]["reason"], "rejected")
        self.assertEqual(self.counter.post("fail")[1]["reason"], "handler_failed")

    def test_a_retry_discards_the_changes(self):
        self.assertEqual(self.counter.call("retry", times=2), 3)
        self.assertEqual(self.counter.call("get"), 1)

    def test_the_item_after_a_destruction_starts_from_the_defaults(self):
        self.counter.submit("wait", ms=300)
        self.counter.submit("add")
        self.counter.submit("destroy")
        self.assertEqual(self.counter.call("add", by=10), 10)
        self.counter.call("destroy")
        self.assertIsNone(self.counter.state())

    def test_concurrent_calls_of_one_actor_each_count_once(self):
        with concurrent.futures.ThreadPoolExecutor(16) as clients:
            results = clients.map(lambda _: self.counter.call("add"), range(100))
        self.assertEqual(sorted(results), list(range(1, 101)))

    def test_values_survive_and_an_idle_actor_expires(self):
        sample = {"flag": True, "big": 2**63 - 1, "real": 0.1, "text": "é\U0001F3AD\x00\"",
                  "data": "AP/+", "color": "green", "maybe": "", "numbers": [-2**63, 2**53 + 1, 0],
                  "names": {"__proto__": "a", "": "b"}}
        store = Actor("Store")
        self.assertIsNone(store.call("get"))
        store.call("put", sample=sample)
        self.assertEqual(store.call("get"), sample)
        wait_until(lambda: store.state() is None, "the actor expires")

    def test_messages_arrive_at_once_or_after_their_delay(self):
        other = Actor("Counter")
        self.counter.call("forward", to=other.key, by=100, delay_ms=HOUR_MS)
        self.counter.call("forward", to=other.key, by=10, delay_ms=50)
        self.counter.call("forward", to=other.key, by=1)
        other.wait_for("count", 11)

    def test_a_request_gets_a_value_or_an_error(self):
        other = Actor("Counter")
        other.call("add", by=5)
        self.counter.call("ask", to=other.key, by=2)
        self.counter.wait_for("answer", "value 3")
        self.counter.call("ask", to=other.key, by=4)
        self.counter.wait_for("answer", "error too few")

    def test_timers_fire_repeat_and_can_be_cancelled(self):
        self.counter.call("schedule", ms=20)
        self.counter.wait_for("count", 1)
        self.counter.call("schedule", ms=1000, repeat=True)
        wait_until(lambda: self.counter.call("get") >= 3, "the timer repeats")
        self.counter.call("unschedule")
        self.assertEqual(request("GET", self.counter.path)[1]["pending"], [])

    def test_the_start_message_arrives_once(self):
        Actor("Counter", "started").wait_for("count", 7)

    def test_actors_are_listed_by_an_indexed_field(self):
        self.counter.call("set_label", label="listed")
        Actor("Counter").call("set_label", label="other")
        self.assertEqual(request("GET", "Counter?label=listed")[1]["keys"], [self.counter.key])

    def test_slow_handlers_keep_their_leases_and_delay_no_other_actor(self):
        slow = [Actor("Counter") for _ in range(100)]
        self.addCleanup(kill_workers)
        for each in slow:
            each.submit("wait", ms=HOUR_MS, path=str(self.file))
            self.addCleanup(each.control, "delete")
        lines_of(self.file, len(slow))
        self.assertEqual(slow[0].call("get"), 0)
        self.assertEqual(self.counter.call("wait", ms=2000), self.worker.pid)  # Two leases.
        self.assertEqual(len(lines_of(self.file)), len(slow))


class FailuresTest(Case):
    def test_another_worker_repeats_the_item_of_a_killed_one(self):
        self.counter.submit("wait", ms=1000, path=str(self.file))
        lines_of(self.file)
        self.worker.kill()
        other = start_worker()
        (_, key), repeated = lines_of(self.file, 2)
        self.assertEqual(repeated, (other.pid, key))
        self.assertEqual(self.counter.call("add"), 2)

    def test_the_late_result_of_a_paused_worker_changes_nothing(self):
        self.counter.submit("wait", ms=1000, path=str(self.file))
        lines_of(self.file)
        self.worker.send_signal(signal.SIGSTOP)
        other = start_worker()
        self.assertEqual(self.counter.call("add"), 2)
        self.worker.send_signal(signal.SIGCONT)
        other.kill()
        self.assertEqual(self.counter.call("add"), 3)

    def test_the_worker_survives_the_loss_of_each_node(self):
        for count, node in enumerate(cluster.nodes, 1):
            self.counter.submit("wait", ms=200)
            node.kill()
            self.assertEqual(self.counter.call("add"), 2 * count)
            node.start()
            cluster.wait_ready()

    def test_the_worker_registers_again_after_all_nodes_restart(self):
        self.counter.call("add")
        cluster.kill_all()
        cluster.start()
        self.assertEqual(self.counter.call("add"), 2)

    def test_an_item_that_kills_workers_fails_and_spares_the_others(self):
        def supervise():
            if workers[-1].poll() is not None:
                start_worker()
            return crashing.done()

        bystander = Actor("Counter")
        bystander.submit("wait", ms=1000)
        with concurrent.futures.ThreadPoolExecutor(1) as client:
            crashing = client.submit(self.counter.post, "crash")
            wait_until(supervise, "the item becomes a dead letter")
        self.assertEqual(crashing.result()[0], 422)
        self.assertEqual(bystander.call("add"), 2)


class StoppingTest(Case):
    def test_after_sigterm_the_worker_finishes_its_turns(self):
        self.counter.submit("wait", ms=1500, path=str(self.file))
        lines_of(self.file)
        self.worker.terminate()
        self.assertEqual(self.worker.wait(PATIENCE_S), 0)
        self.assertEqual(self.counter.state()["count"], 1)


class WorkflowsTest(Case):
    def test_status_and_steps_have_the_common_form(self):
        run = Actor("Sum")
        empty = {"phase": "", "version": 0, "result": None, "error": "", "cancel_requested": False,
                 "started_ms": None, "ended_ms": None, "steps": 0, "queued_signals": 0,
                 "waiting_for": []}
        self.assertEqual(run.call("status"), empty)
        run.call("start", count=3)
        status = run.reaches("completed")
        self.assertLess(abs(status["started_ms"] / 1000 - time.time()), 600)
        self.assertLessEqual(status["started_ms"], status["ended_ms"])
        self.assertEqual(status | {"started_ms": None, "ended_ms": None},
                         empty | {"phase": "completed", "version": 1, "result": 12, "steps": 3})
        page = run.call("steps", **{"from": 2, "limit": 1})
        self.assertEqual((json.loads(page["input"]), page["next"]), ({"count": 3}, 3))
        step, = page["steps"]
        self.assertLessEqual(step.pop("started_ms"), step.pop("ended_ms"))
        self.assertIsInstance(step.pop("arguments"), (str, type(None)))
        self.assertEqual(step, {"number": 2, "kind": "effect", "name": "double", "target": "",
                                "state": "completed", "due_ms": None, "result": "4", "error": "",
                                "truncated": False})
        self.assertEqual(run.post("steps", {"limit": 101})[0], 400)
        self.assertEqual([(event["phase"], event["error"]) for event in run.events()],
                         [("running", ""), ("completed", "")])

    def test_only_the_same_input_may_start_a_run_again(self):
        run = Actor("Sum")
        self.assertEqual(run.call("start", count=1), {"started": True})
        run.reaches("completed")
        self.assertEqual(run.call("start", count=1), {"started": False})
        self.assertEqual(run.post("start", {"count": 2})[0], 422)

    def test_the_reason_says_why_a_run_refuses_a_command(self):
        self.assertEqual(Actor("Sum").post("cancel")[1]["reason"], "run_not_found")
        run = started("Sum", count=1)
        run.reaches("completed")
        self.assertEqual(run.post("start", {"count": 2})[1]["reason"], "run_exists")
        self.assertEqual(run.post("resume")[1]["reason"], "run_finished")

    def test_steps_that_start_before_a_wait_run_in_parallel(self):
        status = started("Fan", count=100, ms=1000).reaches("completed")
        self.assertEqual(status["result"], 100)

    def test_a_signal_counts_only_while_the_run_is_unfinished(self):
        run = Actor("Approval")
        for name, params in (("approve", {"ok": True}), ("cancel", {}), ("resume", {})):
            self.assertEqual(run.post(name, params)[0], 422)
        run.call("start", timeout_ms=HOUR_MS)
        signal_wait, deadline = wait_until(lambda: run.call("status")["waiting_for"], "it waits")
        self.assertEqual(signal_wait, {"number": 1, "kind": "signal", "name": "approve",
                                       "target": "", "due_ms": None})
        self.assertEqual((deadline["kind"], deadline["name"]), ("sleep", "deadline"))
        self.assertIn(run.key, request("GET", "Approval?phase=running")[1]["keys"])
        run.call("approve", ok=False)
        self.assertEqual(run.reaches("completed")["result"], "denied")
        self.assertEqual(run.steps("state"), [("completed",), ("abandoned",)])
        self.assertNotIn((None,), run.steps("ended_ms"))
        self.assertEqual(run.post("approve", {"ok": True})[0], 422)

    def test_a_deadline_ends_a_wait(self):
        run = started("Approval", timeout_ms=20)
        self.assertEqual(run.reaches("completed")["result"], "timed out")
        self.assertEqual(run.steps("state", "arguments"),
                         [("abandoned", None), ("completed", None)])
        self.assertNotIn((None,), run.steps("ended_ms"))

    def test_a_cancellation_reaches_the_child_which_compensates(self):
        run = started("Guardian")
        child = Actor("Approval", f"{run.key}.child")
        child.reaches("running")
        run.call("cancel")
        for each in (run, child):
            status = each.reaches("failed")
            self.assertEqual((status["error"], status["cancel_requested"]),
                             ("the run was cancelled", True))
        self.assertEqual(child.steps("name", "state")[-1], ("undo", "completed"))

    def test_a_child_whose_key_is_taken_makes_the_run_stuck(self):
        run = Actor("Guardian")
        Actor("Approval", f"{run.key}.child").call("start", timeout_ms=HOUR_MS)
        run.call("start")
        self.assertIn("already exists", run.reaches("stuck")["error"])

    def test_a_run_that_is_cancelled_while_it_is_stuck_starts_no_child(self):
        run = self.reading("throw", "Guardian")
        run.reaches("stuck")
        self.write("fixed")
        run.call("cancel")
        self.assertEqual(run.reaches("failed")["error"], "the run was cancelled")
        self.assertEqual(Actor("Approval", f"{run.key}.child").call("status")["phase"], "")

    def test_deleting_a_child_makes_its_parent_stuck(self):
        run = started("Guardian")
        child = Actor("Approval", f"{run.key}.child")
        child.reaches("running")
        child.control("delete")
        self.assertIn(f"has not succeeded: run {child.path} was deleted",
                      run.reaches("stuck")["error"])

    def test_resume_fetches_the_purged_result_of_a_child(self):
        run = started("Guardian")
        child = Actor("Approval", f"{run.key}.child")
        child.reaches("running")
        run.call("resume")  # The child is unfinished, so this changes nothing.
        run.control("pause")
        child.call("approve", ok=True)
        run.wait_for_pending("approved|troupe_child_ended")
        run.control("purge")
        run.control("resume")
        run.post("resume")  # The first one may have reached the child late, and ended the run.
        self.assertEqual(run.reaches("completed")["result"], "approved")

    def test_calls_sends_races_and_children(self):
        run = started("Parent", count=2)
        self.assertEqual(run.reaches("completed")["result"], 8)
        counter = f"Counter/{run.key}"
        self.assertEqual(run.steps("kind", "name", "target", "state"), [
            ("call", "add", counter, "completed"), ("send", "add", counter, "completed"),
            ("sleep", "", "", "abandoned"), ("sleep", "", "", "completed"),
            ("child", "Sum", f"Sum/{run.key}.child", "completed")])
        Actor("Counter", run.key).wait_for("count", 5)

    def test_a_restart_empties_the_journal(self):
        run = started("Loop", left=3)
        status = run.reaches("completed")
        self.assertEqual((status["result"], status["steps"]), ("done", 0))
        self.assertEqual(run.call("start", left=3), {"started": False})

    def test_an_uncertain_step_makes_the_run_stuck_and_resumes_with_its_key(self):
        run = self.reading("throw")
        self.assertRegex(run.reaches("stuck")["error"],
                         r"step 1 \(effect read\) has an unknown outcome: .*boom")
        self.assertEqual(run.steps("state"), [("uncertain",)])
        self.write("fixed")
        run.call("resume")
        self.assertEqual(run.reaches("completed")["result"], "fixed")
        attempts = lines_of(self.file.with_suffix(".log"))
        self.assertEqual(attempts, [attempts[0]] * 4)

    def test_resume_retries_the_last_steps_but_none_that_the_code_has_given_up(self):
        run = self.reading("throw", "Batch")
        self.assertIn("call support", run.reaches("stuck")["error"])
        self.assertEqual(run.steps("state"), [("uncertain",)] * 3)
        self.write("ab")
        run.call("resume")
        self.assertEqual(run.reaches("completed")["result"], "abab")
        self.assertEqual(run.steps("state"), [("uncertain",), ("completed",), ("completed",)])
        self.assertEqual([event["phase"] for event in run.events()],
                         ["running", "stuck", "running", "completed"])

    def test_a_retried_step_still_wins_its_race(self):
        run = self.reading("throw", "Race")
        run.reaches("stuck")
        self.assertEqual(run.steps("state"), [("uncertain",), ("pending",), ("completed",)])
        run.call("approve", ok=True)
        self.write("fixed")
        run.call("resume")
        self.assertEqual(run.reaches("completed")["result"], "fixed")
        Actor("Counter", run.key).wait_for("count", 1)

    def test_resume_repeats_a_rejected_undo_step_with_a_new_key(self):
        orders = self.file.with_suffix(".undo_b")
        orders.write_text("reject")
        run = started("Saga", path=str(self.file))
        wait_until(lambda: run.call("status")["steps"] == 3, "it waits for its signal")
        run.call("cancel")
        run.reaches("stuck")
        orders.unlink()
        run.call("resume")
        status = run.reaches("failed")
        self.assertEqual((status["error"], status["undone"]), ("the run was cancelled", True))
        log = [line.split() for line in self.file.with_suffix(".log").read_text().splitlines()]
        self.assertEqual([name for _, _, name in log], "a b undo_b undo_b undo_a".split())
        self.assertEqual(len({key for _, key, _ in log}), 5)

    def test_another_worker_repeats_a_lost_step_with_its_key(self):
        run = self.reading("hang")
        lines_of(self.file.with_suffix(".log"))
        self.write("finished")
        other = replace_worker()
        self.assertEqual(run.reaches("completed")["result"], "finished")
        (_, key), repeated = lines_of(self.file.with_suffix(".log"))
        self.assertEqual(repeated, (other.pid, key))


class Scenario(typing.NamedTuple):
    """`orders` are the texts for the steps, by name. `actions` are methods of ScenarioCase with
    their arguments. The run then reaches `phase`, with `outcome` as its result or as a pattern for
    its error, and `attempts` are the names in its log, if they are known. A repeated line counts
    once, unless `is_exact`."""

    workflow: str
    orders: str
    actions: str
    phase: str
    outcome: str
    attempts: str | None
    is_exact: bool = True


CANCELLED = "the run was cancelled"
SCENARIOS = {
    "a_completed_run_undoes_nothing": Scenario(
        "Saga", "", "send approve", "completed", "done", "a b"),
    "a_rejected_step_is_not_undone_but_the_earlier_ones_are": Scenario(
        "Saga", "b=reject", "", "failed", "declined", "a b undo_a"),
    "a_cancellation_ends_a_wait_and_undoes_in_reverse_order": Scenario(
        "Saga", "", "steps 3, send cancel", "failed", CANCELLED, "a b undo_b undo_a"),
    "a_step_in_flight_reports_its_outcome_and_no_other_starts": Scenario(
        "Saga", "a=hold", "logged a, send cancel, order a=go", "failed", CANCELLED, "a undo_a"),
    "a_step_in_flight_that_is_rejected_is_not_undone": Scenario(
        "Saga", "b=hold", "logged b, send cancel, order b=reject", "failed", "declined",
        "a b undo_a"),
    "a_cancellation_ends_retries_and_undoes_the_uncertain_step": Scenario(
        "Saga", "a=throw", "logged a, send cancel", "failed", CANCELLED, "a undo_a", False),
    "a_rejected_undo_step_makes_the_run_stuck_before_the_others": Scenario(
        "Saga", "undo_b=reject", "steps 3, send cancel", "stuck",
        r"step 5 \(effect (undo b|work)\) has not succeeded: declined", "a b undo_b"),
    "a_run_that_is_cancelled_during_its_last_step_completes": Scenario(
        "Once", "a=hold", "logged a, send cancel, order a=go", "completed", "a", "a"),
    "another_worker_continues_undoing": Scenario(
        "Saga", "undo_b=hold", "steps 3, send cancel, logged undo_b, kill, order undo_b=go",
        "failed", CANCELLED, "a b undo_b undo_b undo_a"),
    "a_loop_cannot_swallow_a_cancellation": Scenario(
        "Stubborn", "", "steps 2, send cancel", "failed", CANCELLED, "a undo_a"),
    "shielded_steps_run_after_a_cancellation": Scenario(
        "Shield", "", "steps 1, send cancel", "failed", CANCELLED, "cleanup"),
    "a_cancelled_parent_waits_until_its_child_has_undone_its_work": Scenario(
        "Family", "b=hold", "logged b, send cancel, order b=go", "failed", CANCELLED,
        "a b undo_b undo_a"),
    "a_replay_follows_the_order_in_which_branches_saw_their_results": Scenario(
        "Branches", "a=hold after_a=hold", "logged after_b, order a=go, logged after_a, kill, "
        "order after_a=go", "completed", "ba", None),
    "a_lost_step_with_at_most_once_is_uncertain": Scenario(
        "Once", "a=hold", "logged a, kill", "stuck", "unknown outcome", "a"),
    "a_step_with_at_most_once_is_not_retried": Scenario(
        "Once", "a=throw", "", "stuck", "boom", "a"),
    "a_limit_holds_a_step_back_and_a_cancellation_abandons_it": Scenario(
        "Limited", "a=hold", "logged a, send cancel, order a=go", "failed", CANCELLED, "a"),
    "a_lost_permit_returns_when_its_limit_is_deleted": Scenario(
        "Limited", "a=hold", "logged a, lose_permit, delete_limit, send resume", "completed", "ab",
        "a b"),
    "a_permit_is_passed_on": Scenario("Limited", "", "", "completed", "ab", "a b"),
    "a_step_that_is_rejected_after_an_exception_is_undone": Scenario(
        "Saga", "a=throw", "failing, order a=reject", "failed", "declined", "a undo_a", False),
    "a_cancellation_undoes_a_stuck_run": Scenario(
        "Buggy", "", "reaches stuck, send cancel", "failed", CANCELLED, "a undo_a"),
    "a_bug_in_a_called_handler_makes_the_run_stuck_and_undoes_nothing": Scenario(
        "Buggy", "", "", "stuck", "boom", "a"),
}
# In C++, an effect is that of an actor: it keeps its whole request, runs on the node, and cannot be
# interrupted.
WORKER_SCENARIOS = {
    "an_attempt_learns_of_a_cancellation": Scenario(
        "Saga", "a=watch", "logged a, send cancel", "failed", CANCELLED, "a aborted undo_a"),
    "the_attempts_of_a_stopping_worker_are_not_repeated": Scenario(
        "Saga", "a=hold", "logged a, send approve, stop a=go", "completed", "done", "a b"),
    "an_attempt_of_a_child_learns_of_a_cancellation": Scenario(
        "Family", "b=watch", "logged b, send cancel", "failed", CANCELLED,
        "a b aborted undo_b undo_a"),
    "a_step_is_uncertain_after_five_timeouts": Scenario(
        "Timed", "a=hold", "", "stuck", "unknown outcome", None),
    "a_step_publishes_events": Scenario(
        "Once", "a=publish", "published", "completed", "a", "a"),
    "an_attempt_with_a_permit_learns_of_a_cancellation": Scenario(
        "Limited", "a=watch", "logged a, send cancel", "failed", CANCELLED, "a aborted"),
    "a_growing_history_is_not_stored_with_each_step": Scenario(
        "Agent", "", "", "completed", "40", ""),
}


class ScenarioCase(Case):
    def __init_subclass__(cls, table):
        super().__init_subclass__()
        for title, row in table.items():
            setattr(cls, f"test_{title}", lambda self, row=row: self.play(row))

    def play(self, scenario):
        for each in scenario.orders.split():
            self.order(each)
        self.run_ = started(scenario.workflow, path=str(self.file))
        for action in filter(None, scenario.actions.split(", ")):
            name, *arguments = action.split()
            getattr(self, name)(*arguments)
        status = self.run_.reaches(scenario.phase)
        if scenario.phase == "completed":
            self.assertEqual(status["result"], scenario.outcome)
        else:
            self.assertRegex(status["error"], scenario.outcome)
        attempts = [(name, key) for _, key, name in self.log()]
        if scenario.attempts is not None:
            counted = attempts if scenario.is_exact else dict.fromkeys(attempts)
            self.assertEqual([name for name, _ in counted], scenario.attempts.split())
        keys = {each for each in attempts if each[0] != "aborted"}
        self.assertEqual(len(dict(keys)), len(keys), "a step has had two keys")
        self.assertEqual(len({key for _, key in keys}), len(keys), "two steps share a key")
        for each in scenario.orders.split():
            self.order(each.partition("=")[0] + "=go")

    def log(self):
        path = self.file.with_suffix(".log")
        return [line.split() for line in path.read_text().splitlines()] if path.exists() else []

    def order(self, assignment):
        name, text = assignment.split("=")
        self.file.with_suffix(".new").write_text(text)
        self.file.with_suffix(".new").replace(self.file.with_suffix(f".{name}"))

    def logged(self, name):
        wait_until(lambda: any(line[2:] == [name] for line in self.log()), f"{name} has begun")

    def failing(self):
        wait_until(lambda: len(self.log()) > 1, "a second attempt has begun")

    def reaches(self, phase):
        self.run_.reaches(phase)

    def steps(self, count):
        wait_until(lambda: self.run_.call("status")["steps"] >= int(count), f"step {count} starts")

    def send(self, name):
        self.run_.call(name, **({"ok": True} if name == "approve" else {}))

    def kill(self):
        replace_worker()

    def stop(self, assignment):
        self.worker.terminate()
        self.order(assignment)
        self.assertEqual(self.worker.wait(PATIENCE_S), 0)
        self.kill()

    def limit(self):
        return Actor("troupe_limit", f"tests/{self.run_.key}")

    def lose_permit(self):
        """Purges the message that returns it, and checks what an operator then sees."""
        limit = self.limit()
        limit.control("pause")
        self.order("a=go")
        limit.wait_for_pending('"release"')
        limit.control("purge")
        limit.control("resume")
        self.assertEqual((limit.state()["held"], limit.state()["max"]), (1, 1))
        self.assertEqual(self.run_.steps("state", "error"),
                         [("completed", ""), ("pending", f"it waits for the limit {limit.key}")])

    def delete_limit(self):
        self.limit().control("delete")

    def published(self):
        self.run_.reaches("completed")
        self.assertEqual([(each["step"], each["attempt"], each["data"])
                          for each in self.run_.events() if each["step"]], [(1, 1, 1), (1, 1, 2)])


class ScenariosTest(ScenarioCase, table=SCENARIOS):
    pass


class WorkerScenariosTest(ScenarioCase, table=WORKER_SCENARIOS):
    def test_code_that_differs_from_the_journal_changes_nothing(self):
        run = self.reading("old", "Changing")
        run.call("approve", ok=True)
        child = Actor("Approval", f"{run.key}.child")
        child.reaches("running")
        self.write("new")
        replace_worker()
        child.call("approve", ok=False)
        status = run.reaches("stuck")
        self.assertIn("the code differs from the journal", status["error"])
        self.assertEqual((status["queued_signals"], status["waiting_for"]), (1, []))
        self.write("old")
        run.call("resume")
        self.assertIs(run.reaches("completed")["result"], True)


class UpgradeTest(Case):
    def test_a_new_version_replaces_the_worker_and_migrates_the_state(self):
        self.counter.call("add")
        run = started("Approval", timeout_ms=HOUR_MS)
        start_worker(version=2)
        self.assertEqual(self.worker.wait(PATIENCE_S), 0)
        self.assertEqual(self.counter.post("take", {"by": 9})[0], 422)
        self.assertEqual(self.counter.call("take", by=0), 1)
        self.assertEqual(self.counter.state()["migrated_from"], 1)
        run.call("approve", ok=True)
        status = run.reaches("completed")
        self.assertEqual((status["result"], status["version"]), ("approved", 1))
        self.assertNotEqual(start_worker(version=1).wait(PATIENCE_S), 0)


def load_tests(loader, *_):
    cases = [WorkflowsTest, ScenariosTest]
    if command:  # The upgrade is last, because it cannot be undone.
        cases = [ActorsTest, *cases, WorkerScenariosTest, StoppingTest, FailuresTest, UpgradeTest]
    return unittest.TestSuite(map(loader.loadTestsFromTestCase, cases))


if __name__ == "__main__":
    if "--" not in sys.argv[:-1]:
        sys.exit(__doc__)
    divider = sys.argv.index("--")
    command += sys.argv[divider + 1:]
    unittest.main(argv=sys.argv[:divider])
