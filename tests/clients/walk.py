"""What users do with a client of Nacos, step by step, against three nodes of a cluster.

Each walk has services and configurations of its own, named after the client, so that all walk at
once.
"""

import contextlib
import urllib.parse

from http_client import naming_target
from waiting import wait_until

# The times that the steps name are for clients that have the machine to themselves.
SLOWER = 5
# The slowest clients look every 30 s whether they are still registered and subscribed.
BACK_S = 45
# Seven JVMs start side by side, which takes more than a minute of CPU.
START_S = 240


def step(claim, needs="", alone=False):
    """A step of a walk, in the order of the source; not for clients that lack what it `needs`.
    `alone`: afterwards, while all others rest."""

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
    """What the walks of all clients share: with Walk(…) as one. `command` starts a program of the
    client; `lacks` (names): what it has no call for, or does not promise."""

    def __init__(self, name, command, cluster, guarded=None, lacks=()):
        super().__init__()
        self.name = name
        self.command = command
        self.cluster = cluster
        self.guarded = guarded  # a node that asks who somebody is
        self.lacks = lacks
        self.first = cluster and cluster.nodes[0]
        self.kept = (self.named("kept"), [7000])  # service and ports: registered to the end
        self.programs = []  # they have a directory

    def __enter__(self):
        """On the thread of the caller: programs end with the thread that started them."""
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
        """The hosts of a service as this node lists them; None without an answer."""
        target = naming_target("instance/list", serviceName=service, **more)
        answer = self.ask(node, "GET", target)
        return answer.json()["hosts"] if answer.status == 200 else None

    def shown(self, service, expected, seconds=1):
        """Waits until the lists of all nodes have the ports."""
        for node in self.cluster.nodes:
            within(seconds, lambda n=node: ports(self.listed(n, service) or []) == expected,
                   f"node {node.id} lists {expected}")

    def is_kept(self, node):
        """False when the node says that the instance is not there."""
        service, expected = self.kept
        hosts = self.listed(node, service)
        return hosts is None or ports(hosts) == expected

    def is_somewhere(self):
        """Whether any node lists it."""
        return any(self.listed(node, self.kept[0]) for node in self.cluster.running())

    def connections(self, node, service):
        """The ids of the node's own connections that have an instance in the service."""
        target = f"/nacos/v2/ns/client/service/publisher/list?serviceName={service}"
        publishers = [each["clientId"] for each in self.ask(node, "GET", target).json()["data"]]
        return [each for each in publishers if "#" not in each]

    def is_back(self):
        """Lists alone would not tell: they show what it had left at its last node."""
        wait_until(lambda: any(self.connections(node, self.kept[0]) for node in self.cluster.nodes),
                   "a connection has registered it", BACK_S, 0.5)

    def publish(self, name, content, **more):
        """At a node that runs."""
        target = "/nacos/v1/cs/configs?" + urllib.parse.urlencode(
            {"dataId": name, "group": "DEFAULT_GROUP", "content": content, **more})
        wait_until(lambda: self.ask(self.cluster.running()[0], "POST", target).body == b"true",
                   f"{name} is published")

    def register(self, service, port):
        """A persistent instance, at a node that runs."""
        target = naming_target("instance", serviceName=service, ip="127.0.0.1", port=port,
                               ephemeral="false")
        wait_until(lambda: self.ask(self.cluster.running()[0], "POST", target).status == 200,
                   f"an instance of {service} is registered")
