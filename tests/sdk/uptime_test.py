#!/usr/bin/env python3
"""The bank of customers.py stays up through what happens in production.

Its workers reach the nodes over a slow link and through nginx, with TLS and authentication.
Meanwhile nodes are cut off, replaced and removed, tokens are rotated, and a bad version is deployed
and undone. No worker may exit, the total may not change, and no transfer may take over 15 s.

Needs root, and the nginx that ./test clients unpacks. Run it with a Python that has the SDK.
"""

import argparse
import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import random
import subprocess
import sys
import time
import unittest
from datetime import timedelta

import troupe

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "process"))

import network  # noqa: E402  (these need the path above)
from cluster import Cluster, Node  # noqa: E402
from ctl import ctl  # noqa: E402
from ctl_accounts_test import AUTH  # noqa: E402
from customers import ACCOUNTS, Bank  # noqa: E402
from programs import ROOT  # noqa: E402
from tls_files import flags_of, secure  # noqa: E402
from waiting import PATIENCE_S, wait_until  # noqa: E402

NGINX = ROOT / "build/nginx/usr/sbin/nginx"
WORKERS = {"python": [sys.executable, HERE / "bank_app.py"],
           "typescript": ["node", ROOT / "sdk/typescript/build/test/bank/app.js"]}
NODES = 4
CUSTOMERS = 8
TRANSFER_S_MAX = 15
PROXY = f"{network.HUB_HOST}:8443"
PROXY_CONFIGURATION = """
events {{}}
http {{
  access_log off;
  client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi;
  uwsgi_temp_path uwsgi; scgi_temp_path scgi;
  upstream troupe {{ {servers} keepalive 32; }}
  server {{
    listen {address} ssl;
    ssl_certificate {certificate};
    ssl_certificate_key {key};
    location / {{
      proxy_pass https://troupe;
      proxy_http_version 1.1;
      proxy_set_header Connection "";
      proxy_set_header Host $http_host;
      proxy_set_header X-Forwarded-For $remote_addr;
      proxy_connect_timeout 1s;
      client_max_body_size 32m;
    }}
  }}
}}
"""
FLAGS = (*AUTH, "--auth-clients", "--threads", "1")
options = None


class UptimeTest(unittest.TestCase):
    def setUp(self):
        self.random = random.Random(options.seed)
        self.numbers = itertools.count(NODES + 1)
        self.start_network()
        self.start_cluster()
        self.started = self.enterContext(contextlib.ExitStack())
        self.start_proxy()
        self.token = None
        self.rotate_credentials()
        self.workers = self.start_workers(1)
        self.ctl("group", "pin", "bank", 1)
        client = self.enterContext(troupe.Client(
            endpoints=PROXY, tls_authority=self.authority.file, token=self.admin,
            timeout=timedelta(seconds=PATIENCE_S)))
        self.bank = Bank(self.cluster, [client], options.seed, 0.1, {"accessToken": self.admin})
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(CUSTOMERS + 1))
        self.addCleanup(self.bank.is_closing.set)

    def start_network(self):
        """The workers have the last home. A node's certificate names only its peer address."""
        self.network = self.enterContext(network.Network(NODES + 1))
        self.network.hub.ip("address", "add", "10.77.1.254/24", "dev", "peers")
        for home in self.network.homes.values():
            home.http_host = home.peer_host
        self.far_away = self.network.homes[NODES + 1].prefix
        for prefix, device in ((self.far_away, "clients"),
                               (self.network.hub.prefix, f"clients-{NODES + 1}")):
            subprocess.run([*prefix, "tc", "qdisc", "add", "dev", device, "root", "tbf", "rate",
                            options.rate, "burst", "16kb", "latency", "400ms"], check=True)
        self.enterContext(self.network.hub.entered())

    def start_cluster(self):
        self.cluster = self.enterContext(Cluster(NODES, FLAGS, self.network.homes))
        self.folder = pathlib.Path(self.cluster.directory)
        self.authority = secure(self.cluster)
        self.cluster.start()
        self.admin = None
        self.ctl("user", "first-admin", stdin=b"secret")
        self.admin = self.ctl("login", "nacos", stdin=b"secret")
        self.ctl("placement", "enable", "--replicas", 3)
        self.ctl("user", "add", "bank", stdin=b"first")
        self.ctl("role", "grant", "workers", "bank")
        self.ctl("permission", "grant", "workers", "@worker:bank", "w")

    def ctl(self, *arguments, stdin=b""):
        done = ctl(self.cluster.endpoints(), "--tls-authority", self.authority.file,
                   *(["--token", self.admin] if self.admin else []), *map(str, arguments),
                   stdin=stdin)
        self.assertEqual(done.returncode, 0, (arguments, done.stdout, done.stderr))
        return done.stdout.decode().strip()

    def start(self, name, prefix, command, variables=None):
        with (self.folder / f"{name}.log").open("wb") as log:
            process = subprocess.Popen([*prefix, "setpriv", "--pdeathsig", "KILL", *command],
                                       env=variables, stdout=log, stderr=log)
        process.log = self.folder / f"{name}.log"
        self.started.callback(process.wait)
        self.started.callback(process.kill)
        return process

    def start_proxy(self):
        self.authority.issue(f"1000={PROXY}")
        certificate, key = self.authority.files_of(1000)
        path = self.folder / "nginx.conf"
        path.write_text(PROXY_CONFIGURATION.format(
            servers=" ".join(f"server {node.http_address};" for node in self.cluster.nodes),
            address=PROXY, certificate=certificate, key=key))
        self.start("nginx", [], [NGINX, "-p", self.folder, "-c", path, "-e", "stderr", "-g",
                                 "daemon off; master_process off; user root; pid nginx.pid;"])

    def start_workers(self, version):
        workers = []
        for name in (f"worker-{next(self.numbers)}" for _ in range(2)):
            variables = {"PATH": os.environ["PATH"], "TROUPE_ENDPOINTS": PROXY,
                         "TROUPE_TLS_AUTHORITY": self.authority.file,
                         "TROUPE_TOKEN_FILE": self.folder / "token",
                         "TROUPE_READY_FILE": self.folder / f"{name}.ready"}
            workers.append(self.start(name, self.far_away,
                                      [*WORKERS[options.language], str(version)], variables))

        def is_serving(worker):
            self.assertIsNone(worker.poll(), worker.log.read_text())
            return worker.log.with_suffix(".ready").exists()

        wait_until(lambda: all(map(is_serving, workers)), "the workers have registered")
        return workers

    def wait_for_transfers(self, count=20 * CUSTOMERS):
        wanted = self.bank.counts["transfers"] + count

        def has_reached():
            for task in self.tasks:
                if task.done():
                    task.result()  # raises its failure
            for worker in self.workers:
                self.assertIsNone(worker.poll(), worker.log.read_text())
            return self.bank.counts["transfers"] >= wanted

        wait_until(has_reached, "more transfers")

    # ---- events ---------------------------------------------------------------------------------

    def dispensable_node(self):
        node = self.random.choice(self.cluster.nodes)
        self.ctl("node", "can-stop", node.id, "--wait", "1m")
        return node

    def home_of(self, node):
        return int(node.peer_host.rpartition(".")[2])

    def partition(self):
        alone = self.home_of(self.dispensable_node())
        paths = [path for other in range(1, NODES + 1) if other != alone
                 for path in ((alone, other), (other, alone))]
        for path in paths:
            self.network.cut(*path)
        self.wait_for_transfers()
        for path in paths:
            self.network.heal(*path)

    def start_joining(self, node):
        node.members = ",".join(f"{each.id}={each.peer_address}" for each in self.cluster.nodes)
        node.start("--join")

    def replace_a_disk(self):
        node = self.dispensable_node()
        node.kill()
        node.lose_data()
        self.start_joining(node)
        self.wait_for_transfers()
        self.ctl("member", "replace", node.id)

    def remove_a_node(self):
        """It keeps running behind the proxy for a while. A new node then takes its place."""
        old = self.dispensable_node()
        self.cluster.nodes.remove(old)
        self.ctl("member", "remove", old.id)
        self.wait_for_transfers()
        old.kill()
        new = Node(next(self.numbers), self.folder, self.network.homes[self.home_of(old)])
        new.http_port, new.tls = old.http_port, old.tls
        new.flags = [*FLAGS, *flags_of(new)]
        self.authority.issue(f"{new.id}={new.peer_address}")
        self.authority.equip(new)
        self.cluster.nodes.append(new)
        self.start_joining(new)
        self.ctl("member", "add", new.id, new.peer_address, "--promote")

    def rotate_credentials(self):
        old, self.token = self.token, f"token-{next(self.numbers)}"
        fresh = self.folder / "fresh"
        fresh.write_text(self.ctl("token", "create", "bank", self.token))
        fresh.replace(self.folder / "token")
        if old:
            self.ctl("token", "revoke", "bank", old)
            self.ctl("user", "password", "bank", stdin=old.encode())

    def deploy_and_undo(self):
        bad = self.start_workers(3)
        self.wait_for_transfers()
        self.ctl("app", "activate", "bank", 3)
        wait_until(lambda: any("a bug" in worker.log.read_text() for worker in bad), "the bug")
        self.wait_for_transfers(5 * CUSTOMERS)
        self.ctl("app", "activate", "bank", 1)
        for worker in bad:
            self.assertIsNone(worker.poll(), worker.log.read_text())
            worker.terminate()
            self.assertEqual(worker.wait(PATIENCE_S), 0, worker.log.read_text())

    def run_events(self):
        """Each kind occurs, however slow the machine is."""
        events = [self.partition, self.replace_a_disk, self.remove_a_node,
                  self.rotate_credentials, self.deploy_and_undo]
        end = time.monotonic() + options.seconds
        while time.monotonic() < end:
            self.random.shuffle(events)
            for event in events:
                self.bank.longest_s = 0
                event()
                self.cluster.wait_ready()
                self.wait_for_transfers()
                print(f"{time.strftime('%T')} {event.__name__}: the longest transfer took "
                      f"{self.bank.longest_s:.1f} s", flush=True)
                self.assertLess(self.bank.longest_s, TRANSFER_S_MAX)

    def test_no_worker_exits_the_total_never_changes_and_no_pause_is_long(self):
        try:
            list(self.pool.map(self.bank.open_account, ACCOUNTS))
            self.tasks = [self.pool.submit(self.bank.audit_until_closing),
                          *(self.pool.submit(self.bank.transfer_until_closing, customer)
                            for customer in range(CUSTOMERS))]
            self.run_events()
            self.bank.is_closing.set()
            for task in self.tasks:
                task.result()
            self.bank.audit()
        except Exception:
            for log in sorted(self.folder.glob("*.log")):
                print(f"--- {log.name}\n{log.read_text(errors='replace')[-3000:]}", file=sys.stderr)
            raise
        print(dict(self.bank.counts))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("language", choices=WORKERS)
    parser.add_argument("--seconds", type=float, default=1,
                        help="the least duration of the events (default: each one once)")
    parser.add_argument("--rate", default="2mbit", help="of the workers' link (default 2mbit)")
    parser.add_argument("--seed", type=int, default=random.randrange(10**6),
                        help="chooses the accounts and events, but not their timing")
    options = parser.parse_args()
    print(f"--seed {options.seed}", flush=True)
    unittest.main(argv=sys.argv[:1])
