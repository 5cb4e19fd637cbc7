"""The client, credentials and TLS against real nodes. TROUPED, TROUPECTL and SHOP name programs."""

import base64
import json
import os
import signal
import ssl
import subprocess
import textwrap
import urllib.request
from datetime import timedelta

import pytest

import conformance_app
import troupe
from conformance_app import Color, Counter, Sample, Store
from troupe.testing import Cluster, wait_until

pytestmark = pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")


def test_the_client_calls_lists_and_fails_over(troupe_cluster):
    troupe_cluster.start_worker(conformance_app.__file__)
    client = troupe_cluster.client
    sample = Sample(big=2**63 - 1, data=b"\xff", color=Color.GREEN, names={"a": "é"})
    client.ref(Store, "..").call(Store.put, sample)
    assert client.ref(Store, "..").call(Store.get) == sample
    assert client.ref("conformance/Counter", "wide").call("add", by=-2**63 + 1) == -2**63 + 1
    for number in range(150):
        client.ref(Counter, f"p/{number:03}").send(Counter.add)
    wait_until(lambda: list(client.keys(Counter, prefix="p/")) == [f"p/{n:03}" for n in range(150)])
    client.ref(Counter, "p/007").call(Counter.set_label, "a & b")
    (key, state), = client.states(Counter, label="a & b")
    assert (key, state.count) == ("p/007", 1)
    once = client.ref(Counter, "a").options(idempotency_key="once")
    assert once.call(Counter.add, 2) == 2
    troupe_cluster.nodes[0].pause()
    assert once.call(Counter.add, 2) == 2
    assert client.ref(Counter, "a").call(Counter.add) == 3
    run = client.workflow(conformance_app.total, "a")
    with pytest.raises(TimeoutError, match="not started"):
        run.result(timedelta(seconds=0.1))
    for _ in range(2):  # No event follows the second start.
        run.start(2)
        assert run.result() == 6


def test_the_leader_is_found_again_after_it_is_killed(troupe_cluster):
    troupe_cluster.start_worker(conformance_app.__file__)
    first = troupe_cluster.leader("conformance")
    first.kill()
    second = troupe_cluster.leader("conformance")
    assert second is not first
    endpoint = troupe_cluster.endpoints[troupe_cluster.nodes.index(second)]
    with urllib.request.urlopen(f"http://{endpoint}/admin/v1/groups") as response:
        assert any(group.get("app") == "conformance" and group["role"] == "leader"
                   for group in json.load(response)["groups"])


def test_start_worker_waits_for_an_activation_but_not_for_a_worker_that_stands_by(tmp_path):
    (tmp_path / "app.py").write_text(textwrap.dedent("""
        import sys, troupe
        app = troupe.App("a", version=int(sys.argv[1]), shards=4)

        @app.actor
        class Counter:
            count: int = 0

        app.run()"""))

    def start(version):
        cluster.start_worker(tmp_path / "app.py", str(version))
        return next(cluster._list_apps())["a"]["newest_version"]

    def operate(*words):
        subprocess.run([os.environ["TROUPECTL"], "--endpoints", cluster.endpoints[0], *words],
                       check=True, stdin=subprocess.DEVNULL)

    with Cluster(1) as cluster:
        assert start(1) == 1
        # As a worker of version 2 writes it before a slow activation.
        (ready := tmp_path / "ready").write_text('{"app": "a", "version": 2}')
        assert not cluster._take_readiness(ready)
        assert start(2) == 2 and cluster._take_readiness(ready)
        operate("app", "activate", "a", "1")
        assert start(2) == 2
        operate("group", "pin", "a", "2")
        assert start(3) == 2


def test_a_second_signal_ends_a_worker_whose_event_loop_is_blocked(tmp_path):
    (tmp_path / "app.py").write_text(textwrap.dedent("""
        import time, troupe
        app = troupe.App("a")

        @app.actor
        class Careless:
            @troupe.api
            async def block(self, c) -> None:
                time.sleep(3600)

        app.run()"""))
    with Cluster(1) as cluster:
        worker = cluster.start_worker(tmp_path / "app.py")
        cluster.client.ref("a/Careless", "a").send("block")
        wait_until(lambda: "blocks the event loop" in worker.output)
        os.kill(worker.pid, signal.SIGINT)
        wait_until(lambda: "stopping; running turns: 1" in worker.output)
        assert worker.stop() == -signal.SIGTERM


@pytest.mark.skipif("SHOP" not in os.environ, reason="SHOP is not set")
def test_the_client_calls_actors_in_cpp():
    app = troupe.App("shop")

    @app.actor(name="stock")
    class Stock:
        @troupe.query
        def show(self, c: troupe.Context) -> int: ...

    with Cluster(1, trouped=os.environ["SHOP"]) as cluster:
        cluster.client.ref("shop/stock", "nut").call("restock", count=3)
        assert cluster.client.ref(Stock, "nut").call(Stock.show) == 3


def test_a_worker_and_a_client_sign_in_over_tls(tmp_path):
    subprocess.run([os.environ["TROUPECTL"], "certificates", tmp_path, "1=127.0.0.1:1"], check=True)
    authority = str(tmp_path / "authority.pem")
    flags = ["--tls-certificate", str(tmp_path / "node-1.pem"), "--tls-mode", "nodes",
             "--tls-key", str(tmp_path / "node-1.key"), "--tls-authority", authority, "--auth",
             "--auth-token-key", base64.b64encode(os.urandom(32)).decode(),
             "--auth-identity-key", "Troupe-Server", "--auth-identity-value", os.urandom(16).hex()]
    with Cluster(1, flags=flags) as cluster:
        url = f"https://{cluster.endpoints[0]}"
        urllib.request.urlopen(f"{url}/nacos/v1/auth/users/admin", b"password=open-sesame",
                               context=ssl.create_default_context(cafile=authority)).close()
        cluster.start_worker(conformance_app.__file__, env={
            "TROUPE_TLS_AUTHORITY": authority, "TROUPE_USER": "nacos",
            "TROUPE_PASSWORD": "open-sesame"})

        def add(**options):
            with troupe.Client(endpoints=url, **options) as client:
                return client.ref(Counter, "a").call(Counter.add)

        assert add(tls_authority=authority, user="nacos", password="open-sesame") == 1
        with pytest.raises(troupe.Error, match="forbidden"):
            add(tls_authority=authority, token="wrong")
        with pytest.raises(troupe.Error, match="certificate"):
            add(timeout=timedelta(seconds=1))


def test_a_later_version_starts_on_a_cluster_that_hides_its_apps(tmp_path):
    script = tmp_path / "later.py"
    script.write_text(
        "import troupe\napp = troupe.App('later', version=2)\n"
        "@app.workflow\nasync def idle(w: troupe.Workflow) -> int:\n    return w.version\n"
        "app.run()\n")
    flags = ["--auth", "--auth-token-key", base64.b64encode(os.urandom(32)).decode(),
             "--auth-identity-key", "Troupe-Server", "--auth-identity-value", os.urandom(16).hex()]
    with Cluster(1, flags=flags) as cluster:
        url = f"http://{cluster.endpoints[0]}"
        urllib.request.urlopen(f"{url}/nacos/v1/auth/users/admin", b"password=open-sesame").close()
        cluster.start_worker(script, env={"TROUPE_USER": "nacos", "TROUPE_PASSWORD": "open-sesame"})
        with troupe.Client(endpoints=url, user="nacos", password="open-sesame") as client:
            idle = client.ref("later/idle", "a")
            idle.call("start")
            assert wait_until(lambda: idle.call("status").get("result")) == 2


def test_a_node_behind_a_script_can_be_killed_and_stopped(tmp_path):
    script = tmp_path / "wrapper"
    script.write_text(f'#!/bin/sh\n"{os.environ["TROUPED"]}" "$@"\nexit\n')
    script.chmod(0o755)
    with Cluster(1, trouped=script) as cluster:
        cluster.nodes[0].restart()
        assert cluster.nodes[0].stop() == 0
