"""The steps for the npm client, which keeps its instances alive with heartbeats to any node. Its
other calls are tested in tests/process/npm_client_test.py."""

from client_walk import Connection
from driven import Driven
from waiting import wait_until
from walk import BACK_S, START_S, Walk, instance, step, within


class NpmWalk(Walk):
    def launch(self):
        self.client = self.start(Driven(self.command, START_S))

    @step("an ephemeral instance is on every node within 1 s")
    def prepares(self):
        service, (port,) = self.kept
        self.all = Connection(self.client, "all", self.cluster.endpoints())
        self.all.call("register", service=service, instance=instance(port))
        self.shown(*self.kept)
        self.all.call("subscribe", service=self.named("changing"))
        self.all.call("watch", dataId=self.named("changing"), group="DEFAULT_GROUP")

    def check_while_down(self, change):
        name = self.named("changing")
        self.publish(name, change)
        within(5, lambda: str(change) in self.all.contents_received(name), f"receives {change}")

    def is_back(self):
        name = self.named("changing")
        self.register(name, 9000)
        wait_until(lambda: self.all.hosts_received(name) == [9000], "receives 9000", BACK_S)
        service, (port,) = self.kept
        self.all.call("register", service=service, instance=instance(port, weight=2))
        within(1, lambda: all(self.listed(node, service)[0]["weight"] == 2
                              for node in self.cluster.nodes), "has its new weight")

    end_claim = "deregistered: gone from every node within 1 s"

    def end(self):
        service, (port,) = self.kept
        self.all.call("deregister", service=service, instance=instance(port))
        self.shown(service, [])
