"""The steps of a walk in which the operator makes a mistake: forgotten and stale flags, clones,
membership changes while nodes are down, and mistakes around a rescue."""

import itertools
import shutil
import time

from cluster import KV, Node
from ctl import ctl
from fair_waiting import Deadline
from http_client import kv_target
from operator_cluster import AGREE_S, COMMAND_S, REFUSED_CODE, Home, Walk, addresses, reasons
from operator_steps import NONE, VOTER
from waiting import wait_until

INCOMPLETE = "--begin-incomplete"
# Longer than an election timeout: nodes that found a cluster by mistake have a leader by then.
FOUNDING_S = 2


def flags_for(way):
    return [INCOMPLETE] if way == "incomplete" else []


def is_up(node):
    return node.get_json("/health/live") is not None


class WalkWithMistakes(Walk):
    def __init__(self, size, *more):
        super().__init__(size, *more)
        self.first_members = list(self.cluster.nodes)
        self.clones = {}
        self.clone_numbers = itertools.count(1)

    def working_voters(self):
        return [self.nodes[each] for each in self.plan.having(VOTER)
                if self.plan.nodes[each].works() and self.nodes[each].is_running()]

    def wait_for_voters(self):
        self.cluster.wait_ready(self.working_voters())

    def discard(self, node):
        node.kill()
        shutil.rmtree(node.data, ignore_errors=True)

    # ---- flags ---------------------------------------------------------------------------------

    def assert_outside(self, *nodes):
        """These nodes run without the cluster's data. They may exit, but never serve."""
        wait_until(lambda: all(is_up(node) or not node.is_running() for node in nodes), "a start")
        end = time.monotonic() + FOUNDING_S
        while time.monotonic() < end and any(node.is_running() for node in nodes):
            for node in nodes:
                client = node.client()
                status = client.request("PUT", kv_target("split") + "?timeout_ms=100", b"x").status
                client.close()
                if status == 200 or not reasons(node):
                    raise AssertionError(f"split: node {node.id} serves without being added")
            time.sleep(0.1)
        for node in nodes:
            if node.process.poll() not in (None, REFUSED_CODE):
                raise AssertionError(f"node {node.id} exited with {node.process.returncode}")

    def do_reflag(self, node, way):
        self.stop(node)
        listed = {"alone": [], "first": self.first_members, "all": self.nodes.values()}
        if way in listed:
            ids = sorted({node.id, *(each.id for each in listed[way])})
            node.members = addresses(self.nodes[each] for each in ids)
        node.flags = ["--join"] if way == "join" else flags_for(way)
        node.start()

    def do_forget(self, node, way=""):
        self.wait_for_voters()
        self.join(node, flags_for(way))
        self.assert_outside(node)
        self.discard(node)

    def do_unjoined(self, node, way=""):
        self.wait_for_voters()
        self.join(node, flags_for(way))
        self.command("add", str(node.id), node.peer_address, "--promote")

    def do_pair(self, node, way=""):
        self.wait_for_voters()
        other = self.nodes[self.plan.having(NONE)[0]]
        listed = [self.working_voters()[0], node, other]
        for each in (node, other):
            self.join(each, flags_for(way), listed)
        self.assert_outside(node, other)
        self.command("add", str(node.id), node.peer_address, "--promote")
        self.discard(other)

    # ---- clones --------------------------------------------------------------------------------

    def do_clone(self, node):
        self.wait_for_voters()
        clone = Node(node.id, self.cluster.directory, Home())
        name = f"clone-{next(self.clone_numbers)}-of-{node.id}"
        clone.data, clone.log = node.data.with_name(name), node.log.with_name(name + ".log")
        clone.members = addresses([*(each for each in self.members() if each is not node), clone])
        self.stop(node)
        shutil.copytree(node.data, clone.data)
        node.start()
        self.cluster.wait_ready([node])
        clone.start()
        self.cluster.nodes.append(clone)
        self.clones[node.id] = clone
        wait_until(lambda: is_up(clone) or not clone.is_running(), "the clone's start")

    def do_unclone(self, node):
        self.end_process(self.clones.pop(node.id))

    def end_process(self, loser):
        self.assert_no_crash()
        self.discard(loser)
        self.cluster.nodes.remove(loser)

    def accepted_address(self, node):
        """The address that all other voters have for this node id; None while they differ."""
        seen = {address for other in self.working_voters() if other is not node
                for each, _, address in self.members_on(other, KV) or [(node.id, "", None)]
                if each == node.id}
        return seen.pop() if len(seen) == 1 else None

    def do_contest(self, node, way):
        self.do_clone(node)
        clone = self.clones.pop(node.id)
        self.stop(node)
        end = time.monotonic() + FOUNDING_S
        wait_until(lambda: not reasons(clone) or time.monotonic() > end, "the clone's chance")
        self.load.wait_for_writes()
        node.start()
        if way == "power":
            self.do_power(node)
        else:
            for other in [each for each in self.working_voters() if each is not node][:2]:
                self.do_crash(other)
                self.cluster.wait_ready([other])
        self.load.wait_for_writes()

        def winners():
            return [each for each in (node, clone)
                    if each.peer_address == self.accepted_address(node) and not reasons(each)]

        found = []
        Deadline(AGREE_S, self.cluster.nodes).wait_until(
            lambda: found.extend(winners()) or found,
            lambda: f"one process as node {node.id}: {reasons(node)}, clone: {reasons(clone)}")
        self.nodes[node.id] = found[0]
        self.has_moves = self.has_moves or found[0] is clone
        self.end_process(clone if found[0] is node else node)

    # ---- nodes that are down -------------------------------------------------------------------

    def do_strand(self, node, way):
        self.wait_for_voters()
        majority = len(self.plan.having(VOTER)) // 2 + 1
        stopped = [each for each in self.working_voters() if each is not node][majority - 1:]
        for each in stopped:
            each.kill()
        self.load.wait_for_writes()
        done = ctl(self.endpoints(), "member", way, str(node.id), timeout="2")
        if done.returncode == 0:
            raise AssertionError(f"member {way} {node.id} was accepted: {done.stdout.decode()}")
        for group in self.groups:
            if (node.id, VOTER, node.peer_address) not in self.members_on(node, group):
                raise AssertionError(f"a rejected member {way} {node.id} changed group {group}")
        self.load.wait_for_writes()
        for each in stopped:
            each.start()

    def do_rescue(self, node, way):
        """A rescue loses the writes that the survivor is missing, so it gets all of them first."""
        others = [each for each in self.nodes.values() if each is not node]
        self.cluster.wait_ready([node])
        lost = [self.nodes[each] for each, role, _ in self.members_on(node, KV)
                if each != node.id and role == VOTER]
        with self.load.paused():
            wait_until(lambda: not self.load.missing_on(node), "the survivor has all writes")
            for each in others:
                each.kill()
            ghost = lost[0] if way == "ghost" else None
            for each in others:
                if each is not ghost:
                    self.discard(each)
            if way in ("emptied", "incomplete"):
                for each in lost:
                    self.join(each, flags_for(way), [node, *lost])
                self.assert_outside(*lost)
            done = ctl(node.http_address, "rescue", "--yes", timeout=COMMAND_S)
            if done.returncode != 0:
                raise AssertionError(f"rescue: {done.stderr.decode()}")
        if ghost:
            ghost.start()
            self.assert_outside(ghost)
        self.load.wait_for_writes()
        self.assert_no_crash()
        for each in others:
            self.discard(each)
        for each in others:
            if self.plan.nodes[each.id].role == VOTER:
                self.join(each)
                self.command("add", str(each.id), each.peer_address, "--promote")
