"""The steps for client libraries that applications call directly."""

import concurrent.futures
import contextlib
import re

import guarded
from cluster import GRPC_OFFSET
from driven import Driven
from http_client import naming_target
from proxy import Proxy
from waiting import wait_until
from walk import BACK_S, START_S, Walk, instance, ports, same, step, within

# Some clients hide the details of the server's error.
REJECTIONS = ("403", "authorization failed", "user not found", "access token failed",
              "Request nacos server failed", "read config from both server and cache fail")


class Connection:
    """One connection of a client, to the servers that it was given."""

    def __init__(self, client, name, servers, **settings):
        self.client = client
        self.name = name
        self.call("connect", servers=servers, **settings)

    def call(self, verb, **arguments):
        return self.client.call(verb, **{"as": self.name}, **arguments)

    def _events(self, kind, **fields):
        return [event for event in list(self.client.heard)
                if event["event"] == kind and event.get("as") == self.name
                and all(event[name] == value for name, value in fields.items())]

    def hosts_received(self, service):
        """The ports in the subscriber's last notification; None if there was none."""
        received = self._events("hosts", service=service)
        return ports(received[-1]["hosts"]) if received else None

    def configurations_received(self):
        return {event["dataId"] for event in self._events("config") if event["content"]}

    def contents_received(self, name):
        return [event["content"] for event in self._events("config", dataId=name)]


class ClientWalk(Walk):
    """For a client that has a driver."""

    def launch(self):
        self.other = self.cluster.nodes[-1]
        self.client = self.start(Driven(self.command, START_S))

    @step("connects, and reports that the server is up")
    def connects(self):
        self.one = Connection(self.client, "one", self.first.http_address)
        self.two = Connection(self.client, "two", self.other.http_address)
        self.all = Connection(self.client, "all", self.cluster.endpoints())
        for connection in (self.one, self.two, self.all):
            within(1, lambda c=connection: c.call("status") == "UP", "the server is up")

    @step("registers a lasting instance, and subscribes to later changes")
    def prepares(self):
        service, (port,) = self.kept
        self.all.call("register", service=service, instance=instance(port))
        self.shown(*self.kept)
        self.all.call("subscribe", service=self.named("changing"))
        self.all.call("watch", dataId=self.named("changing"))

    @step("an ephemeral instance is on every node within 1 s, healthy")
    def registers(self):
        service = self.named("a")
        self.one.call("register", service=service, instance=instance(80, metadata={"zone": "ä&="}))
        self.shown(service, [80])
        host = self.listed(self.first, service)[0]
        assert host["ephemeral"] and host["healthy"] and host["metadata"]["zone"] == "ä&=", host

    @step("a subscriber on another node receives each change within 1 s")
    def subscribes(self):
        service = self.named("a")
        third = Connection(self.client, "third", self.first.http_address)
        self.two.call("subscribe", service=service)
        for verb, expected in (("register", [80, 81]), ("deregister", [80]),
                               ("register", [80, 81])):
            third.call(verb, service=service, instance=instance(81))
            within(1, lambda e=expected: self.two.hosts_received(service) == e, f"gets {expected}")
        third.call("close")
        within(1, lambda: self.two.hosts_received(service) == [80], "receives the removal")

    @step("is notified of an empty list, and of nothing after it has unsubscribed")
    def unsubscribes(self):
        left, last = self.named("left"), self.named("emptied")
        for service in (left, last):
            self.two.call("subscribe", service=service)
            self.one.call("register", service=service, instance=instance(80))
            within(1, lambda s=service: self.two.hosts_received(s) == [80], f"receives {service}")
        self.two.call("unsubscribe", service=left)
        for service in (left, last):
            self.one.call("deregister", service=service, instance=instance(80))
        within(1, lambda: self.two.hosts_received(last) == [], "receives the empty list")
        same(self.two.hosts_received(left), [80])

    @step("lists all, healthy ones, and those of a cluster")
    def lists(self):
        third = Connection(self.client, "blue", self.first.http_address)
        for clusters, expected in (([], [80, 81]), (["blue"], [81]), (["DEFAULT"], [80])):
            # Java 2.5.1 forgets what it did not select: each selection has its service.
            service = self.named(f"lists-{'-'.join(clusters)}")
            self.one.call("register", service=service, instance=instance(80))
            third.call("register", service=service, instance=instance(81, clusterName="blue"))
            for subscribe in (False, True):
                for healthy in (False, True):
                    given = {"service": service, "clusters": clusters, "subscribe": subscribe}
                    within(1, lambda g=given, e=expected, h=healthy: ports(
                        self.two.call("list", **g, **({"healthy": True} if h else {}))) == e,
                        f"{given}: {expected}")
        third.call("close")

    @step("selects one healthy instance", needs="one")
    def selects(self):
        same(self.two.call("one", service=self.named("a"))["port"], 80)

    @step("registers a batch of three, and deregisters one", needs="batch")
    def registers_a_batch(self):
        service = self.named("batch")
        three = [instance(port) for port in (80, 81, 82)]
        self.one.call("register_all", service=service, instances=three)
        self.shown(service, [80, 81, 82])
        if "deregister_some" in self.lacks:
            self.one.call("register_all", service=service, instances=three[1:])
        else:
            self.one.call("deregister_some", service=service, instances=three[:1])
        self.shown(service, [81, 82])

    @step("a persistent instance outlives the client that registered it")
    def persists(self):
        service = self.named("persistent")
        proxy = self.enter_context(Proxy(self.first))
        third = Connection(self.client, "persistent", proxy.address)
        third.call("register", service=service, instance=instance(80, ephemeral=False))
        same(set(proxy.paths),
             {"/nacos/v1/ns/instance"} if "persistent by gRPC" in self.lacks else set())
        self.shown(service, [80])
        assert not self.listed(self.first, service)[0]["ephemeral"]
        third.call("close")
        self.shown(service, [80])
        self.two.call("deregister", service=service, instance=instance(80, ephemeral=False))
        self.shown(service, [])

    @step("lists the services", needs="services")
    def names_services(self):
        page = self.one.call("services", size=1000)
        assert self.named("a") in page["names"] and page["count"] >= len(page["names"]), page

    @step("disables an instance: it leaves the lists and stays in the catalogue",
          needs="update")
    def switches_off(self):
        service = self.named("off")
        self.one.call("register", service=service, instance=instance(80))
        self.shown(service, [80])
        self.one.call("update", service=service, instance=instance(80, enabled=False))
        self.shown(service, [])
        shown = self.ask(self.first, "GET", naming_target(
            "catalog/instances", serviceName=service, clusterName="DEFAULT", pageNo=1,
            pageSize=10)).json()
        assert [(host["port"], host["enabled"]) for host in shown["list"]] == [(80, False)], shown

    def listen(self, *names):
        """Returns a connection that listens to these configurations. Some clients pick up new
        listeners only every 5 s."""
        listener = Connection(self.client, f"listener of {names[0]}", self.other.http_address)
        for name in names:
            self.one.call("publish", dataId=name, content="first")

        def receives(name):
            within(10, lambda: listener.contents_received(name) == ["first"], f"receives {name}")

        for name in names:
            listener.call("watch", dataId=name)
            # Java 2.0.4 may lose a listener while it adds another; Go adds all at its next check.
            if "listens at once" not in self.lacks:
                receives(name)
        for name in names:
            receives(name)
        return listener

    @step("a configuration is published, received on another node within 1 s, read, and removed")
    def configures(self):
        name = self.named("app.yaml")
        assert not self.one.call("get", dataId=self.named("nothing"))
        listener = self.listen(name)
        for content in ("a: 1\r\n", "a: 2 ä %+& \U0001f600"):
            same(self.one.call("publish", dataId=name, content=content), True)
            within(1, lambda c=content: c in listener.contents_received(name), f"gets {content!r}")
        same(self.one.call("get", dataId=name), content)
        self.one.call("remove", dataId=name)
        if "hears_removal" not in self.lacks:
            within(1, lambda: not listener.contents_received(name)[-1], "receives the removal")
        wait_until(lambda: self.ask(self.other, "GET", f"/nacos/v1/cs/configs?dataId={name}"
                                    "&group=DEFAULT_GROUP").status == 404, "it is gone")
        listener.call("close")

    @step("a removed listener receives nothing, and the connection keeps working",
          needs="unwatch")
    def stops_listening(self):
        name, last = self.named("unheard"), self.named("heard")
        listener = self.listen(name, last)
        listener.call("unwatch", dataId=name)
        for each in (name, last):
            self.one.call("publish", dataId=each, content="second")
        within(1, lambda: listener.contents_received(last) == ["first", "second"], "the update")
        same(listener.contents_received(name), ["first"])
        listener.call("close")

    @step("receives configurations that change one right after the other")
    def receives_a_burst(self):
        names = [self.named(f"burst-{number}") for number in range(8)]
        listener = self.listen(*names)
        for name in names:
            self.publish(name, "second")
        within(3, lambda: all("second" in listener.contents_received(name) for name in names),
               "receives all")
        listener.call("close")

    @step("reads a gray release for its tag, and others do not", needs="tag")
    def reads_a_gray_release(self):
        name = self.named("gray")
        self.publish(name, "for all")
        self.publish(name, "for some", tag="blue")
        tagged = Connection(self.client, "tagged", self.other.http_address, tag="blue")
        same([each.call("get", dataId=name) for each in (tagged, self.two)],
             ["for some", "for all"])
        tagged.call("close")

    @step("compares and sets", needs="cas")
    def compares(self):
        name = self.named("cas")
        # MD5 of "1".
        old = "c4ca4238a0b923820dcc509a6f75849b"
        assert self.one.call("publish", dataId=name, content="1")
        assert self.one.call("cas", dataId=name, content="2", md5=old)
        with contextlib.suppress(AssertionError):
            assert not self.one.call("cas", dataId=name, content="3", md5=old)
        same(self.one.call("get", dataId=name), "2")
        assert self.one.call("cas", dataId=name, content="4", md5="")
        same(self.one.call("get", dataId=name), "4")

    @step("receives each of 3,100 configurations, which take two connections", needs="3,100",
          alone=True)
    def listens_to_many(self):
        names = {self.named(f"many-{number}") for number in range(3100)}
        proxy = self.enter_context(Proxy(self.other))
        listener = Connection(self.client, "many", proxy.address)
        for name in names:
            listener.call("watch", dataId=name)
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda name: self.publish(name, "1"), names))
        wait_until(lambda: listener.configurations_received() == names, "all updates", START_S, 0.2)
        same(len(proxy.open[GRPC_OFFSET]), 3)  # one is for services
        listener.call("close")

    def keeps(self, megabytes):
        name = self.named(f"large-{megabytes}")
        content = "ä\r\n" + "0123456789\n" * (megabytes * 1000 * 1000 // 11)
        if not self.all.call("publish", dataId=name, content=content):
            # Java times out after 3 s, which 2.0.4 cannot configure; a slow machine takes longer.
            assert re.search(f"dataId={name},.*TimeoutException", self.client.log()), "refused"
            wait_until(lambda: self.all.call("get", dataId=name), "it is published", poll_s=0.5)
        same(self.all.call("get", dataId=name), content)
        self.all.call("remove", dataId=name)

    @step("a configuration of 3 MB is read back unchanged", alone=True)
    def keeps_three_megabytes(self):
        self.keeps(3)

    @step("a configuration of 9 MB is read back unchanged", needs="9 MB", alone=True)
    def keeps_nine_megabytes(self):
        self.keeps(9)

    @step("finds configurations", needs="search")
    def searches(self):
        name = self.named("found")
        assert self.one.call("publish", dataId=name, content="1")
        within(1, lambda: self.one.call("search", dataId=name) == [name], "finds it")

    # Runs alone: nodes check passwords at a low priority, and a login times out within seconds.
    @step("with authentication a reader reads, the administrator writes, a wrong password fails",
          alone=True)
    def signs_in(self):
        for user, password, reads, writes in ((guarded.READER, guarded.PASSWORD, True, False),
                                              (guarded.ADMINISTRATOR, guarded.PASSWORD, True, True),
                                              (guarded.ADMINISTRATOR, "wrong", False, False)):
            connection = Connection(self.client, f"{user} {password}", self.guarded.endpoints(),
                                    user=user, password=password)
            self.is_allowed(reads, connection, "get", dataId=guarded.CONFIGURATION)
            self.is_allowed(writes, connection, "register", service=self.named("guarded"),
                            instance=instance(80))
            connection.call("close")

    def is_allowed(self, expected, connection, verb, **arguments):
        try:
            allowed = connection.call(verb, **arguments) is not False
        except AssertionError as rejection:
            assert any(text in str(rejection) for text in REJECTIONS), rejection
            allowed = False
        assert allowed == expected, f"{connection.name}: {verb} is {allowed}"

    def names_received(self, name):
        return [event["change"] for event in list(self.client.heard)
                if event["event"] == "fuzzy" and event["name"] == name]

    @step("lists the services that match a pattern, and receives additions and removals",
          needs="since 3")
    def watches_services(self):
        old, new = self.named("watched-old"), self.named("watched-new")
        self.one.call("register", service=old, instance=instance(80))
        known = self.one.call("fuzzy_services", pattern=self.named("watched-*"))
        assert old in str(known), known
        self.one.call("register", service=new, instance=instance(80))
        within(1, lambda: "ADD_SERVICE" in self.names_received(new), "receives the new one")
        self.one.call("deregister", service=new, instance=instance(80))
        within(1, lambda: "DELETE_SERVICE" in self.names_received(new), "receives the removal")

    @step("the same for configurations", needs="since 3")
    def watches_configurations(self):
        old, new = self.named("watched-old"), self.named("watched-new.yaml")
        self.one.call("publish", dataId=old, content="1")
        known = self.one.call("fuzzy_configurations", pattern=self.named("watched-*"))
        assert old in str(known), known
        self.one.call("publish", dataId=new, content="1")
        within(1, lambda: "ADD_CONFIG" in self.names_received(new), "receives the new one")
        self.one.call("remove", dataId=new)
        within(1, lambda: "DELETE_CONFIG" in self.names_received(new), "receives the removal")

    @step("a lock has one holder at a time", needs="since 3")
    def locks(self):
        key = self.named("lock")
        same([each.call("lock", key=key) for each in (self.one, self.two)], [True, False])

    @step("AI services are rejected at once, and the connection keeps working", needs="since 3")
    def asks_for_agents(self):
        try:
            self.one.call("agents")
        except AssertionError as rejection:
            assert "302" in str(rejection), rejection  # no handler for the request type
        else:
            raise AssertionError("the call was not rejected")
        same(self.one.call("status"), "UP")

    @step("its instances are gone from every node 1 s after it closes")
    def ends(self):
        self.one.call("close")
        self.shown(self.named("a"), [])
        self.two.call("close")

    @step("its log has no validation errors", needs="python")
    def understands_all(self):
        logs = list(self.client.directory.glob("*.log"))
        assert logs, "it has no log"
        for log in logs:
            assert "validation error" not in log.read_text(errors="replace"), log.name

    def check_while_down(self, change):
        """While a node is down, the client receives changes that are made at other nodes."""
        name, port = self.named("changing"), 8000 + change
        self.register(name, port)
        self.publish(name, change)
        if "soon" not in self.lacks:
            within(5, lambda: port in (self.all.hosts_received(name) or []), f"receives {port}")
        within(5, lambda: str(change) in self.all.contents_received(name), f"receives {change}")

    def is_back(self):
        super().is_back()
        name = self.named("changing")
        self.register(name, 9000)
        wait_until(lambda: 9000 in (self.all.hosts_received(name) or []), "receives 9000", BACK_S)

    end_claim = "killed: its instances are gone within 2 s"

    def end(self):
        self.client.kill()
        self.shown(self.kept[0], [], 2)
