"""The public npm client of Nacos, unmodified, against three nodes, one of which is killed."""

import re
import unittest

from catalogue import switch_off_probes
from cluster import Cluster
from npm_client import NpmClient
from waiting import wait_until

GROUP = "DEFAULT_GROUP"


def persistent(port, ip="127.0.0.1"):
    return {"ip": ip, "port": port, "ephemeral": False}


def ports(hosts):
    return sorted(host["port"] for host in hosts)


class NpmClientTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3))
        cls.cluster.start()
        switch_off_probes(cls.cluster.nodes[0])

    def connect(self):
        client = NpmClient(self.cluster.endpoints())
        self.enterContext(client)
        return client

    def listed(self, client, service):
        """The ports that every node lists, however far each has got."""
        return ports(client.call("list", service=service))

    def test_persistent_instances_are_registered_listed_pushed_and_removed(self):
        one, other = self.connect(), self.connect()
        self.assertEqual(one.call("status"), "UP")
        one.call("register", service="db", instance=persistent(3306))
        wait_until(lambda: self.listed(other, "db") == [3306], "the instance in the list")
        host = other.call("list", service="db")[0]
        self.assertFalse(host["ephemeral"])
        self.assertEqual(host["serviceName"], "DEFAULT_GROUP@@db")

        other.call("subscribe", service="db")
        other.wait_event(lambda e: e["event"] == "hosts" and ports(e["hosts"]) == [3306],
                         "the first list")
        self.push_is_seen(other, lambda: one.call("register", service="db",
                                                  instance=persistent(3307)), [3306, 3307])
        self.push_is_seen(other, lambda: one.call("deregister", service="db",
                                                  instance=persistent(3306)), [3307])

    def push_is_seen(self, client, change, expected):
        """The client also asks by itself, every 10 s: only what it acknowledges was pushed."""
        before = self.pushes_acknowledged()
        change()
        client.wait_event(lambda e: e["event"] == "hosts" and ports(e["hosts"]) == expected,
                          f"{expected}")
        wait_until(lambda: self.pushes_acknowledged() > before, "a push is acknowledged")

    def pushes_acknowledged(self):
        """By all clients of all nodes."""
        count = 0
        for node in self.cluster.running():
            client = node.client()
            shown = client.request("GET", "/metrics").body.decode()
            client.close()
            count += int(re.search(r"^troupe_pushes_acknowledged_total (\d+)", shown, re.M)[1])
        return count

    def test_ephemeral_instances_are_registered_by_default_and_listed(self):
        # At one node: the others show them a moment later.
        node = self.cluster.nodes[0].http_address
        client = NpmClient(node)
        self.enterContext(client)
        client.call("register", service="web", instance={"ip": "127.0.0.2", "port": 80})
        self.assertEqual(ports(client.call("list", service="web")), [80])
        self.assertTrue(client.call("list", service="web")[0]["ephemeral"])
        # The client takes no notice of an empty list: one has to be left.
        client.call("register", service="web", instance={"ip": "127.0.0.2", "port": 81})
        client.call("deregister", service="web", instance={"ip": "127.0.0.2", "port": 80})
        self.assertEqual(ports(client.call("list", service="web")), [81])

    def test_configurations_are_published_read_watched_and_removed(self):
        client = self.connect()
        where = {"dataId": "app.yaml", "group": GROUP}
        client.call("publish", **where, content="a: 1")
        wait_until(lambda: client.call("get", **where) == "a: 1", "the content")
        client.call("watch", **where)
        client.wait_event(lambda e: e["event"] == "config" and e["content"] == "a: 1", "a: 1")
        client.call("publish", **where, content="a: 2 ä %+&")
        client.wait_event(lambda e: e["event"] == "config" and e["content"] == "a: 2 ä %+&",
                          "the change")
        client.call("remove", **where)
        wait_until(lambda: client.call("get", **where) is None, "no content")

    def test_the_client_goes_on_when_the_node_it_talks_to_is_killed(self):
        client = self.connect()
        client.call("register", service="kept", instance=persistent(1000))
        client.call("publish", dataId="kept", group=GROUP, content="0")
        client.call("subscribe", service="kept")
        client.call("watch", dataId="kept", group=GROUP)
        client.wait_event(lambda e: e["event"] == "config" and e["content"] == "0", "0")
        expected = [1000]
        # It talks to one of them: each is killed in turn.
        for round_, node in enumerate(self.cluster.nodes, 1):
            node.kill()
            expected.append(1000 + round_)
            client.call("register", service="kept", instance=persistent(expected[-1]))
            client.call("publish", dataId="kept", group=GROUP, content=str(round_))
            client.wait_event(lambda e: e["event"] == "config" and e["content"] == str(round_),
                              f"configuration {round_}")
            wait_until(lambda: self.listed(client, "kept") == expected, f"{expected}")
            node.start()
            self.cluster.wait_ready([node])
        # Not wait_event: the last push may have come before the last configuration.
        wait_until(lambda: any(e["event"] == "hosts" and ports(e["hosts"]) == expected
                               for e in list(client.heard)),
                   "all instances, by push or by the client's own asking")
