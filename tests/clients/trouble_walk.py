"""Failures that these clients have had with other servers. Each step has its own nodes, and most
wait for a timer in the client, so they run beside the other walks."""

import contextlib
import re
import time

import guarded
import installed
import manual
import tls_files
from catalogue import switch_off_probes
from client_walk import Connection
from cluster import Cluster
from driven import Driven
from http_client import naming_target
from proxy import Proxy
from waiting import wait_until
from walk import BACK_S, START_S, Walk, instance, ports, same, step, within

NAME = "trouble"  # of the service and of the configuration
CROWD = 10
# Java spends 5% of its time in a health check; with this setting, nearly all of it.
ALWAYS_CHECKING = {"nacos.remote.client.grpc.connect.keep.alive": "1"}


class TroubleWalk(Walk):
    def launch(self):
        self.client = self.start(Driven(self.command, START_S))
        self.kept = (NAME, [80])
        self.connected = 0

    @contextlib.contextmanager
    def own(self, cluster):
        """Starts the nodes of a step, and yields a proxy in front of the first."""
        self.cluster, self.first = cluster, cluster.nodes[0]
        with cluster, Proxy(self.first) as proxy, contextlib.ExitStack() as self.of_step:
            cluster.start()
            yield proxy

    def connect(self, servers, **settings):
        """The connection is closed at the end of the step."""
        self.connected += 1
        connection = Connection(self.client, str(self.connected), servers, **settings)
        self.of_step.callback(connection.call, "close")
        return connection

    def listeners(self, count, servers, **settings):
        found = [self.connect(servers, **settings) for _ in range(count)]
        for each in found:
            each.call("watch", dataId=NAME)
        self.all_receive(found, f"for {self.connected}")
        return found

    def all_receive(self, listeners, content):
        self.publish(NAME, content)
        within(10, lambda: all(content in each.contents_received(NAME) for each in listeners),
               f"receives {content!r}")

    def sessions(self, node):
        return node.get_json("/nacos/v2/core/loader/current")

    @step("behind a TCP proxy: receives a change during a network failure 15 s after its end",
          needs="other troubles")
    def is_cut_off(self):
        with self.own(Cluster(1)) as proxy:
            one, = self.listeners(1, proxy.address)
            one.call("register", service=NAME, instance=instance(80))
            self.shown(*self.kept)
            proxy.passing.clear()
            self.publish(NAME, "meanwhile")
            wait_until(lambda: self.sessions(self.first) == {}, "the node closes the connections",
                       poll_s=0.5)
            proxy.passing.set()
            within(15, lambda: "meanwhile" in one.contents_received(NAME), "receives the change")

    @step("its only node restarts at once: is registered, and receives changes, within 45 s",
          needs="other troubles")
    def outlives_a_restart(self):
        with self.own(Cluster(1)):
            one, = self.listeners(1, self.first.http_address)
            one.call("register", service=NAME, instance=instance(80))
            self.first.terminate()
            self.cluster.start()
            self.is_back()
            self.all_receive([one], "restarted")

    @step("moves to a node whose clock is a minute behind, and receives a change within 1 s",
          needs="other troubles")
    def moves_back_in_time(self):
        cluster = Cluster(3)
        ahead, behind, _ = cluster.nodes
        ahead.prefix = ["env", f"LD_PRELOAD={installed.CLOCK_AHEAD}"]
        with self.own(cluster) as proxy:
            switch_off_probes(ahead)
            one = self.connect(proxy.address)
            one.call("subscribe", service=NAME)
            self.register(NAME, 80)
            within(1, lambda: one.hosts_received(NAME) == [80], "receives the first")
            listed = ahead.get_json(naming_target("instance/list", serviceName=NAME))
            assert listed["lastRefTime"] > time.time() * 1000, "the clock is not ahead"
            proxy.move_to(behind)
            target = ("/nacos/v2/ns/client/service/subscriber/list"
                      f"?serviceName={NAME}&aggregation=false")
            wait_until(lambda: behind.get_json(target)["data"], "subscribes again", BACK_S, 0.5)
            self.register(NAME, 81)
            within(1, lambda: one.hosts_received(NAME) == [80, 81], "receives the second")

    @step("an instance stays disabled, or enabled, while its client changes nodes",
          needs="moves at once")
    def stays_switched(self):
        with self.own(Cluster(3)) as proxy:
            self.connect(proxy.address).call("register", service=NAME, instance=instance(80))
            for enabled, expected in (("false", []), ("true", [80])):
                target = naming_target("instance", serviceName=NAME, enabled=enabled,
                                       **instance(80))
                same(self.ask(self.first, "PUT", target).body, b"ok")
                for node in reversed(self.cluster.nodes):
                    proxy.move_to(node)
                    wait_until(lambda n=node: self.connections(n, NAME), "registers again")
                    self.shown(NAME, expected)

    @step("keeps its list when it reconnects without read permission", needs="moves at once")
    def keeps_its_list(self):
        with self.own(guarded.Guarded()) as proxy:
            self.connect(self.first.http_address, **guarded.AS_ADMINISTRATOR).call(
                "register", service=NAME, instance=instance(80))
            reader = self.connect(proxy.address, user=guarded.READER, password=guarded.PASSWORD)
            reader.call("subscribe", service=NAME)
            within(1, lambda: reader.hosts_received(NAME) == [80], "receives the instance")
            self.cluster.forbid_reading()
            # The client has handled the first rejection once it subscribes again.
            for rejections in (1, 2):
                proxy.move_to(self.first)
                wait_until(lambda n=rejections: self.denied_subscriptions() >= n, "is rejected")
            same(ports(reader.call("list", service=NAME, subscribe=True)), [80])
            same(reader.hosts_received(NAME), [80])

    def denied_subscriptions(self):
        lines = self.cluster.administer("GET", "/metrics").body.decode().splitlines()
        return sum(float(line.split()[-1]) for line in lines
                   if '"SubscribeServiceRequest"' in line and '"denied"' in line)

    @step("tries at most 10 times a second when its only node stops", needs="crowd")
    def does_not_hammer(self):
        with self.own(Cluster(1)) as proxy:
            for _ in range(CROWD):
                self.connect(proxy.address)
            before, begin = proxy.attempts, time.monotonic()
            self.first.terminate()
            wait_until(lambda: proxy.attempts - before >= 7 * CROWD, "they try")
            rate = (proxy.attempts - before) / CROWD / (time.monotonic() - begin)
            assert rate <= 10, f"{rate:.0f} attempts a second"

    @step("in a health check: moves once when asked to, and keeps listening after moving twice",
          needs="crowd")
    def moves_in_a_health_check(self):
        with self.own(Cluster(3)) as proxy:
            crowd = self.listeners(CROWD, proxy.address, properties=ALWAYS_CHECKING)
            proxy.node = self.cluster.nodes[1]
            before = len(self.failed_checks())
            self.ask(self.first, "GET", "/nacos/v2/core/loader/reloadCurrent?count=0")
            wait_until(lambda: self.sessions(self.first) == {}, "all have left")
            self.all_receive(crowd, "asked")
            same(self.failed_checks()[before:], [])
            for node in self.cluster.nodes[:2]:
                proxy.move_to(node)
                wait_until(lambda n=node: len(self.sessions(n)) >= 2 * CROWD, "all have come")
                self.all_receive(crowd, f"at node {node.id}")
            assert self.failed_checks()[before:], "no connection broke during a health check"

    def failed_checks(self):
        return re.findall("Server healthy check fail.*", self.client.log())

    @step("works again within 65 s after the token key has changed", needs="java")
    def signs_in_again(self):
        with self.own(guarded.Guarded()) as proxy:
            one = self.connect(proxy.address, **guarded.AS_ADMINISTRATOR)
            same(proxy.paths[0], "/nacos/v1/auth/users/login" if "since 3" in self.lacks
                 else "/nacos/v3/auth/user/login")
            same(one.call("publish", dataId=NAME, content="1"), True)
            logins = len(proxy.paths)
            self.cluster.change_key()
            wait_until(lambda: one.call("publish", dataId=NAME, content="2"), "publishes",
                       65 + BACK_S, 1)
            assert len(proxy.paths) > logins, "the old token still works"

    @step("signs in, registers and listens over TLS, with the settings in the manual")
    def uses_tls(self):
        cluster = guarded.Guarded()
        authority = tls_files.secure(cluster).file
        manual.make_client_certificate(authority.parent)
        with self.own(cluster):
            client = self.client
            if "java" not in self.lacks:  # its settings are for the whole process
                java, *rest = self.command
                client = self.start(Driven([java, *manual.java_tls(authority), *rest], START_S))
            one = Connection(client, "tls", f"https://{self.first.http_address}",
                             authority=str(authority), **guarded.AS_ADMINISTRATOR)
            one.call("watch", dataId=NAME)
            one.call("subscribe", service=NAME)
            one.call("register", service=NAME, instance=instance(80))
            same(one.call("publish", dataId=NAME, content="over TLS"), True)
            within(1, lambda: one.hosts_received(NAME) == [80], "receives the instance")
            within(10, lambda: "over TLS" in one.contents_received(NAME), "receives the content")
            one.call("close")
