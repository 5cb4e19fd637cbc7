"""Checks a ledger against the seven rules of workflows. Independent of the engine and the SDKs.

It does not predict a run's outcome. Each check names something that no outcome may contain.
"""

import math
from collections.abc import Iterator
from itertools import combinations

from ledger import ROUND_MS, Entry, Ledger, Look, step_text
from small_programs import Step
from violations import Violation, Violations

NEVER = math.inf
LATENCY_MS = 400  # A decision reaches the workers within this time.
UNFINISHED = ("running", "stuck")


def check(ledger: Ledger) -> list[Violation]:
    if ledger.error:
        return [Violation("the case does not finish", detail=ledger.error)]
    return [violation for rule in RULES for violation in rule(ledger)]


def _broken(rule: int, what: str, step: int = 0, run: int | None = None) -> Violation:
    place = step_text(step) if run is None else f"run {run}"
    return Violation(f"rule {rule}: {what}", place)


# What a ledger means.


def is_forced(ledger: Ledger, run: int) -> bool:
    """An operator has ended it or a run above it, and so has taken over its work."""
    return any(ledger.accepted(each, "terminate", "delete") < NEVER for each in ledger.lineage(run))


def is_received(ledger: Ledger, step: Step) -> bool:
    return ledger.saw(step.number, "ok", "failed") < NEVER


def has_returned(ledger: Ledger, run: int) -> bool:
    """Its function has returned, and has not received a cancellation before."""
    return ledger.when(run, "returns") < NEVER == ledger.when(run, "catches cancelled")


def given_up_at(ledger: Ledger, step: Step) -> float:
    """When the function returned that had waited for the step, and had not received it."""
    is_given_up = ledger.saw(step.number, "waits") < NEVER and not is_received(ledger, step)
    return ledger.when(step.run, "returns") if is_given_up else NEVER


def rejected_at(ledger: Ledger, step: Step) -> float:
    """A child is rejected if a rejection or its own cancellation has ended it."""
    if step.kind == "child":
        child = step.number
        return min(ledger.when(child, "throws failed"), ledger.accepted(child, "cancel"))
    return min((each.ended for each in ledger.entries_of(step.number, "reject")), default=NEVER)


def lost_at(ledger: Ledger, run: int) -> float:
    """When a rejection, a cancellation or its parent gave this very run a reason to be undone."""
    given_up = given_up_at(ledger, ledger.steps[run]) if run else NEVER
    return min(ledger.when(run, "throws failed"), ledger.accepted(run, "cancel"), given_up)


def reason_at(ledger: Ledger, run: int) -> float:
    return min(lost_at(ledger, each) for each in ledger.lineage(run))


def places_of(ledger: Ledger, step: Step) -> list[Step]:
    """It, and the steps that have started the runs above it."""
    return [step, *(ledger.steps[run] for run in ledger.lineage(step.run) if run)]


def must_be_undone(ledger: Ledger, step: Step) -> bool:
    """Its run or one above it has failed, or a function has given up on it or on such a run."""
    return any(ledger.phase(each.run) == "failed" or given_up_at(ledger, each) < NEVER
               for each in places_of(ledger, step))


def has_taken_effect(ledger: Ledger, step: Step) -> bool:
    """A child has if its parent has its result, because only then an undo step is registered."""
    if step.kind == "child":
        return ledger.saw(step.number, "ok") < NEVER
    return ledger.is_applied(step.number)


def undone_at(ledger: Ledger, step: Step) -> float:
    return min((each.ended for each in ledger.entries_of(-step.number, "ok")), default=NEVER)


def is_reported(ledger: Ledger, step: Step) -> bool:
    """A dead letter names it, its run, or a run above that."""
    return not ledger.looks[-1].letters.isdisjoint([step.number, *ledger.lineage(step.run)])


def actions(ledger: Ledger, run: int = 0) -> list[Step]:
    return [each for each in ledger.below(run) if each.kind != "child"]


def undoing_of(ledger: Ledger, step: Step) -> tuple[int, list[Step]]:
    """The highest run that was being undone when this step's run began to, with its lost steps."""
    began = min(each.began for each in ledger.entries
                if each.step < 0 and step.run in ledger.lineage(ledger.steps[-each.step].run))
    for run in reversed(ledger.lineage(step.run)):
        if ledger.phase(run) == "failed" and not has_returned(ledger, run) and (
                lost_at(ledger, run) < began):
            return run, ledger.below(run)
        given_up = [each for own in ledger.below(run)
                    if own.run == run and given_up_at(ledger, own) <= began
                    for each in (own, *ledger.below(own.number))]
        if step in given_up:
            return run, given_up
    return step.run, ledger.below(step.run)


def first_undos(ledger: Ledger) -> Iterator[tuple[Step, Entry]]:
    for step in ledger.steps.values():
        yield from ((step, first) for first in ledger.entries_of(-step.number)[:1])


# The rules.


def nothing_applies_twice(ledger: Ledger) -> Violations:
    """A service ignores a repeated key. A call has none, so each of its attempts counts."""
    for number in sorted({each.step for each in ledger.entries}):
        applied = [each for each in ledger.entries_of(number) if each.is_applied]
        if len({each.key or at for at, each in enumerate(applied)}) > 1:
            yield Violation("a step is charged or refunded twice", step_text(number))
        keys = {"", *(each.key for each in ledger.entries_of(-number))}
        if any(each.undone_key not in keys for each in applied):
            yield Violation("an undo step gets the wrong key", step_text(number))


def cancelled_functions_fail(ledger: Ledger) -> Violations:
    for run in ledger.runs:
        if ledger.phase(run) == "completed" and ledger.when(run, "catches cancelled") < NEVER:
            yield _broken(1, "a run completes although it has received its cancellation", run=run)


def functions_see_only_rejections(ledger: Ledger) -> Violations:
    for step in ledger.steps.values():
        number = step.number
        if ledger.saw(number, "failed") + LATENCY_MS < rejected_at(ledger, step):
            yield _broken(2, "other trouble passes for a rejection", number)
        if ledger.saw(number, "uncertain") < NEVER and ledger.outcomes.get(number) != "no answer":
            yield _broken(2, "a function sees an outage although it has set no limit", number)
    for run in ledger.runs:
        if ledger.when(run, "throws failed", "catches failed") + LATENCY_MS < min(
                rejected_at(ledger, each) for each in ledger.steps.values() if each.run == run):
            yield _broken(2, "other trouble passes for a rejection", run=run)
        if ledger.when(run, "throws cancelled", "catches cancelled") < reason_at(ledger, run):
            yield _broken(2, "other trouble passes for a cancellation", run=run)


def undoing_has_a_reason(ledger: Ledger) -> Violations:
    for step, undo in first_undos(ledger):
        if undo.began < min(reason_at(ledger, step.run), given_up_at(ledger, step)):
            yield _broken(2, "a step is undone without a rejection or cancellation", step.number)
    for run in ledger.runs:
        failed = min((look.time for look in ledger.looks if look.phase(run) == "failed"),
                     default=NEVER)
        if failed < reason_at(ledger, run) and not is_forced(ledger, run):
            yield _broken(2, "a run fails without a rejection or cancellation", run=run)


def bugs(ledger: Ledger) -> list[Step]:
    """No `resume` helps against an uncaught deadline, or an undo step on a child."""
    return [each for each in ledger.steps.values() if each.kind == "child" and each.has_undo
            or max(ledger.saw(each.number, "timeout"),
                   ledger.when(each.run, "throws timeout")) < NEVER]


def needs_a_decision(ledger: Ledger) -> bool:
    return bool(bugs(ledger)) or any(is_forced(ledger, run) for run in ledger.runs)


def is_troubled(ledger: Ledger, look: Look) -> bool:
    """Whether a step's last attempt has thrown, or that of an undo step has not succeeded."""
    last = {each.step: each.reply for each in ledger.entries if each.began <= look.time}
    return any(reply != "ok" and (step < 0 or reply != "reject") for step, reply in last.items())


def own_commands(ledger: Ledger, name: str) -> int:
    """How many the operator has needed, besides the case's command."""
    order = ledger.case.order
    return sum(each.name == name for each in ledger.commands) - bool(order and order.name == name)


def is_paused(ledger: Ledger, look: Look) -> bool:
    """The case has paused a run or a called actor for this round."""
    times = [ledger.accepted(run, "pause") for run in ledger.runs]
    times += [ledger.saw(each.number, "started") for each in ledger.steps.values()
              if each.kind == "call" and ledger.outcomes.get(each.number) == "no answer"]
    return any(time <= look.time < time // ROUND_MS * ROUND_MS + ROUND_MS for time in times)


def only_trouble_stops_a_run(ledger: Ledger) -> Violations:
    """After days, a run has ended, or a run of its tree is stuck for a reason."""
    for look in ledger.looks:
        phases = {look.phase(run) for run in ledger.runs}
        if "running" in phases and "stuck" not in phases and not is_paused(ledger, look):
            yield _broken(2, "a run neither ends nor is stuck", run=0)
        if "stuck" in phases and not (is_troubled(ledger, look) or needs_a_decision(ledger)):
            yield _broken(2, "a run is stuck without any trouble", run=0)
    if own_commands(ledger, "cancel") > 0 and not needs_a_decision(ledger):
        yield _broken(2, "resume does not continue a run after its trouble", run=0)
    order = ledger.case.order
    if own_commands(ledger, "terminate") > 0 and not (
            order and order.name in ("terminate", "delete")
            or any(each.is_shielded for each in bugs(ledger))):
        yield _broken(2, "neither resume nor cancel ends a stuck run", run=0)
    for run in ledger.runs:
        if ledger.phase(run) in UNFINISHED:
            yield _broken(2, "no command ends a run", run=run)
        if ledger.when(run, "throws bug", "catches bug") < NEVER and not any(
                each.kind == "child" and each.has_undo for each in ledger.below(run)):
            yield _broken(2, "a function gets an unknown exception", run=run)


def lost_steps_are_undone(ledger: Ledger) -> Violations:
    for step in ledger.steps.values():
        if is_forced(ledger, step.run) or not has_taken_effect(ledger, step) or (
                not must_be_undone(ledger, step) or undone_at(ledger, step) < NEVER):
            continue
        if step.has_undo and any(ledger.phase(run) == "failed" for run in ledger.lineage(step.run)):
            yield _broken(3, "a run fails, and a registered undo step has not run", step.number)
        elif step.has_undo:
            yield _broken(4, "work that was given up is not undone", step.number)


def failed_undo_steps_stop_the_run(ledger: Ledger) -> Violations:
    for step, undo in first_undos(ledger):
        if is_forced(ledger, step.run):
            continue
        for look in ledger.looks:
            if undo.began < look.time < undone_at(ledger, step) and (
                    look.phase(step.run) != "stuck" and not is_paused(ledger, look)):
                yield _broken(3, "an undo step has not succeeded, and the run is not stuck",
                              step.number)
        for child in ledger.lineage(step.run)[:-1]:
            if ledger.saw(child, "failed") + LATENCY_MS < undone_at(ledger, step):
                yield _broken(3, "a parent goes on before its failed child is undone", step.number)


def stopped_at(ledger: Ledger, step: Step) -> float:
    """From when an effect may get no further attempt. A shield defers all but a `terminate`."""
    runs = ledger.lineage(step.run)
    times = [ledger.accepted(run, "terminate") for run in runs]
    # Deleting a run that has completed does not stop its children, nor its effects in C++.
    times += [time for run in runs
              if (time := ledger.accepted(run, "delete")) < ledger.when(run, "returns")]
    returned = NEVER  # A cancellation passes a completed child only once its parent has failed.
    for run in [] if any(each.is_shielded for each in places_of(ledger, step)) else runs:
        if returned < ledger.accepted(run, "cancel"):
            times += [ledger.when(run, "throws failed", "throws cancelled"),
                      given_up_at(ledger, ledger.steps[run]) if run else NEVER]
        else:
            times.append(lost_at(ledger, run))
        returned = min(returned, ledger.when(run, "returns"))
    return min(*times, given_up_at(ledger, step))


def lost_work_is_stopped(ledger: Ledger) -> Violations:
    for step in actions(ledger):
        # A pause delays the decision on its way down the tree, and `retry` revokes it.
        until = min(ledger.accepted(run, "pause", "retry") for run in ledger.lineage(step.run))
        if step.kind == "step" and any(stopped_at(ledger, step) + LATENCY_MS < each.began < until
                                       for each in ledger.entries_of(step.number)):
            yield _broken(4, "a step begins after it was given up or cancelled", step.number)


def unseen_effects_are_reported(ledger: Ledger) -> Violations:
    """If nothing can undo a step, it could be shipped and refunded, or paid for twice."""
    for step in actions(ledger):
        if step.has_undo or is_received(ledger, step) or not ledger.is_applied(step.number):
            continue
        if is_reported(ledger, step) or is_forced(ledger, step.run):
            continue
        if given_up_at(ledger, step) < NEVER and ledger.phase(step.run) == "completed":
            yield _broken(4, "a step that was given up takes effect without a trace", step.number)
            continue
        # A step that has succeeded is like one that was received, unless its own run refunds.
        if not ledger.entries_of(step.number, "ok"):
            is_refunded = any(first_undos(ledger))
        else:
            is_refunded = ledger.saw(step.number, "waits") < NEVER and any(
                step.run in ledger.lineage(each.run) for each, _ in first_undos(ledger))
        if is_refunded:
            yield _broken(4, "work is both shipped and refunded without a trace", step.number)


def has_lost_nothing(ledger: Ledger, run: int) -> bool:
    """Its function has returned, or each step below it has succeeded in time."""
    runs = [each for each in ledger.runs if run in ledger.lineage(each)]
    return has_returned(ledger, run) and all(each.run != run for each in bugs(ledger)) or (
        not bugs(ledger) and not any(is_forced(ledger, each) for each in runs)
        and all(ledger.entries_of(each.number, "ok") for each in actions(ledger, run))
        and all(ledger.when(each, "throws uncertain", "throws failed") == NEVER for each in runs))


def only_lost_work_is_undone(ledger: Ledger) -> Violations:
    for run in ledger.runs:
        is_owned = run and (must_be_undone(ledger, ledger.steps[run]))
        if ledger.phase(run) == "failed" and has_lost_nothing(ledger, run) and not (
                is_owned or is_forced(ledger, run)):
            yield _broken(5, "a run fails although it has lost no work", run=run)
    for step in actions(ledger):
        if any(each.began < ledger.saw(step.number, "cancelled") < NEVER
               for each in ledger.entries_of(step.number, "ok")):
            yield _broken(5, "a cancellation hides a step's result", step.number)
    for step, _ in first_undos(ledger):
        if not must_be_undone(ledger, step) and not is_forced(ledger, step.run):
            yield _broken(5, "a step of a completed run is undone", step.number)
        if ledger.entries_of(step.number, "reject") and not ledger.is_applied(step.number):
            yield _broken(5, "a rejected step is undone", step.number)


def shields_hold(ledger: Ledger) -> Violations:
    """Only the function itself, or a `terminate`, ends a run that waits in a shield."""
    for step in [each for each in ledger.steps.values() if each.is_shielded]:
        run, number = step.run, step.number
        has_left = ledger.when(run, "returns", "throws failed", "throws cancelled") < NEVER
        is_cut_short = ledger.phase(run) == "failed" and ledger.saw(number, "waits") < NEVER and (
            not (has_left or is_received(ledger, step) or is_forced(ledger, run)))
        if is_cut_short or ledger.saw(number, "cancelled") < NEVER:
            yield _broken(5, "a cancellation cuts a shield short", number)


def undoing_waits_and_goes_in_reverse(ledger: Ledger) -> Violations:
    undos = [(step, undo, undoing_of(ledger, step)) for step, undo in first_undos(ledger)]
    for step, undo, (_, lost) in undos:
        for other in [each.number for each in lost if not is_forced(ledger, each.run)]:
            if any(each.ended > undo.began + LATENCY_MS for each in ledger.entries_of(other)):
                yield _broken(5, "undoing begins while a step still runs", step.number)
        if any(each.number > step.number and each.has_undo and is_forced(ledger, each.run)
               and not is_forced(ledger, step.run) and ledger.is_applied(each.number)
               and undone_at(ledger, each) == NEVER for each in lost):
            yield _broken(5, "a parent refunds although a terminated child's work stays",
                          step.number)
    for (step, undo, undoing), (later, _, other) in combinations(undos, 2):
        if undoing == other and undo.began + LATENCY_MS < undone_at(ledger, later):
            yield _broken(5, "undo steps do not run in reverse order", step.number)


def accepted_work_is_kept(ledger: Ledger) -> Violations:
    """A run that completes has shipped what was paid for, or a dead letter says otherwise."""
    begun = {0, *(ledger.steps[number].run for number, _ in ledger.seen)}
    for run in sorted(begun):
        if not ledger.phase(run) and ledger.accepted(run, "delete") == NEVER:
            yield _broken(6, "a run disappears", run=run)
    for step in ledger.steps.values():
        is_done = (ledger.when(step.number, "returns") < NEVER if step.kind == "child"
                   else bool(ledger.entries_of(step.number, "ok")))
        if ledger.saw(step.number, "ok") < NEVER and not is_done:
            yield _broken(6, "a function gets a result that the step has not given", step.number)
        if ledger.saw(step.number, "started") < NEVER and not (
                is_done or is_received(ledger, step) or must_be_undone(ledger, step)
                or is_forced(ledger, step.number if step.kind == "child" else step.run)
                or is_reported(ledger, step)):
            yield _broken(6, "a step that was never awaited is dropped", step.number)


def dead_letters_have_a_cause(ledger: Ledger) -> Violations:
    """Otherwise an engine could excuse any loss by writing one for every run."""
    if ledger.looks[-1].letters & set(ledger.runs) and not needs_a_decision(ledger) and all(
            is_received(ledger, each) for each in ledger.steps.values()
            if ledger.saw(each.number, "started") < NEVER):
        yield _broken(6, "a dead letter appears although every outcome was received", run=0)


def responses_are_true(ledger: Ledger) -> Violations:
    for command in [each for each in ledger.commands if each.name == "cancel"]:
        run = command.run
        status = next(look for look in ledger.looks if look.time > command.time).statuses[run]
        if command.is_accepted and status["phase"] == "completed" and (
                not status["cancel_requested"]):
            yield _broken(7, "a cancellation is accepted, and changes nothing", run=run)
        if not command.is_accepted and status["phase"] in UNFINISHED:
            yield _broken(7, "an unfinished run rejects its cancellation", run=run)
    status = ledger.looks[-1].statuses[0]
    if status["phase"] == "failed" and not any(is_forced(ledger, run) for run in ledger.runs):
        # A function that has returned has already undone the steps that it gave up on.
        undone = [step for step, _ in first_undos(ledger)]
        if status.get("undone") and not undone or not status.get("undone") and any(
                undoing_of(ledger, step)[0] == 0 for step in undone):
            yield _broken(7, "the status is wrong about `undone`", run=0)


RULES = [nothing_applies_twice, cancelled_functions_fail, functions_see_only_rejections,
         undoing_has_a_reason, only_trouble_stops_a_run, lost_steps_are_undone,
         failed_undo_steps_stop_the_run, lost_work_is_stopped, unseen_effects_are_reported,
         only_lost_work_is_undone, shields_hold, undoing_waits_and_goes_in_reverse,
         accepted_work_is_kept, dead_letters_have_a_cause, responses_are_true]


def has_retries_while_stuck(ledger: Ledger) -> bool:
    """A stuck run's effects are retried in C++, and wait in a worker, which needs more repairs."""
    causes = [each for each in ledger.steps.values()
              if ledger.outcomes.get(each.number) in ("exception", "no answer")
              or each.kind == "child" and is_forced(ledger, each.number)]
    return any(each.kind == "step" and ledger.outcomes.get(each.number) == "exception" and any(
        other.run == each.run for other in [*bugs(ledger), *set(causes) - {each}])
        for each in actions(ledger))


def summary(ledger: Ledger) -> dict[str, object]:
    """What must be equal in all languages."""
    last = ledger.looks[-1]
    applied = {each.step for each in ledger.entries if each.is_applied}
    return {
        "the last phases": [last.phase(run) for run in ledger.runs],
        "the applied steps": sorted(each for each in applied if each > 0),
        "the undo steps": [-each.step for each in ledger.entries
                           if each.step < 0 and each.is_applied],
        "`undone`": [run for run in ledger.runs if last.statuses[run].get("undone")]}


def course(ledger: Ledger) -> dict[str, object]:
    """What must be equal too, unless a documented difference applies."""
    return {
        "the phases": [[look.phase(run) for run in ledger.runs] for look in ledger.looks],
        "the responses": [(each.name, each.run, each.is_accepted) for each in ledger.commands],
        "the dead letters": sorted(ledger.looks[-1].letters)}


def _differences(summaries: dict[str, dict[str, object]]) -> Violations:
    first, *others = summaries.values()
    for part in [part for part in first if any(each[part] != first[part] for each in others)][:1]:
        yield Violation(f"the languages differ in {part}", detail=", ".join(
            f"{each[part]} in {language}" for language, each in summaries.items()))


def compare(ledgers: dict[str, Ledger]) -> Violations:
    """The ledgers of one case, by language."""
    if len(ledgers) > 1 and "cpp" in ledgers and has_retries_while_stuck(ledgers["cpp"]):
        if not ledgers["cpp"].case.order:  # A command would come at different points.
            yield from _differences({name: summary(each) for name, each in ledgers.items()})
        ledgers = {name: each for name, each in ledgers.items() if name != "cpp"}
    yield from _differences({name: summary(each) | course(each) for name, each in ledgers.items()})
