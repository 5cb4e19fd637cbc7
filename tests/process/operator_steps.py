"""What an operator may do to a cluster, step by step, and what the cluster is to be afterwards.

Only steps are drawn after which the manual promises that nothing is lost: most voters always run
with the newest of their data, except in a rescue. Mistakes are steps, too: the cluster has to
reject or ignore them. Knows nothing of processes.

    plan = Plan(size=3)
    plan.draw(random.Random(7), 6)          # "lose 2", "replace 2 early", …
    plan.follow("remove 1")                 # False, and nothing changes, if it makes no sense now
"""

import dataclasses
from typing import NamedTuple

VOTER, JOINING, LEARNER, OUT, NONE = "voter", "joining", "learner", "out", "none"
OWN, LOST, FOREIGN = "own", "lost", "foreign"
STALE = "stale"
NEWCOMERS = 2


@dataclasses.dataclass
class Known:
    """A node as its operator knows it."""

    role: str = NONE  # JOINING: it will vote by itself
    runs: bool = False
    data: str = LOST  # FOREIGN: its own directory is kept aside
    copy: str = ""  # OWN: of an older day; STALE: of a life before this one
    cloned: bool = False  # a second process runs on a copy of its data

    def works(self):
        return self.runs and self.data == OWN

    def is_member(self):
        return self.role in (VOTER, JOINING, LEARNER)


class Rule(NamedTuple):
    """`makes_sense(plan, id)`; then each way to do it, with what is so afterwards."""

    makes_sense: object
    ways: dict
    weight: int = 2  # how often it is drawn, beside others that make sense
    also: object = None  # `also(plan, id, way)` changes what is known of the other nodes


def member(plan, node):
    return plan.nodes[node].is_member() and plan.nodes[node].works()


def spare(plan, node):
    return member(plan, node) and plan.goes_on_without(node)


def spare_voter(plan, node):
    return plan.nodes[node].role == VOTER and spare(plan, node)


def down(plan, node):
    return plan.nodes[node].data == OWN and not plan.nodes[node].runs


def unused(plan, node):
    return plan.nodes[node].role == NONE


def learner(plan, node):
    return plan.nodes[node].role == LEARNER and member(plan, node)


def may_stop_voting(plan, node):
    return plan.nodes[node].role == VOTER and plan.decides(without={node}, of={node})


def may_leave(plan, node):
    return plan.nodes[node].is_member() and plan.decides(without={node}, of={node})


def joining(plan, node):
    return plan.nodes[node].role == JOINING and plan.nodes[node].works()


def left(plan, node):
    return plan.nodes[node].role == OUT


def left_and_runs(plan, node):
    return left(plan, node) and plan.nodes[node].works()


def lost(plan, node):
    return plan.nodes[node].is_member() and plan.nodes[node].data == LOST


def copied(plan, node):
    """Who comes back with old data asks the others: they have to be there."""
    return plan.nodes[node].copy == OWN and spare(plan, node)


def has_stale_copy(plan, node):
    return plan.nodes[node].copy == STALE and spare_voter(plan, node)


def is_foreign(plan, node):
    return plan.nodes[node].data == FOREIGN


def always(plan, node):
    return node == min(plan.nodes)


def no_clones(plan, node):
    return always(plan, node) and not any(known.cloned for known in plan.nodes.values())


def cloned(plan, node):
    return plan.nodes[node].cloned


def all_voters_work(plan, node):
    """A copy of a data directory votes only once it has reached every voter."""
    return spare_voter(plan, node) and all(
        known.works() and not known.cloned for known in plan.nodes.values() if known.is_member())


def first_of_two_unused(plan, node):
    return plan.having(NONE)[:1] == [node] and len(plan.having(NONE)) > 1


def tips_the_majority(plan, node):
    """Of an odd number of voters, a bare majority is no majority once one of it has left."""
    voters = plan.having(VOTER)
    return (node in voters and member(plan, node) and len(voters) in (3, 5, 7)
            and not plan.having(JOINING) and not any(known.cloned for known in plan.nodes.values()))


def may_survive(plan, node):
    return plan.nodes[node].role == VOTER and all_voters_work(plan, node) and not any(
        known.data == FOREIGN for known in plan.nodes.values())


def give_up_others(plan, node, way):
    """Afterwards two of them are added again, unless the survivor stays alone."""
    others = [each for each in plan.nodes if each != node]
    for each in others:
        plan.nodes[each] = Known()
    for each in others[:0 if way == "alone" else 2]:
        plan.nodes[each] = Known(VOTER, True, OWN)


def same_result(*ways, **result):
    return {way: result for way in ways}


NOTHING = {"": {}}
RARE, OFTEN = 1, 6  # OFTEN: what goes on with something that was begun
NEW_LIFE = {"runs": True, "data": OWN}
RULES = {
    "rest": Rule(always, NOTHING, OFTEN),  # until all who belong are ready
    "restart": Rule(member, NOTHING),
    "crash": Rule(member, NOTHING),  # kill -9, and started at once
    "power": Rule(no_clones, NOTHING, RARE),  # all of them at once
    "kill": Rule(spare, {"": {"runs": False}}),
    "start": Rule(down, {"": {"runs": True}}, OFTEN),
    "move": Rule(member, NOTHING),
    "add": Rule(unused, {"learner": {**NEW_LIFE, "role": LEARNER},
                         "promote": {**NEW_LIFE, "role": VOTER},
                         "voter": {**NEW_LIFE, "role": JOINING},
                         "early": {**NEW_LIFE, "role": JOINING}}),  # before it is started
    "await": Rule(joining, {"": {"role": VOTER}}, OFTEN),  # until it votes
    "mistype": Rule(unused, NOTHING, RARE),  # a voter where nobody is, and removed again
    # Joins with the data of another cluster.
    "intrude": Rule(unused, {"three": {}}, RARE),
    "promote": Rule(learner, {"": {"role": VOTER}}, OFTEN),
    "demote": Rule(may_stop_voting, {"": {"role": LEARNER}}),
    "remove": Rule(may_leave, {"": {"role": OUT}}),
    "readmit": Rule(left_and_runs, {"": {"role": VOTER}}, OFTEN),
    "delete": Rule(left, {"": {"role": NONE, "runs": False, "data": LOST}}, OFTEN),
    "lose": Rule(spare_voter, {"": {"runs": False, "data": LOST}}),
    # Started without data and without --join, or even with --begin-incomplete.
    "forget": Rule(lost, same_result("", "incomplete")),
    "replace": Rule(lost, {"started": {**NEW_LIFE, "role": VOTER},
                           "early": {**NEW_LIFE, "role": VOTER}}, OFTEN),
    "copy": Rule(member, {"": {"copy": OWN}}),
    "put-back": Rule(copied, NOTHING, OFTEN),
    # With a copy from before its data were lost.
    "outlive": Rule(has_stale_copy, {"": {"data": FOREIGN}}, OFTEN),
    "swap": Rule(spare_voter, {"alone": {"data": FOREIGN}, "three": {"data": FOREIGN}}),
    "own": Rule(is_foreign, {"": {"data": OWN, "runs": True}}, OFTEN),
    # Restarted with flags that no longer apply; it keeps them.
    "reflag": Rule(member, same_result("join", "incomplete", "alone", "first", "all"), 3),
    # Added without --join, or even with --begin-incomplete.
    "unjoined": Rule(unused, same_result("", "incomplete", **NEW_LIFE, role=VOTER)),
    # The same, beside another empty node: the two are a majority of their --members.
    "pair": Rule(first_of_two_unused, same_result("", "incomplete", **NEW_LIFE, role=VOTER)),
    "clone": Rule(all_voters_work, {"": {"cloned": True}}),  # runs during the following steps
    "unclone": Rule(cloned, {"": {"cloned": False}}, RARE),
    # The original restarts while its clone runs, then the others do; either process may win.
    "contest": Rule(all_voters_work, same_result("restarts", "power"), RARE),
    # A change that leaves no responding majority, because other nodes are down.
    "strand": Rule(tips_the_majority, same_result("remove", "demote"), 3),
    # All other nodes are lost. Before the rescue they may restart empty with their old flags or
    # --begin-incomplete; after it one may return with its data (ghost).
    "rescue": Rule(may_survive, same_result("alone", "emptied", "incomplete", "ghost"), RARE,
                   give_up_others),
}


class Plan:
    def __init__(self, size):
        self.nodes = {node: Known(VOTER, True, OWN) for node in range(1, size + 1)}
        self.nodes.update({size + node: Known() for node in range(1, NEWCOMERS + 1)})

    def decides(self, without=(), of=()):
        """Whether most voters are there, without some, and counted without those `of` them."""
        counted = {node for node, known in self.nodes.items()
                   if known.role in (VOTER, JOINING)} - set(of)
        there = {node for node in counted
                 if self.nodes[node].role == VOTER and self.nodes[node].works()} - set(without)
        return len(there) > len(counted) // 2 and len(there) > 1

    def having(self, role):
        return [node for node, known in self.nodes.items() if known.role == role]

    def allows(self, verb, node):
        """A node with a clone is left alone: "contest" covers what happens otherwise."""
        if self.nodes[node].cloned and verb not in ("rest", "unclone"):
            return False
        return RULES[verb].makes_sense(self, node)

    def goes_on_without(self, node):
        return self.decides(without={node})

    def choices(self):
        """{verb: steps}, of what makes sense now."""
        found = {}
        for verb, rule in RULES.items():
            steps = [f"{verb} {node} {way}".strip() for node in self.nodes
                     if self.allows(verb, node) for way in rule.ways]
            if steps:
                found[verb] = steps
        return found

    def follow(self, step):
        verb, node, way = split(step)
        known = self.nodes.get(node)
        if known is None or not self.allows(verb, node):
            return False
        before = dataclasses.replace(known)
        for name, value in RULES[verb].ways[way].items():
            setattr(known, name, value)
        begins_anew = before.data == LOST and known.data == OWN
        if begins_anew and known.copy:
            known.copy = STALE
        if RULES[verb].also:
            RULES[verb].also(self, node, way)
        return True

    def ending(self):
        """Steps after which every member is there with its own data."""
        steps = []
        for verb in ("unclone", "own", "replace", "start"):
            for step in self.choices().get(verb, []):
                if split(step)[2] in ("", "started") and self.nodes[split(step)[1]].is_member():
                    steps.append(step)
        return steps

    def draw(self, choice, count):
        steps = []
        while len(steps) < count:
            choices = self.choices()
            verb = choice.choices(list(choices), [RULES[each].weight for each in choices])[0]
            step = choice.choice(choices[verb])
            self.follow(step)
            steps.append(step)
        return steps


def split(step):
    """Verb, node, way."""
    verb, node, *way = step.split()
    return verb, int(node), way[0] if way else ""
