"""The steps for Dubbo applications: two providers of an interface, and a consumer."""

import concurrent.futures

from cluster import free_port
from driven import Driven
from waiting import wait_until
from walk import START_S, Walk, same, step, within

INTERFACE = "shop.Greeter"
WIDE = "java.sql.ResultSet"
CALLS = 20
MANY = 300
PER_MODULE = 50


class DubboWalk(Walk):
    def launch(self):
        self.consumer, self.one, self.other = (
            self.start(Driven(self.command, START_S)) for _ in range(3))
        self.ports = {"one": [free_port(), free_port()], "other": [free_port(), free_port()]}
        self.kept = (self.named("one"), self.ports["one"][:1])

    def registry(self):
        first, *others = (node.http_address for node in self.cluster.nodes)
        return f"nacos://{first}?backup={','.join(others)}"

    def provide(self, provider, name):
        provider.call("provide", application=self.named(name), registry=self.registry(),
                      ports=self.ports[name])

    def called(self):
        """The provider that responded; None if the call failed."""
        try:
            return self.consumer.call("call")
        except AssertionError:
            return None

    @step("a consumer that starts first is served as soon as providers start")
    def serves(self):
        self.consumer.call("consume", application=self.named("buyer"), registry=self.registry())
        assert self.called() is None
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            list(pool.map(self.provide, (self.one, self.other), ("one", "other")))
        both = {self.named("one"), self.named("other")}
        wait_until(lambda: {self.called() for _ in range(CALLS)} == both, "both are called")

    @step("providers that start at once are both mapped to their interface")
    def maps(self):
        target = f"/nacos/v1/cs/configs?dataId={INTERFACE}&group=mapping"
        names = self.ask(self.first, "GET", target).body.decode().split(",")
        same(sorted(names), [self.named("one"), self.named("other")])

    @step("an application is registered once, an interface at each protocol of each provider")
    def registers(self):
        self.shown(*self.kept)
        self.shown(f"providers:{INTERFACE}::", sorted(sum(self.ports.values(), [])))

    @step("an interface with very many methods is registered with all their names")
    def registers_many_methods(self):
        for host in self.listed(self.first, f"providers:{WIDE}::"):
            named = host["metadata"]["methods"].split(",")
            assert len(named) > 90 and named[-1] == "wasNull", named

    @step("the metadata centre has an application under its revision")
    def keeps_metadata(self):
        name = self.named("one")
        revision = self.listed(self.first, name)[0]["metadata"]["dubbo.metadata.revision"]
        target = f"/nacos/v1/cs/configs?dataId={name}&group={revision}"
        same(self.ask(self.first, "GET", target).json()["app"], name)

    @step("300 more services are registered, and the consumer finds them all", alone=True)
    def provides_many(self):
        modules = [[f"v{first + number}" for number in range(PER_MODULE)]
                   for first in range(0, MANY, PER_MODULE)]
        for versions in modules:
            self.other.call("provide_versions", versions=versions)
            for version in versions:
                self.shown(f"providers:{INTERFACE}:{version}:", self.ports["other"][:1])
        for versions in modules:
            self.consumer.call("consume_versions", versions=versions)

    def check_while_down(self, _):
        for _ in range(CALLS):
            assert self.called(), "a call is not answered"

    end_claim = "a provider is killed: after 3 s only the other is called"

    def end(self):
        self.one.kill()
        within(3, lambda: {self.called() for _ in range(CALLS)} == {self.named("other")},
               "only the other is called")
