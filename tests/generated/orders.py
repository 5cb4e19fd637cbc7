"""Generates programs that take orders, and checks their business results. See README.md.

An order charges once and ships one or two parcels. Its program follows the manual, so under the
rule `strict` no fault or command may leave its ledger wrong.
"""

import random
from collections.abc import Iterator
from dataclasses import dataclass, field

import programs
from history import History
from violations import Violation

# The second set is for steps whose program has set a limit on retries.
OPTION_SETS: list[dict] = [{}, {"retries": 1}, {"timeout": 1000}, {"at_most_once": True}]
COMMANDS = ["cancel", "cancel payment", "resume", "retry", "pause"]
# These take too long for a plan.
WAITS = ["wait", "wait", "hour", "days", "weekend"]
ALWAYS_REJECTED = ["reject"] * 20
OPTIONAL_ENTRIES = ("mail", "coupon", "restore")  # Their failures end no order.


class Generator:
    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.pick = self.random.choice
        self.flows: dict[str, list[dict]] = {}
        self.count = 0

    def often(self, probability: float) -> bool:
        return self.random.random() < probability

    def new(self, kind: str, **members: object) -> dict:
        self.count += 1
        return {"id": f"s{self.count}", "do": kind, **members}

    def effect(self, entry: str, may_fail: bool = False) -> dict:
        """A step that nothing awaits must succeed in the end, because no code sees its failure."""
        replies = [self.pick(["error", "lost", "slow"]) for _ in range(self.pick([0, 0, 1, 2]))]
        replies += ["error"] * 8 * self.often(0.3) + ["reject"] * (may_fail and self.often(0.12))
        options = self.pick([{}, {}, *OPTION_SETS]) if may_fail else {}
        return self.new("effect", entry=entry, replies=replies, options=options)

    def undo(self, entry: str) -> dict:
        return {"entry": entry, "replies": [self.pick(["error", "lost"])] * self.often(0.3),
                "options": {}, "cleanup": False}

    def sleep(self) -> dict:
        return self.new("sleep", ms=self.pick([2000, programs.HOUR_MS, programs.LONG_WAIT_MS]))

    def child(self, body: list[dict], **members: object) -> dict:
        made = self.new("child", **members)
        self.flows[made["id"]] = body
        return made

    def extras(self) -> list[dict]:
        """What an order can do without, so that its program ignores every error."""
        match self.pick(["none", "none", "sleep", "try", "try", "settled", "coupon"]):
            case "sleep":
                return [self.sleep()]
            case "try":
                body = [self.effect("mail", may_fail=True), *[self.sleep()] * self.often(0.4)]
                return [self.new("try", body=body, catch=[], rethrow=False, blanket=True)]
            case "coupon":
                undo = self.undo("restore") | {"replies": ALWAYS_REJECTED * self.often(0.5)}
                body = [self.new("effect", entry="coupon", options={}, undo=undo,
                                 replies=ALWAYS_REJECTED * self.often(0.5))]
                return [self.new("try", body=body, catch=[], rethrow=False, blanket=True)]
            case "settled":
                body = [self.effect("mail", may_fail=True), self.sleep()]
                return [self.new("parallel", body=body, blanket=True)]
        return []

    def shielded(self, body: list[dict]) -> list[dict]:
        return [self.new("shielded", body=body)] if self.often(0.2) else body

    def payment(self, depth: int) -> list[dict]:
        if depth and self.often(0.6):
            # The parent's refund is for a child that has completed, and has not undone itself.
            refund = {"undo": self.undo("refund")} if self.often(0.5) else {}
            step = self.child(self.payment(depth - 1), pays=True, **refund)
        else:
            step = self.effect("charge", may_fail=True) | {"undo": self.undo("refund")}
        return self.shielded([step, *self.extras()])

    def shipment(self, depth: int, is_awaited: bool) -> list[dict]:
        before = [self.sleep()] * self.often(0.4)
        if not depth or self.often(0.3):
            step = self.effect("ship", may_fail=is_awaited) | {"undo": self.undo("recall")}
            return self.shielded([*before, step, *self.extras()])
        waits = self.often(0.5)
        step = self.child(self.shipment(depth - 1, is_awaited and waits))
        return self.shielded([*before, step if waits else step | {"no_wait": True}])

    def order(self) -> list[dict]:
        body = self.payment(depth=2)
        if not any(each["do"] == "child" for each, _ in programs.walk(body)) and self.often(0.4):
            # Only an order that refunds by itself can wait for this parcel first.
            parcel = [self.sleep(), *self.shipment(depth=0, is_awaited=False)]
            body.insert(0, self.child([self.new("shielded", body=parcel)], no_wait=True))
        for _ in range(self.pick([1, 1, 2])):
            body += self.shipment(depth=self.pick([0, 2, 3]), is_awaited=True)
        body += self.extras()
        if self.often(0.2):
            body.insert(self.random.randint(1, len(body)), self.new("bug"))
        if self.often(0.2):  # The order is then final, whatever happens to the next round.
            restart = self.new("restart")
            self.flows[restart["id"]] = [self.sleep(), *[self.new("fail")] * self.often(0.5)]
            return [*body, restart]
        return body + [self.new("fail")] * self.often(0.2)

    def script(self) -> list[str]:
        script = ["start a", "start b"]
        for _ in range(self.random.randint(1, 4)):
            script += [f"{self.pick(WAITS)} a" for _ in range(self.random.randrange(3))]
            script += [f"{self.pick(['cancel', *COMMANDS])} {self.pick(programs.FLOWS)}"]
        return script


def generate(seed: int, rule: str) -> dict:
    made = Generator(seed)
    for name in programs.FLOWS:
        made.flows[name] = made.order()
    return programs.generate(seed, set()) | {
        "orders": True, "cancellation": rule, "waits_long": True, "option_sets": OPTION_SETS,
        "commands": COMMANDS, "script": made.script(), "flows": made.flows}


def simpler(program: dict) -> Iterator[dict]:
    """Only the script gets shorter, because a flow without its undo steps is simply wrong."""
    script = program["script"]
    return (program | {"script": script[:at] + script[at + 1:]} for at in range(2, len(script)))


@dataclass
class Account:
    """What the services have applied for one order. A service ignores a key that it has seen."""

    charges: set[str] = field(default_factory=set)  # By their keys, as are the refunds.
    refunds: set[str] = field(default_factory=set)
    shipments: set[str] = field(default_factory=set)  # By their steps, as are the recalls.
    recalls: set[str] = field(default_factory=set)
    has_shipped_late: bool = False  # After a refund.


def account_of(h: History, order: str) -> Account:
    account = Account()
    for each in h.attempts:
        if each.is_applied and each.run.partition(".")[0] == order:
            match h.statements[each.step]["entry"]:
                case "charge":
                    account.charges.add(each.key)
                case "refund":
                    account.refunds.add(each.key)
                case "ship" if each.step not in account.shipments:
                    account.shipments.add(each.step)
                    account.has_shipped_late |= bool(account.refunds)
                case "recall":
                    account.recalls.add(each.step.removeprefix("undo "))
    return account


def parcels_of(h: History, block: list[dict]) -> set[str]:
    found = {each["id"] for each, _ in programs.walk(block) if each.get("entry") == "ship"}
    return found.union(*(parcels_of(h, h.program["flows"][each["id"]])
                         for each, _ in programs.walk(block) if each["do"] == "child"))


def check(h: History) -> list[Violation]:
    if h.errors:
        return [Violation("the trial does not finish", detail="; ".join(h.errors))]
    return [Violation(what, order, detail=str(account_of(h, order)))
            for order in h.statuses if "." not in order for what in faults_of(h, order)]


def faults_of(h: History, order: str) -> Iterator[str]:
    account, status = account_of(h, order), h.statuses[order][-1]
    phases = {each[-1]["phase"] for run, each in h.statuses.items()
              if run.partition(".")[0] == order}
    if len(account.refunds) > 1:
        yield "an order is refunded twice"
    if len(account.charges) > 1:
        yield "an order is charged twice"
    shipped, is_stuck = account.shipments - account.recalls, "stuck" in phases
    if "running" in phases and not is_stuck:
        yield "an order neither ends nor is stuck"
    elif account.refunds and shipped:
        yield "an order is both refunded and shipped"
    elif account.has_shipped_late:
        yield "an order is shipped after its refund"
    elif account.refunds and status["phase"] == "completed":
        yield "a refunded order has completed"
    elif account.charges and not account.refunds and not is_stuck and (
            shipped != parcels_of(h, h.program["flows"][order[0]])):
        yield "an order is paid for, and neither shipped nor stuck"
    undos = {each.step: each.reply for each in h.attempts  # The last reply to each.
             if each.run.partition(".")[0] == order and each.step.startswith("undo ")}
    has_left_work = "reject" in undos.values()
    if status.get("undone"):
        if has_left_work or not undos:
            yield "an order wrongly says that it was undone"
    elif account.refunds and status["phase"] == "failed" and not has_left_work:
        yield "a refunded order does not say that it was undone"
    if account.refunds and is_healthy(h, order):
        yield "time alone has undone an order"


def is_healthy(h: History, order: str) -> bool:
    """Whether no person, service or limit that the program has set has ended the order."""
    def is_own(run: str) -> bool:
        return run.partition(".")[0] == order

    steps = [(h.statements[each.step], each.reply) for each in h.attempts if is_own(each.run)]
    return not (any(each.name == "cancel" and is_own(each.key) for each in h.commands)
                or any(is_own(each.run) for each in h.noted("fails"))
                or any(reply == "reject" or s["options"].keys() & {"retries", "at_most_once"}
                       for s, reply in steps if s["entry"] not in OPTIONAL_ENTRIES))
