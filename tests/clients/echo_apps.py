"""A node with a C++ app and a worker's app, and a call of each of their operations."""

import contextlib
import os
import pathlib
import subprocess
import sys
from typing import NamedTuple

import minimal_worker
from cluster import Cluster
from programs import program
from waiting import wait_until

SOURCE = pathlib.Path(__file__).resolve().parent / "openapi"
APPS = ("native", "remote")
KEY = "2026/№ 1?"
LOW, HIGH, TICKET = str(-2**63), str(2**63 - 1), str(2**64 - 1)
PART = {"name": "a", "inner": [{"name": "b", "inner": []}]}
VALUES = {"low": LOW, "high": HIGH, "ticket": TICKET, "count": 2**32 - 1, "tiny": -128,
          "flag": True, "real": 0.1, "text": '"ü"\n', "data": "AP8=", "pause": HIGH,
          "shade": "green", "tint": "red", "limit": None, "spare": PART, "notes": ["a"],
          "named": {"x": PART}}
NATIVE_VALUES = {**VALUES, "ratio": 0.5, "pair": [LOW, HIGH], "words": ["a"],
                 "numbered": {TICKET: LOW}, "either": {"int64": LOW}}
REMOTE_VALUES = {**VALUES, "extra": {"b": [1, "c"]}, "blank": None, "mixed": [1, "a", None, {}]}
ISSUED = {"ticket": TICKET}
FROM_START = {"cursor": "0-0-0", "wait_ms": 60_000, "limit": 1}


class Call(NamedTuple):
    operation: str
    body: object = None
    result: object = None  # an object may have more members
    parameters: dict = {}
    status: int = 200


def box_calls(box, values):
    return [
        Call(f"{box}_store", values, values, {"Idempotency-Key": "once"}),
        Call(f"{box}_issue", ISSUED, TICKET),
        Call(f"{box}_mean", {"sum": 1.0, "count": 2}, 0.5, {"consistency": "local"}),
        Call(f"{box}_mean", {"sum": 0.0, "count": 0}, None),
        Call(f"{box}_fail", {}, {"code": "refused", "retriable": False}, status=422),
        Call(f"{box}_poll_events", None, {"events": [{"value": ISSUED}]}, FROM_START),
        Call(f"{box}_list_actors", None, {"keys": [KEY], "next": None, "states": [ISSUED]},
             {"states": True, **ISSUED}),
    ]


CALLS = {
    "native": [
        *box_calls("box", NATIVE_VALUES),
        Call("box_store", {"tint": None, "spare": None, "either": {"part": PART}},
             {"tint": None, "spare": None, "either": {"part": PART}, "low": "0"}),
        Call("box_find", {"name": "a"}, {"name": "a"}),
        Call("box_find", {}, None),
        Call("job_start", ISSUED, {"started": True}),
        Call("job_resume", {}),
        Call("job_list_actors", None, {"keys": [KEY]}, {"phase": "running"}),
        Call("job_approve", {}),
        Call("job_status", {}, {"phase": "completed", "result": TICKET}),
        Call("job_steps", {}, {"steps": [{"name": "approve"}], "next": None}),
        Call("job_poll_events", None, {"events": [{"value": {"phase": "running"}}]}, FROM_START),
        Call("job_start_and_signal_approve", {"input": ISSUED, "signal": {}}, {"code": "refused"},
             status=422),
        Call("job_cancel", {}, {"code": "refused"}, status=422),
        Call("again_job_start", ISSUED, {"started": True}, {"Idempotency-Key": "second"}),
        Call("again_job_start_and_signal_approve", {"input": ISSUED, "signal": {}},
             {"started": False}, {"Idempotency-Key": "third"}),
    ],
    "remote": [
        *box_calls("Box", REMOTE_VALUES),
        Call("Box_echo", {"value": [1, {"a": "b"}]}, [1, {"a": "b"}]),
        Call("Box_echo", {}, None),
        Call("Box_touch", {}),
        Call("Box_issue", ISSUED, None, {"Prefer": "respond-async"}, 202),
    ],
}


def fits(got, wanted):
    """A missing member counts as null, because clients leave nulls out when they print."""
    if isinstance(wanted, dict):
        return isinstance(got, dict) and all(fits(got.get(k), v) for k, v in wanted.items())
    if isinstance(wanted, list):
        return isinstance(got, list) and len(got) == len(wanted) and all(map(fits, got, wanted))
    return got == wanted


@contextlib.contextmanager
def running():
    """Yields the node once both apps respond."""
    with Cluster(1) as cluster:
        node = cluster.nodes[0]
        node.program = program("echo_app")
        cluster.start()
        with subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", sys.executable, SOURCE / "echo_worker.py",
                 node.http_address], stdout=subprocess.PIPE, text=True,
                env={**os.environ, "PYTHONPATH": os.path.dirname(minimal_worker.__file__)}
        ) as worker:
            try:
                line = worker.stdout.readline()
                assert line == "registered\n", line
                wait_until(lambda: node.get_json("/actors/v1/native/box"), "the C++ app")
                yield node
            finally:
                worker.kill()
