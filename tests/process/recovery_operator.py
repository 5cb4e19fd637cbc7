"""The steps of recovery_walks.py. Each begins and ends with a healthy cluster, makes its choices
with the random generator that it gets, and records what it was allowed to discard."""

import contextlib
import math
import pathlib
import shutil
from typing import NamedTuple

from cluster import KV
from recovery_clients import (APP, JOURNALS, KIND, LEDGER, LISTS, LOCKS, TARGETS, TENANTS, request,
                              target_of, tokens_in)
from recovery_cluster import POLL_S, REPLICAS
from recovery_commands import Commands, feed
from recovery_history import NOT_APPLIED, Discard, NewGroups, Read, Restore
from waiting import wait_until

# The targets that each --group selects. None stands for a command without that option.
SELECTIONS = {None: TARGETS, KV: (KV,), LEDGER: (LEDGER,), KIND: TENANTS, APP: tuple(JOURNALS),
              **{tenant: (tenant,) for tenant in TENANTS}}
NIGHTLY = "nightly.backup"
BALLAST = "#" * 700_000
BALLAST_WRITES = 4
REJECTED = 1


class Backup(NamedTuple):
    file: str
    contents: dict  # the tokens of each saved target


def selecting(group):
    return ("--group", group) if group else ()


class Operator:
    STEPS = ("back_up", "back_up_minority", "restore", "restore_over_data", "restore_new_tenant",
             "restore_new_cluster", "restore_losing_node", "rescue", "replace_member", "skip",
             "set_aside")

    def __init__(self, cluster, clients, history, log):
        self.cluster, self.clients, self.history, self.log = cluster, clients, history, log
        self.now = cluster.now
        self.commands = Commands(cluster, log)
        self.backups = []
        self.replicated = -math.inf  # every voter has what was committed before this time

    def begin(self):
        self.found_cluster()
        for tenant in TENANTS:
            self.commands.repeat("group", "create", tenant)
        self.settle()
        begin = self.now()
        self.save(None)
        self.commands.typical_s = self.now() - begin

    def take(self, step, choice):
        self.log(f"== {step}")
        getattr(self, step)(choice)
        self.settle()

    def found_cluster(self):
        self.cluster.bring_back(*self.cluster.nodes)
        self.cluster.wait_all_ready()
        if self.cluster.is_placed:
            # A restore waits for a node that is down until placement has found it to be lost.
            self.commands.repeat("placement", "enable", "--replicas", REPLICAS,
                                 "--repair-after", "30s")

    def wait_for_clients(self, successes):
        wanted = [count + successes for count in self.clients.successes]
        self.cluster.wait_without(lambda: self.clients.behind(wanted), "every client is served")

    def settle(self):
        """Ends with reads through every node, so that a later step cannot excuse a loss."""
        self.wait_for_clients(1)
        self.replicated = self.cluster.wait_replicated()
        unread = [(node, target) for node in self.cluster.nodes for target in TARGETS]

        def failed_reads():
            unread[:] = [each for each in unread if not self.clients.read(*each)]
            return [f"{target} at node {node.id}" for node, target in unread]

        self.cluster.wait_without(failed_reads, "reads through every node")

    # ---- nodes that are behind or moving -------------------------------------------------------

    def leave_behind(self, node, choice, successes=2):
        how = choice.choice(["kill", "cut off"])
        self.log(f"{how} node {node.id}")
        (self.cluster.kill if how == "kill" else self.cluster.cut_off)(node)
        self.wait_for_clients(successes)

    def bring_back(self, *nodes):
        self.log(f"bring back node {', '.join(str(node.id) for node in nodes)}")
        self.cluster.bring_back(*nodes)

    def send_ballast(self, group, text, nodes):
        target = f"/admin/v1/groups/{group}/command?timeout_ms=2000"
        wait_until(lambda: any(request(node, "POST", target, text).status == 200 for node in nodes),
                   f"ballast for {group}", poll_s=POLL_S)

    def overflow_log(self, group, absent):
        self.log(f"overflow the log of {group}")
        for _ in range(BALLAST_WRITES):
            self.send_ballast(group, BALLAST, self.cluster.others(absent))
            self.wait_for_clients(1)

    def wait_for_replica(self, node, group):
        self.cluster.wait_without(
            lambda: [] if self.cluster.replicas(node).get(group, {}).get("available") else [group],
            f"a replica on node {node.id}")

    def move(self, group, voters):
        """Only starts the move."""
        self.commands.repeat("group", "move", group, "--voters",
                             ",".join(str(node.id) for node in voters),
                             is_final=lambda result: "already has this placement" in result.text)

    def unsettle(self, choice):
        """May leave a node catching up, or a group moving. Returns the order of endpoints."""
        nodes = choice.sample(self.cluster.nodes, len(self.cluster.nodes))
        how = choice.choice(["nothing", "return", "move" if self.cluster.is_placed else "nothing"])
        if how == "move":
            self.move(choice.choice([KV, *LISTS, f"{APP}:0"]), nodes[:REPLICAS])
        elif how == "return":
            self.leave_behind(nodes[0], choice)
            self.bring_back(nodes[0])
        return nodes

    # ---- backups -------------------------------------------------------------------------------

    def save(self, group, is_repeated=True, **how):
        """Whatever a command leaves in NIGHTLY counts as a complete backup, with any exit code."""
        path = pathlib.Path(self.cluster.directory) / NIGHTLY
        before = path.read_bytes() if path.exists() else None
        begin = self.now()

        def is_replaced(_):
            return path.exists() and path.read_bytes() != before

        result = self.commands.repeat("backup", NIGHTLY, *selecting(group), **how,
                                      is_final=lambda _: is_replaced(_) or not is_repeated)
        assert before is None or path.exists(), "the command deleted the last backup"
        if result.code != 0 and not is_replaced(result):
            return
        tokens = set(tokens_in(path.read_bytes()))
        backup = Backup(f"{len(self.backups) + 1}.backup", {
            target: frozenset(token for token in tokens if target_of(token) == target)
            for target in SELECTIONS[group]})
        shutil.copy(path, path.with_name(backup.file))
        self.log(f"keep it as {backup.file}")
        self.backups.append(backup)
        self.history += [Read(target, begin, self.now(), tuple(saved), f"backup {backup.file}",
                              is_ordered=False) for target, saved in backup.contents.items()]

    def back_up(self, choice):
        self.save(choice.choice([None, None, *SELECTIONS]), at=self.unsettle(choice),
                  meanwhile=self.commands.disturbance(choice))

    def back_up_minority(self, choice):
        """Only a node that has missed writes is running."""
        stale = choice.choice(self.cluster.nodes)
        others = self.cluster.others(stale)
        self.leave_behind(stale, choice)
        self.log("kill the other nodes")
        self.cluster.kill(*others)
        self.bring_back(stale)
        self.cluster.wait_without(
            lambda: [] if self.cluster.replicas(stale) else ["no response"], "the node runs")
        self.save(choice.choice([None, KV, LEDGER, KIND]), is_repeated=False)
        self.bring_back(*others)

    # ---- restores ------------------------------------------------------------------------------

    def backup_with(self, group, choice):
        fraction = choice.random()
        suitable = [backup for backup in self.backups
                    if set(SELECTIONS[group]) <= set(backup.contents)]
        return suitable[int(fraction * len(suitable))]

    def load(self, backup, group, replaces, is_piped=False, **how):
        """Returns whether it was restored. Without --replace it may be rejected. If `is_piped`,
        `meanwhile` feeds the first attempt."""
        def is_final(result):
            if result.code > 0 and "rescue" in result.text and self.cluster.stopped:
                self.bring_back(*self.cluster.stopped)  # the alternative to a rescue
            return not replaces and result.code == REJECTED and "--replace" in result.text

        options = (*selecting(group), *(["--replace"] if replaces else []))
        begin, is_complete = self.now(), False
        try:
            is_complete = self.commands.repeat(
                "restore", backup.file, *options, is_final=is_final, **how,
                first_words=is_piped and ("restore", "-", *options)).code == 0
        finally:
            contents = {target: backup.contents[target] for target in SELECTIONS[group]}
            self.history.append(Restore(begin, self.now(), contents, replaces, is_complete))
        if is_complete and group in (None, APP):
            self.commands.repeat("app", "start", APP)
        return is_complete

    def restore(self, choice):
        group = choice.choice([None, None, *SELECTIONS])
        self.load(self.backup_with(group, choice), group, True, at=self.unsettle(choice),
                  meanwhile=self.commands.disturbance(choice, is_restore=True))

    def restore_losing_node(self, choice):
        """The restore of a kind must finish while a node that took part in it stays down, or say
        that this needs a rescue."""
        backup = self.backup_with(KIND, choice)
        nodes = choice.sample(self.cluster.nodes, len(self.cluster.nodes))
        fraction, lost = choice.random(), choice.choice(nodes[:2])

        def lose_node(process):
            self.commands.wait_restoring(process, ["restoring"])
            self.commands.run_for(process, fraction * self.commands.typical_s)
            self.log(f"  kill node {lost.id}")
            self.cluster.kill(lost)

        self.load(backup, KIND, True, at=nodes, meanwhile=lose_node)
        self.wait_for_clients(2)
        self.cluster.bring_back(lost)

    def restore_over_data(self, choice):
        """Without --replace, through a node whose replica of a live tenant is still empty."""
        tenant, absent = choice.choice(TENANTS), choice.choice(self.cluster.nodes)
        self.save(tenant)
        backup, others = self.backups[-1], self.cluster.others(absent)

        def load_when_replica_starts():
            self.wait_for_replica(absent, tenant)
            self.load(backup, tenant, False, at=[absent, *others])
            self.send_ballast(tenant, "#", others)

        if self.cluster.is_placed:
            self.move(tenant, others)
            self.cluster.wait_replicated()
            self.overflow_log(tenant, absent)
            self.move(tenant, [absent, *others[1:]])
            load_when_replica_starts()
            return
        self.log(f"kill node {absent.id}")
        self.cluster.kill(absent)
        with self.until_restored(tenant):
            self.recreate(tenant)
            self.overflow_log(tenant, absent)
            self.bring_back(absent)
            self.cluster.wait_all_ready()
            load_when_replica_starts()
            self.settle()
            self.load(backup, tenant, True)

    @contextlib.contextmanager
    def until_restored(self, *groups):
        """The groups are created again inside, and then restored."""
        begin = self.now()
        try:
            yield
        finally:
            self.history.append(NewGroups(groups, begin, self.now()))

    def recreate(self, tenant):
        begin = self.now()
        self.commands.repeat("group", "remove", tenant,
                             is_final=lambda result: result.code == REJECTED)
        self.history.append(Discard((tenant,), begin, self.now()))
        self.commands.repeat("group", "create", tenant)

    def load_into_empty(self, backup, group, choice):
        """The paused clients return during the upload. If the restore is then rejected, the
        operator reads their writes before discarding them."""
        disturb = self.commands.disturbance(choice, kinds=(None, None, "interrupt", "kill"))
        early = [(choice.choice(self.cluster.nodes), target)
                 for target in choice.choices(SELECTIONS[group], k=choice.choice([0, 2]))]
        data = (pathlib.Path(self.cluster.directory) / backup.file).read_bytes()

        def upload_slowly(process):
            feed(process, data[:-1])
            self.commands.wait_restoring(process)
            self.log("  the clients return")
            self.clients.resume()
            for node, target in early:
                self.clients.write(node, target, self.clients.new_token(target))
            feed(process, data[-1:], is_last=True)
            disturb(process)

        if not self.load(backup, group, False, is_piped=True, meanwhile=upload_slowly):
            for target in SELECTIONS[group]:
                self.clients.read(self.cluster.nodes[0], target)
            self.load(backup, group, True)

    def restore_new_tenant(self, choice):
        tenant = choice.choice(TENANTS)
        self.clients.pause()
        with self.until_restored(tenant):
            self.recreate(tenant)
            self.load_into_empty(self.backup_with(tenant, choice), tenant, choice)

    def restore_new_cluster(self, choice):
        self.clients.pause()
        self.log("all nodes lose their disks")
        begin = self.now()
        self.cluster.lose_disks(*self.cluster.nodes, joins=False)
        self.history.append(Discard(TARGETS, begin, self.now()))
        with self.until_restored(*TARGETS, LOCKS):
            self.found_cluster()
            self.load_into_empty(self.backup_with(None, choice), None, choice)

    # ---- lost nodes ----------------------------------------------------------------------------

    def rescue(self, choice):
        """Two nodes are lost, with writes that a survivor has missed."""
        stale, *others = choice.sample(self.cluster.nodes, len(self.cluster.nodes))
        lost = others[:2]
        self.leave_behind(stale, choice, successes=8)
        self.log(f"nodes {lost[0].id} and {lost[1].id} lose their disks")
        begin = self.now()
        self.cluster.lose_disks(*lost)
        # Later writes reach a survivor, or are not acknowledged.
        self.history.append(Discard(TARGETS, begin, self.now(), since=self.replicated))
        self.bring_back(stale)
        # --yes gives up every node that is down, so all survivors must run until it has decided.
        survivors = self.cluster.others(*lost)
        self.cluster.wait_connected(survivors)
        kinds = (None, "interrupt", "kill" if len(survivors) == 1 else "interrupt")
        self.commands.repeat("rescue", "--yes",
                             meanwhile=self.commands.disturbance(choice, survivors, kinds))
        self.wait_for_clients(2)
        # If no group has lost its quorum, the rescue has removed no node.
        members = {each["id"] for each in survivors[0].get_json("/admin/v1/node")["members"]}
        for node in lost:
            self.bring_back(node)
            if node.id in members:
                self.commands.repeat("member", "replace", node.id, at=survivors)
            else:
                self.commands.repeat("member", "add", node.id, node.peer_address, "--promote")
        if self.cluster.is_placed:
            self.commands.repeat("placement", "resume")

    def replace_member(self, choice):
        node = choice.choice(self.cluster.nodes)
        self.log(f"node {node.id} loses its disk")
        self.cluster.lose_disks(node)
        self.wait_for_clients(1)
        self.bring_back(node)
        self.commands.repeat("member", "replace", node.id, at=self.cluster.others(node),
                             meanwhile=self.commands.disturbance(choice))

    # ---- commands that crash nodes -------------------------------------------------------------

    def suspensions(self):
        """The suspended replicas, as (group, problem) by node. Restarts crashed nodes."""
        self.cluster.restart_crashed()
        return {node: (name, problem) for node in self.cluster.running()
                for name, replica in self.cluster.replicas(node).items()
                for problem in replica.get("problems", []) if problem["kind"] == "suspended"}

    def wait_suspended(self, faulty):
        """Until each of these nodes has a suspended replica, or is no voter of that group. A new
        learner may never get the entry, because a suspended leader sends no snapshot, or may get a
        healthy leader's snapshot from after it."""
        def suspended():
            found = self.suspensions()
            if not found:
                return None
            group, problem = next(iter(found.values()))
            shown = self.cluster.replicas(next(iter(found))).get(group)
            voters = shown and {each["id"] for each in shown["members"] if each["voter"]}
            pending = [node for node in faulty if node not in found and problem["index"] >
                       self.cluster.replicas(node).get(group, {}).get("applied", 0)]
            return voters and all(node.id not in voters for node in pending) and (group, problem)

        return wait_until(suspended, "the faulty replicas are suspended", poll_s=POLL_S)

    def get_past_crash(self, verb, target, choice):
        """The command crashes some or all replicas, so the others may acknowledge it."""
        nodes = choice.sample(self.cluster.nodes, len(self.cluster.nodes))
        if choice.random() < 0.7:  # only a healthy leader acknowledges it
            leader = self.cluster.leader_of(JOURNALS.get(target, target))
            nodes.sort(key=lambda node: node is not leader)
        healthy_count = choice.choice([0, 1, 1, 2])
        healthy, faulty = nodes[:healthy_count], nodes[healthy_count:]
        absent = healthy[:choice.choice([0, 1])]
        disturb = self.commands.disturbance(choice, kinds=(None, "interrupt"))
        is_patient = choice.random() < 0.5
        token, begin = self.clients.new_token(target), self.now()
        self.log(f"{token} in {target} crashes the nodes {sorted(node.id for node in faulty)}")
        with self.cluster.crashing_at(faulty, token):
            wait_until(lambda: self.clients.write(nodes[0], target, token).outcome != NOT_APPLIED,
                       "the command is accepted", poll_s=POLL_S)
            group, problem = self.wait_suspended(faulty)
            if absent:
                self.log(f"kill node {absent[0].id}")
                self.cluster.kill(*absent)
            words = ("group", verb, group, "--index", problem["index"], "--term", problem["term"])

            def needs_force(**how):
                result = self.commands.repeat(*words, **how, is_final=lambda result: (
                    "--force" in result.text or not self.suspensions()))
                return result.code != 0 and "--force" in result.text

            is_forced = needs_force(meanwhile=disturb)
            if is_forced and absent and is_patient:
                self.bring_back(*absent)
                self.wait_for_replica(absent[0], group)
                is_forced = needs_force()
            if is_forced:
                # A paused actor also rejects the calls that follow.
                self.history.append(discard := Discard(
                    (target,), begin, math.inf, begin, only=token if verb == "skip" else ""))
                self.commands.repeat(*words, "--force", is_final=lambda _: not self.suspensions())
            self.cluster.bring_back(*absent)
            wait_until(lambda: not self.suspensions() and all(map(self.cluster.replicas, nodes)),
                       "no replica is suspended", poll_s=POLL_S)
        if is_forced:
            self.cluster.wait_replicated()
            self.history[self.history.index(discard)] = discard._replace(end=self.now())

    def skip(self, choice):
        self.get_past_crash("skip", choice.choice(LISTS), choice)

    def set_aside(self, choice):
        target = choice.choice(list(JOURNALS))
        self.get_past_crash("set-aside", target, choice)
        self.commands.repeat("actor", "resume", *target.split("/"))
