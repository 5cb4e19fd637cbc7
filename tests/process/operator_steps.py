"""The steps that an operator can take on a cluster, and the expected state after each.

Only steps for which the manual promises no data loss are drawn: except in a rescue, a majority of
voters always runs with current data. Mistakes are steps too, which the cluster has to reject or
ignore. Independent of processes.

    plan = Plan(size=3)
    plan.draw(random.Random(7), 6)          # "lose 2", "replace 2 early", …
    plan.follow("remove 1")                 # False, and nothing changes, if it is not possible now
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

    role: str = NONE  # JOINING: it becomes a voter automatically
    runs: bool = False
    data: str = LOST  # FOREIGN: its own directory is kept elsewhere
    copy: str = ""  # OWN: an older copy; STALE: a copy from before its data was lost
    cloned: bool = False  # a second process runs on a copy of its data

    def works(self):
        return self.runs and self.data == OWN

    def is_member(self):
        return self.role in (VOTER, JOINING, LEARNER)


class Rule(NamedTuple):
    """The precondition `is_possible(plan, id)`, and each variant of the step with its result."""

    is_possible: object
    ways: dict
    weight: int = 2  # how often it is drawn, relative to the other possible steps
    also: object = None  # `also(plan, id, way)` changes what is known of the other nodes


def member(plan, node):
    return plan.nodes[node].is_member() and plan.nodes[node].works()


def spare(plan, node):
    return member(plan, node) and plan.has_majority_without(node)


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
    """A node that returns with old data checks with the others, so they must be up."""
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
    """With an odd number of voters, a bare majority is lost when one of its nodes leaves."""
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
RARE, OFTEN = 1, 6  # OFTEN: steps that continue an earlier one
NEW_LIFE = {"runs": True, "data": OWN}
RULES = {
    "rest": Rule(always, NOTHING, OFTEN),  # until all members are ready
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
    "mistype": Rule(unused, NOTHING, RARE),  # a voter at a wrong address, then removed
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
    # Started with a copy from before its data was lost.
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
        """Whether a majority works, with the nodes `without` down and the voters `of` removed."""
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
        return RULES[verb].is_possible(self, node)

    def has_majority_without(self, node):
        return self.decides(without={node})

    def choices(self):
        """{verb: steps} for the steps that are possible now."""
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
        starts_empty = before.data == LOST and known.data == OWN
        if starts_empty and known.copy:
            known.copy = STALE
        if RULES[verb].also:
            RULES[verb].also(self, node, way)
        return True

    def ending(self):
        """The steps after which every member runs with its own data."""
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
