"""What handlers, and forked processes, must not share."""

import asyncio
import contextvars
import decimal
import os
import subprocess
import sys
import textwrap
from datetime import timedelta

import pytest

import conformance_app
import troupe
from in_memory import run_turn
from troupe.testing import wait_until

needs_server = pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
app = troupe.App("a")
tenant = contextvars.ContextVar("tenant", default="nobody")


@app.actor
class Tenants:
    @troupe.api
    def plain(self, c: troupe.Context) -> str:
        seen = tenant.get()
        tenant.set("plain")
        return seen

    @troupe.api
    async def waiting(self, c: troupe.Context) -> str:
        seen = tenant.get()
        tenant.set("waiting")
        await asyncio.sleep(0)
        return f"{seen} {tenant.get()}"


def test_each_handler_has_its_own_context_variables():
    items = [{"name": name} for name in ("plain", "plain", "waiting", "waiting", "plain")]
    assert [each["value"] for each in run_turn(app, "Tenants", {}, items)] == [
        "nobody", "nobody", "nobody waiting", "nobody waiting", "nobody"]
    assert tenant.get() == "nobody"


def test_each_handler_has_its_own_copy_of_the_programs_decimal_context(monkeypatch):
    monkeypatch.setattr("troupe._variables._decimal", None)
    money = troupe.App("money")

    @money.actor
    class Till:
        @troupe.api
        def rounded(self, c: troupe.Context) -> int:
            result = int(decimal.Decimal("2.5").quantize(1))
            decimal.getcontext().rounding = decimal.ROUND_DOWN
            return result

    with decimal.localcontext(decimal.Context(rounding=decimal.ROUND_HALF_UP)):
        money.schema()
    assert run_turn(money, "Till", {}, [{"name": "rounded"}] * 2) == [{"value": 3}] * 2


@needs_server
def test_a_client_works_in_both_processes_after_a_fork(troupe_cluster):
    troupe_cluster.start_worker(conformance_app.__file__)
    script = """
        import os, sys, troupe
        counter = troupe.Client(endpoints=sys.argv[1]).ref("conformance/Counter", "forked")
        counter.call("add")
        if not os.fork():
            os._exit(counter.call("add"))
        print(os.waitstatus_to_exitcode(os.wait()[1]), counter.call("add"))"""
    done = subprocess.run([sys.executable, "-c", textwrap.dedent(script),
                           troupe_cluster.endpoints[0]], capture_output=True, timeout=60)
    assert done.stdout == b"2 3\n", done.stderr


WORKER = '''
import contextlib, datetime, multiprocessing, os, signal, time, troupe
app = troupe.App("forks")

def inherited(pipe):
    sockets = {"socket:[%s]" % line.split()[9] for line in open("/proc/net/tcp").readlines()[1:]}
    held = 0
    for name in os.listdir("/proc/self/fd"):
        with contextlib.suppress(OSError):
            held += os.readlink("/proc/self/fd/" + name) in sockets
    pipe.send([held, int(signal.getsignal(signal.SIGTERM) == signal.SIG_DFL)])

@app.actor
class Job:
    @troupe.api
    def fork(self, c: troupe.Context) -> list[int]:
        ours, theirs = multiprocessing.Pipe()
        multiprocessing.get_context("fork").Process(target=inherited, args=(theirs,)).start()
        return ours.recv()

    @troupe.api
    async def block(self, c: troupe.Context) -> None:
        print("blocking", flush=True)
        time.sleep(600)

app.run(grace=datetime.timedelta(0))
'''


@needs_server
@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_a_child_inherits_nothing_and_a_blocked_worker_still_stops(troupe_cluster, tmp_path):
    (tmp_path / "worker.py").write_text(WORKER)
    worker = troupe_cluster.start_worker(tmp_path / "worker.py")
    job = troupe_cluster.client.ref("forks/Job", "a")
    assert job.call("fork") == [0, 1]
    job.send("block")
    wait_until(lambda: "blocking" in worker.output)
    assert worker.stop() == 1
    assert "a handler still blocks the event loop" in worker.output


@needs_server
def test_a_signal_with_an_idempotency_key_is_queued_once(troupe_cluster):
    troupe_cluster.start_worker(conformance_app.__file__)
    run = troupe_cluster.client.workflow(conformance_app.approval, "a")
    run.start(600_000)
    for _ in range(2):  # Without the key, the run that has ended would reject the second.
        run.signal(conformance_app.Approve(ok=True), idempotency_key="once")
        assert run.result(timedelta(seconds=60)) == "approved"
