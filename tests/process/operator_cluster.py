"""Real nodes under a small load, and the steps of operator_steps.py carried out on them.

A step fails if the product rejects a valid operation, or gives no reason for a rejection. check()
fails unless all members agree and every acknowledged write is there.
"""

import contextlib
import ipaddress
import os
import pathlib
import shutil
import signal
import tempfile
import threading
import time

from catalogue import instances, register, switch_off_probes
from cluster import Cluster, Node, free_port
from ctl import ctl
from fair_waiting import Deadline
from http_client import kv_target
from load import Rotating, Threads, all_keys
from operator_steps import JOINING, LEARNER, NONE, OUT, VOTER, Plan, split
from waiting import wait_until

AGREE_S = 10
REJECTED_S = 10
COMMAND_S = "10"  # for each group
COMMANDS_S = 30
UNFINISHED = (3, 4)  # troupectl's exit codes for a command that may be repeated
REFUSED_CODE = 4  # the exit code of a node that cannot continue safely
# What a node logs when it is started with data that the cluster rejects.
OTHER_CLUSTER = "different clusters of the same name"
REJECTIONS = {"alone": OTHER_CLUSTER, "three": OTHER_CLUSTER,
              "stale": "was a member with different data"}
BUG_MESSAGES = ("invariant broken", "unexpected failure", "the registry exited", "); restarting it",
                "groups from disk", "Assertion", "terminate called")
CRASHES = (-signal.SIGABRT, -signal.SIGSEGV, -signal.SIGBUS, -signal.SIGILL, -signal.SIGFPE)
SERVICE = "walked"
LOCKS = "nacos_lock"  # a node is ready without it, and gives no reasons about it


class Home:
    """A loopback address that only this process uses, so no other test takes its ports."""

    prefix = ()

    def __init__(self):
        address = ipaddress.ip_address("127.16.0.0") + os.getpid()
        self.peer_host = self.http_host = str(address)


class Trickle:
    """A light load: each write is to a new key or instance. Records the acknowledged ones."""

    PAUSE_S = 0.02

    def __init__(self, nodes):
        self.nodes = nodes
        self.keys = {}
        self.instances = set()
        self.foreign_ports = set()  # of nodes that serve another cluster: their writes do not count
        self.turns = [threading.Lock(), threading.Lock()]
        self.may_write = threading.Event()
        self.may_write.set()
        self.threads = Threads(len(self.turns), self._work)

    def _work(self, number, stopped):
        client = Rotating(self.nodes, number, timeout_s=5, suffix="?timeout_ms=500")
        named = Rotating(self.nodes, number, timeout_s=5)
        count = 0
        while not stopped.wait(self.PAUSE_S):
            with self.turns[number]:
                if not self.may_write.is_set():
                    continue
                count += 1
                key = f"k{number}-{count}"
                if client.request("PUT", kv_target(key), key.encode()).status == 200 \
                        and client.client.port not in self.foreign_ports:
                    self.keys[key] = time.time()
                instance = (f"127.{number}.{count >> 8}.{count & 255}", 80)
                if count % 10 == 0 and register(named, SERVICE, *instance).status == 200 \
                        and named.client.port not in self.foreign_ports:
                    self.instances.add(instance)
                if count % 10 == 0:
                    client.rotate()  # a node that acknowledges writes on its own must get some
                    named.rotate()
        client.close()
        named.close()

    @contextlib.contextmanager
    def paused(self):
        """No write is in flight inside."""
        self.may_write.clear()
        for turn in self.turns:
            with turn:
                pass
        try:
            yield
        finally:
            self.may_write.set()

    def wait_for_writes(self):
        """Waits until new writes are acknowledged."""
        enough = len(self.keys) + 4
        wait_until(lambda: len(self.keys) >= enough, "more acknowledged writes")

    def stop(self):
        self.threads.stop()

    def missing_on(self, node):
        lost = set(self.keys) - all_keys(node, "k")
        return lost | (self.instances - (instances(node, SERVICE) or set()))


class ForeignData:
    """Data directories of other clusters with the same name, created on first use. Several
    processes may share one object."""

    def __init__(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="troupe-foreign-"))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        shutil.rmtree(self.directory, ignore_errors=True)

    def put(self, kind, node_id, where):
        made = self.directory / f"{kind}-{node_id}"
        if not made.exists():
            self._make(made, node_id, beside=(101, 102) if kind == "three" else ())
        shutil.copytree(made, where)

    def _make(self, made, node_id, beside):
        with Cluster(0) as other:
            other.nodes = [Node(each, other.directory, Home()) for each in (node_id, *beside)]
            members = addresses(other.nodes)
            for node in other.nodes:
                node.members = members
            other.start()
            first = other.nodes[0]
            put_one(first)
            wait_until(lambda: all(has_identity(node) for node in other.nodes), "an identity")
            first.terminate()
            shutil.copytree(first.data, f"{made}-{os.getpid()}")
        with contextlib.suppress(OSError):  # another process was faster
            os.rename(f"{made}-{os.getpid()}", made)


def addresses(nodes):
    return ",".join(f"{node.id}={node.peer_address}" for node in nodes)


def put_one(node):
    client = node.client()
    wait_until(lambda: client.request("PUT", kv_target("foreign"), b"x").status == 200, "a write")
    client.close()


def log_of(node):
    return node.log.read_text(errors="replace") if node.log.exists() else ""


def groups_of(node):
    shown = node.get_json("/admin/v1/groups")
    return {group["name"]: group for group in shown["groups"]} if shown else {}


def has_identity(node):
    """Whether its groups have committed the cluster ID."""
    groups = groups_of(node)
    return groups and all(group["level"] >= 1 for group in groups.values())


def ask(node, target):
    client = node.client(timeout_s=5)
    try:
        return client.request("GET", target)
    finally:
        client.close()


def reasons(node):
    """The reasons why the node is not ready; empty if it is ready."""
    answer = ask(node, "/health/ready")
    if answer.status == 200:
        return []
    return answer.json()["reasons"] if answer.status == 503 else ["no answer"]


class Walk:
    """One cluster over a sequence of steps."""

    def __init__(self, size, foreign, log=lambda line: None):
        self.plan = Plan(size)
        self.foreign = foreign
        self.log = log
        self.cluster = Cluster(0)
        self.nodes = {each: Node(each, self.cluster.directory, Home()) for each in self.plan.nodes}
        self.cluster.nodes = [node for each, node in self.nodes.items()
                              if self.plan.nodes[each].role == VOTER]
        self.load = None
        self.has_moves = False
        self.rejection = {}  # of nodes that run with other data than their own
        self.log_length = {}  # the length of their logs at that start

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.load:
            self.load.threads.stopped.set()
        self.cluster.__exit__(None)
        if self.load:
            self.load.threads.join()

    def begin(self):
        members = addresses(self.cluster.nodes)
        for node in self.cluster.nodes:
            node.members = members
        self.cluster.start()
        wait_until(lambda: all(has_identity(node) for node in self.cluster.nodes), "an identity")
        self.groups = sorted(groups_of(self.cluster.nodes[0]))
        switch_off_probes(self.cluster.nodes[0])
        self.load = Trickle(self.cluster.nodes)

    # ---- steps ---------------------------------------------------------------------------------

    def take(self, step):
        """Returns False if the step is not possible now."""
        verb, node, way = split(step)
        if not self.plan.follow(step):
            return False
        begin = time.monotonic()
        getattr(self, "do_" + verb.replace("-", "_"))(self.nodes[node], *([way] if way else []))
        self.log(f"{step:24} {time.monotonic() - begin:5.1f} s")
        self.assert_alive()
        return True

    def assert_no_crash(self):
        for node in self.cluster.nodes:
            if node.process and node.process.poll() in CRASHES:
                raise AssertionError(f"node {node.id} crashed: {node.log_tail(2)}")

    def assert_alive(self):
        self.assert_no_crash()
        for each, known in self.plan.nodes.items():
            node = self.nodes[each]
            if known.works() and not node.is_running():
                raise AssertionError(f"node {each} ended by itself with "
                                     f"{node.process.returncode}: {node.log_tail(1)}")

    def endpoints(self):
        return ",".join(node.http_address for each, node in self.nodes.items()
                        if self.plan.nodes[each].role != NONE and self.plan.nodes[each].works())

    def command(self, *arguments):
        """Runs troupectl member …, and repeats an unfinished command, as the manual advises."""
        reported = []

        def is_done():
            done = ctl(self.endpoints(), "member", *arguments, timeout=COMMAND_S)
            reported.append((done.returncode, done.stdout.decode() + done.stderr.decode()))
            # A node that was restarted by the step before may not respond yet.
            is_early = "responding majority" in reported[-1][1]
            if done.returncode not in (0, *UNFINISHED) and not is_early:
                raise AssertionError(f"member {' '.join(arguments)}: {reported}")
            return done.returncode == 0

        Deadline(COMMANDS_S, self.cluster.nodes).wait_until(
            is_done, lambda: f"member {' '.join(arguments)}: {reported}")

    def members(self):
        """The current and future voters at their current addresses, as an operator lists them."""
        return [self.nodes[each] for each, known in self.plan.nodes.items()
                if known.role in (VOTER, JOINING)]

    def stop(self, node):
        """A node that has only just started is ended by the signal itself."""
        if node.is_running() and node.terminate()[0] not in (0, -signal.SIGTERM):
            raise AssertionError(f"node {node.id} did not shut down gracefully")

    def do_rest(self, _):
        self.load.wait_for_writes()
        self.assert_ready()

    def do_restart(self, node):
        self.stop(node)
        node.start()

    def do_crash(self, node):
        node.kill()
        node.start()

    def do_power(self, _):
        running = self.cluster.running()
        for node in running:
            node.process.kill()
        for node in running:
            node.kill()
            node.start()

    def do_kill(self, node):
        node.kill()

    def do_start(self, node):
        node.start()

    def settle_at(self, node):
        """Gives the node a new address, which only its own settings contain."""
        fresh = Node(node.id, self.cluster.directory, Home())
        before = node.peer_address
        self.has_moves = True
        node.peer_port, node.http_port = fresh.peer_port, fresh.http_port
        node.members = node.members.replace(f"{node.id}={before}", f"{node.id}={node.peer_address}")

    def do_move(self, node):
        self.stop(node)
        self.settle_at(node)
        node.start()

    def join(self, node, flags=("--join",), listed=None):
        """Starts it without data."""
        others = [each for each in listed or self.members() if each is not node]
        node.members = addresses([*others, node])
        node.flags = list(flags)
        node.start()
        if node not in self.cluster.nodes:
            self.cluster.nodes.append(node)

    def do_add(self, node, way):
        if way != "early":
            self.join(node)
        how = {"learner": [], "promote": ["--promote"]}.get(way, ["--voter"])
        self.command("add", str(node.id), node.peer_address, *how)
        if way == "early":
            self.join(node)

    def do_await(self, node):
        self.deadline = Deadline(AGREE_S, self.cluster.nodes)
        for group in self.groups:
            self.in_time(lambda: (node.id, VOTER, node.peer_address)
                         in (self.members_on(node, group) or []),
                         lambda: f"node {node.id} votes: {self.members_on(node, group)}")

    def do_mistype(self, node):
        self.command("add", str(node.id), node.peer_address, "--voter")
        self.load.wait_for_writes()
        self.command("remove", str(node.id))

    def do_intrude(self, node, kind):
        self.foreign.put(kind, node.id, node.data)
        self.mark_log(node)
        self.join(node)
        self.command("add", str(node.id), node.peer_address, "--voter")
        self.expect_rejection(node, kind)
        self.load.wait_for_writes()
        self.command("remove", str(node.id))
        node.kill()
        node.lose_data()

    def do_promote(self, node):
        self.command("promote", str(node.id))

    def do_demote(self, node):
        self.command("demote", str(node.id))

    def do_remove(self, node):
        self.command("remove", str(node.id))

    def do_readmit(self, node):
        self.command("add", str(node.id), node.peer_address, "--promote")

    def do_delete(self, node):
        node.kill()
        if node.data.exists():  # it may have been removed after it lost its data
            node.lose_data()

    # ---- lost, old or foreign data -------------------------------------------------------------

    def do_lose(self, node):
        node.kill()
        node.lose_data()

    def do_replace(self, node, way):
        if way != "early":
            self.join(node)
            return self.command("replace", str(node.id))
        # The operator starts it while the command waits.
        later = Threads(1, lambda *_: self.command("replace", str(node.id)))
        time.sleep(0.5)
        self.join(node)
        later.stop()

    def copy_of(self, node):
        return node.data.with_name(f"copy-{node.id}")

    def own_data_of(self, node):
        return node.data.with_name(f"own-{node.id}")

    def do_copy(self, node):
        wait_until((node.data / "identity").exists, "something to copy")
        self.stop(node)
        shutil.rmtree(self.copy_of(node), ignore_errors=True)
        shutil.copytree(node.data, self.copy_of(node))
        node.start()

    def do_put_back(self, node):
        """Other voters must be up, because they know what it acknowledged since the copy."""
        others = [self.nodes[each] for each, known in self.plan.nodes.items()
                  if known.role == VOTER and known.works() and each != node.id]
        self.cluster.wait_ready(others)
        self.stop(node)
        node.lose_data()
        shutil.copytree(self.copy_of(node), node.data)
        node.start()
        self.cluster.wait_ready([node])

    def start_as(self, node, kind, fill):
        """Starts it with other data, and keeps its own."""
        self.stop(node)
        node.data.rename(self.own_data_of(node))
        fill(node.data)
        if kind == "alone":  # a cluster of one needs no other node to serve
            node.http_port = free_port()
            self.load.foreign_ports.add(node.http_port)
        self.mark_log(node)
        node.start()
        self.rejection[node.id] = kind

    def do_outlive(self, node):
        self.start_as(node, "stale", lambda where: shutil.copytree(self.copy_of(node), where))

    def do_swap(self, node, kind):
        self.start_as(node, kind, lambda where: self.foreign.put(kind, node.id, where))

    def do_own(self, node):
        """The operator acts on the rejection in the log."""
        self.expect_rejection(node, self.rejection.pop(node.id))
        node.kill()
        node.lose_data()
        self.own_data_of(node).rename(node.data)
        node.http_port = free_port()
        node.start()

    def mark_log(self, node):
        self.log_length[node.id] = len(log_of(node))

    def expect_rejection(self, node, kind):
        begin, wanted = self.log_length[node.id], REJECTIONS[kind]
        Deadline(REJECTED_S, self.cluster.nodes).wait_until(
            lambda: wanted in log_of(node)[begin:],
            lambda: f"node {node.id} logs: {wanted}; it logged {node.log_tail(5)}")
        if not node.is_running() and node.process.returncode != REFUSED_CODE:
            raise AssertionError(f"node {node.id} ended with {node.process.returncode}")

    # ---- the end -------------------------------------------------------------------------------

    def finish(self):
        """Leaves the cluster as an operator would: every member runs with its own data."""
        for step in self.plan.ending():
            self.take(step)
        self.load.wait_for_writes()
        self.load.stop()

    def assert_ready(self):
        """Members become ready, and removed nodes that still run report their removal."""
        self.deadline = Deadline(AGREE_S, self.cluster.nodes)
        for each, known in self.plan.nodes.items():
            node = self.nodes[each]
            if known.is_member() and known.works():
                self.in_time(lambda at=node: not reasons(at),
                             lambda at=node: f"node {at.id}: {reasons(at)}")
            elif known.role == OUT and known.works():
                self.in_time(lambda at=node: self.reports_removed(at),
                             lambda at=node: f"removed node {at.id}: {reasons(at)}")

    def check(self):
        self.assert_ready()
        for group in self.groups:
            self.in_time(lambda: self.agree_on(group), lambda: f"{group}: {self.views(group)}")
        for node in self.present():
            self.in_time(lambda: not self.load.missing_on(node),
                         lambda: f"lost on {node.id}: {sorted(self.load.missing_on(node))[:9]}")
        self.assert_alive()
        self.assert_no_bug_logged()

    def in_time(self, condition, describe):
        self.deadline.wait_until(condition, describe)

    def present(self):
        return [self.nodes[each] for each, known in self.plan.nodes.items() if known.is_member()]

    def reports_removed(self, node):
        """Or that it waits to be added, if it was removed before it received any entry."""
        reported = reasons(node)
        if self.has_moves:  # it may be unable to reach the nodes that moved
            return bool(reported)
        return all(f"{group}: removed" in reported or f"{group}: waits to be added" in reported
                   for group in self.groups if group != LOCKS)

    def views(self, group):
        """{node: (members, index and hash of its content)}"""
        return {node.id: (self.members_on(node, group), self.content(node, group))
                for node in self.present()}

    def members_on(self, node, group):
        shown = node.get_json(f"/admin/v1/groups/{group}/members")
        return shown and sorted((each["id"], each["role"], each["address"])
                                for each in shown["members"])

    def content(self, node, group):
        shown = node.get_json(f"/admin/v1/groups/{group}/content")
        return shown and (shown["index"], shown["hash"])

    def agree_on(self, group):
        wanted = sorted((each, LEARNER if known.role == LEARNER else VOTER,
                         self.nodes[each].peer_address)
                        for each, known in self.plan.nodes.items() if known.is_member())
        views = list(self.views(group).values())
        return all(view[0] == wanted and view == views[0] and view[1] for view in views)

    def assert_no_bug_logged(self):
        for log in pathlib.Path(self.cluster.directory).glob("*.log"):
            for line in log.read_text(errors="replace").splitlines():
                if any(each in line for each in BUG_MESSAGES):
                    raise AssertionError(f"{log.name} has: {line}")
