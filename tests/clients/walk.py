"""A walk: the steps that users take with a Nacos client, against a cluster of three nodes.

Each walk has its own services and configurations, named after the client, so that all walks can run
in parallel."""

import contextlib
import urllib.parse

from http_client import naming_target
from waiting import wait_until

# The times in the steps' claims apply to an otherwise idle machine.
SLOWER = 5
# The slowest clients check every 30 s whether they are still registered and subscribed.
BACK_S = 45
# Seven JVMs start in parallel, which takes more than a minute of CPU.
START_S = 240


def step(claim, needs="", alone=False):
    """Marks a step. Steps run in source order, except for clients that lack what they `need`. A
    step with `alone` runs afterwards, while all other walks are idle."""

    def mark(function):
        function.claim = claim
        function.needs = needs
        function.alone = alone
        return function

    return mark


def instance(port, **more):
    return {"ip": "127.0.0.1", "port": port, **more}


def same(found, expected):
    assert found == expected, f"{found!r:.200} and not {expected!r:.200}"


def ports(hosts):
    return sorted(host["port"] for host in hosts or [])


def within(seconds, condition, what):
    return wait_until(condition, what, seconds * SLOWER)


class Walk(contextlib.ExitStack):
    """The base of all walks, used as a context manager. `command` starts a program with the client;
    `lacks` names the features that it does not have or does not guarantee."""

    def __init__(self, name, command, cluster, guarded=None, lacks=()):
        super().__init__()
        self.name = name
        self.command = command
        self.cluster = cluster
        self.guarded = guarded  # a node with authentication
        self.lacks = lacks
        self.first = cluster and cluster.nodes[0]
        self.kept = (self.named("kept"), [7000])  # service and ports: registered to the end
        self.programs = []  # each has a `directory`

    def __enter__(self):
        """Runs on the caller's thread, because programs exit with the thread that started them."""
        super().__enter__()
        self.launch()
        return self

    def launch(self):
        """Starts what the walk needs."""
        raise NotImplementedError

    def start(self, program):
        self.programs.append(self.enter_context(program))
        return program

    def steps(self, alone):
        return [function for function in vars(type(self)).values()
                if hasattr(function, "claim") and function.alone == alone
                and function.needs not in self.lacks]

    def named(self, what):
        return f"{self.name.replace(' ', '-')}-{what}"

    def ask(self, node, method, target, body=None):
        with contextlib.closing(node.client()) as client:
            return client.request(method, target, body)

    def listed(self, node, service, **more):
        """The hosts of a service as this node lists them; None without a response."""
        target = naming_target("instance/list", serviceName=service, **more)
        answer = self.ask(node, "GET", target)
        return answer.json()["hosts"] if answer.status == 200 else None

    def shown(self, service, expected, seconds=1):
        """Waits until the lists of all nodes have the ports."""
        for node in self.cluster.nodes:
            within(seconds, lambda n=node: ports(self.listed(n, service) or []) == expected,
                   f"node {node.id} lists {expected}")

    def is_kept(self, node):
        """False if the node responds without the instance."""
        service, expected = self.kept
        hosts = self.listed(node, service)
        return hosts is None or ports(hosts) == expected

    def is_somewhere(self):
        """Whether any node lists it."""
        return any(self.listed(node, self.kept[0]) for node in self.cluster.running())

    def connections(self, node, service):
        """The ids of the node's own connections that have an instance in the service."""
        target = ("/nacos/v2/ns/client/service/publisher/list"
                  f"?serviceName={service}&aggregation=false")
        publishers = [each["clientId"] for each in self.ask(node, "GET", target).json()["data"]]
        return [each for each in publishers if "#" not in each]

    def is_back(self):
        """Lists are no proof: they also show what the client registered at its previous node."""
        wait_until(lambda: any(self.connections(node, self.kept[0]) for node in self.cluster.nodes),
                   "a connection has registered it", BACK_S, 0.5)

    def publish(self, name, content, **more):
        """Publishes at a running node."""
        target = "/nacos/v1/cs/configs?" + urllib.parse.urlencode(
            {"dataId": name, "group": "DEFAULT_GROUP", "content": content, **more})
        wait_until(lambda: self.ask(self.cluster.running()[0], "POST", target).body == b"true",
                   f"{name} is published")

    def register(self, service, port):
        """Registers a persistent instance at a running node."""
        target = naming_target("instance", serviceName=service, ip="127.0.0.1", port=port,
                               ephemeral="false")
        wait_until(lambda: self.ask(self.cluster.running()[0], "POST", target).status == 200,
                   f"an instance of {service} is registered")
