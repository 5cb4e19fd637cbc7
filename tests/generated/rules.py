"""The checker: what a history must satisfy. Independent of the engine."""

import json
import math
from itertools import pairwise

import ending_rules
from history import RECOVERY_MS, Attempt, Command, History, Note, waits_of
from programs import RATE_PERIOD_MS, TIMER_MS
from violations import LATENCY_MS, Violation, Violations

CLOCK_ERROR_MS = 100  # Between cluster time and the time of a stage.
IDLE_MS = 10_000  # Longer than any pause between the attempts of a generated step.
RETRY_PERIOD_MS, TIMEOUT_MS, TIMEOUTS_MAX = 12 * 3_600_000, 60_000, 5


def check(h: History) -> list[Violation]:
    if h.errors:
        return [Violation("the trial does not finish", detail="; ".join(h.errors))]
    return [violation for rule in RULES for violation in rule(h)]


def may_have_expired(h: History, written: float) -> bool:
    """Once version 2 has been active, going back does not shorten its lifetime."""
    first, second = h.program["lifetimes_ms"]
    upgrades = h.sent("upgrade")
    if any(each.replied <= written for each in upgrades):
        return h.now - written >= second
    return h.now - written >= (min(first, second) if upgrades else first)


def calls_apply_once(h: History) -> Violations:
    for actor in h.actors:
        stored = h.stored(actor)
        for each in sorted({each for each in stored if stored.count(each) > 1}):
            yield Violation("a call is applied twice", actor, each)
    applied = {each for actor in h.actors for each in h.stored(actor)}
    applied |= {note.value["id"] for note in h.noted("receives")}
    for command in h.commands:
        if not command.may_be_applied and command.body.get("id") in applied:
            yield Violation("a rejected call is applied", command.key, command.body["id"],
                            str(command.error))


def rows_agree_with_fields(h: History) -> Violations:
    """Even in a turn that does not commit."""
    for actor, text in h.wrong_rows:
        yield Violation("a handler reads the rows of another state", actor, "ids", text)


def possible_reasons(h: History, command: Command) -> set[str]:
    """Those with which this call may be refused."""
    key, handler = command.key, command.body.get("handler")
    holds = {"rejected": handler == "reject", "handler_failed": handler == "throw",
             "app_stopped": command.action.get("do") == "call during a restore",
             "discarded": h.purged(key) or h.sent("delete", run=key),
             "run_exists": command.name == "start again"}
    if command.name in ("signal", "cancel", "resume"):
        starts = [each for each in h.sent("start", run=key)
                  if not each.error and each.replied <= command.sent]
        holds["run_not_found"] = not starts or not h.phase(key)
    if command.name in ("signal", "cancel", "resume") or "input" in command.action:
        holds["run_finished"] = key in h.statuses and (
            (h.statuses[key][-1].get("ended_ms") or 0) <= command.replied + LATENCY_MS
            or h.sent("retry", run=key))
    return {reason for reason in holds if holds[reason]}


def errors_show_their_cause(h: History) -> Violations:
    for each in h.commands:
        if each.name not in ("add", "start", "start again", "signal", "cancel", "resume"):
            continue
        reasons, error = possible_reasons(h, each), each.error
        if not error and reasons & {"rejected", "run_exists"}:
            yield Violation("a call succeeds although it must fail", each.key, each.name)
        if error and error["code"] == "overloaded":
            reasons = {"app_busy"}  # such as a pause
        if error and (error["code"] == "refused" or error.get("reason")) and (
                error.get("reason") not in reasons):
            yield Violation("an error has the wrong reason", each.key, each.name, str(error))


def next_repair(h: History, run: str, time: float, besides: Command) -> float:
    """When the first repair was sent that may take effect after this time."""
    return min((each.sent for each in h.sent("resume", "retry", run=run) if each is not besides
                and each.replied + RECOVERY_MS * bool(each.error) > time), default=math.inf)


def begins_between(h: History, run: str, step: str, first: float, last: float) -> bool:
    times = [each.began for each in h.attempts_of(run, step)]
    times += [time for message, time in h.handled if message == f"{run} {step}"]
    return any(first < time < last and not h.has_crash(time, time) for time in times)


def repairs_are_announced(h: History) -> Violations:
    for repair in h.sent("resume", "retry"):
        for step in repair.subject.get("unnamed", []):
            last = next_repair(h, repair.key, repair.subject["read"], repair)
            if begins_between(h, repair.key, step, repair.sent, last):
                yield Violation("a repair repeats a step that it has not named", repair.key, step)


def cancelled_effects_end(h: History) -> Violations:
    for each in h.sent("cancel effect"):
        run, step = each.subject["value"]["run"], each.subject["value"]["step"]
        last = next_repair(h, run, each.sent, each)
        if not each.error and begins_between(h, run, step, each.replied + LATENCY_MS, last):
            yield Violation("a cancelled effect begins again", run, step)


def timers_fire(h: History) -> Violations:
    cancels = {each.subject["id"]: each for each in h.sent("cancel timer")}
    missing: list[str] = []
    for each in [each for each in h.sent("add") if each.body.get("handler") == "later"]:
        cart, timer = each.key, each.body["id"]
        if any(message == timer and time < each.sent + TIMER_MS - CLOCK_ERROR_MS
               for message, time in h.handled):
            yield Violation("a timer fires early", cart, timer)
        if timer in h.stored(cart):
            if timer in cancels and not cancels[timer].error:
                yield Violation("a cancelled timer fires", cart, timer)
        elif not (each.error or timer in cancels or may_have_expired(h, each.sent)):
            missing.append(cart)
            if missing.count(cart) > h.purged(cart):
                yield Violation("a timer is dropped", cart, timer)


def exceptions_are_retried(h: History) -> Violations:
    """Only an operator can remove a message whose flaky handler has begun."""
    for message, _ in h.handled:
        run, _, step = message.partition(" ")
        if h.statements.get(step, {}).get("handler") == "flaky" and not (
                message in h.stored("ledger") or h.purged("ledger")):
            yield Violation("a handler's exception is not retried", run, step)


def letters_are_resolved(h: History) -> Violations:
    """The operator has sent a command for each letter that it has listed."""
    def message_of(letter: dict) -> str | None:
        return (letter.get("value") or {}).get("id") if letter["can_retry"] else None

    for letter in h.listed_letters:
        key, message = letter["actor"]["key"], message_of(letter)
        commands = [each for each in h.sent("retry letter", "drop letter")
                    if each.subject["id"] == letter["id"]]
        done = [each.name for each in commands if not each.error]
        remains = any(each["id"] == letter["id"] for each in h.dead_letters)
        if not (remains or commands or h.sent("delete", run=key)):
            yield Violation("a dead letter disappears", key)
        if len(done) + remains > 1:
            yield Violation("a resolved dead letter remains", key)
        if "retry letter" in done and not letter["can_retry"]:
            yield Violation("a dead letter is retried although it cannot be", key)
        if not message or key != "ledger":
            continue
        if "drop letter" in done and message in h.stored(key):
            yield Violation("a dropped message is applied", key, message)
        fails_again = any(message_of(each) == message and each["id"] > letter["id"]
                          for each in h.letters(key))
        if "retry letter" in done and not (
                message in h.stored(key) or fails_again or h.purged(key)):
            yield Violation("a retried message is dropped", key, message)


def versions_wait(h: History) -> Violations:
    """With a pin, a worker of version 2 is connected before the upgrade."""
    upgraded = min((each.sent for each in h.sent("upgrade")), default=math.inf)
    early = {each.body["id"] for each in h.sent("add") if not each.error
             and each.replied < upgraded and each.body.get("handler") != "later"}
    for actor, state in h.actors.items():
        for item in state["items"]:
            if item["version"] == 2 and item["id"] in early:
                yield Violation("a version runs before it is activated", actor, item["id"])


def steps_have_one_key(h: History) -> Violations:
    owners: dict[str, tuple[str, str]] = {}
    for (run, step), attempts in h.by_step().items():
        # A repair gives a rejected step a new key, and `resume` repeats only undo steps.
        repairs = h.sent("retry", *["resume"] * step.startswith("undo"), run=run)
        if len({each.key for each in attempts}) > 1 + min(
                len(repairs), sum(each.reply == "reject" for each in attempts)):
            yield Violation("a step changes its key", run, step)
        if any(owners.setdefault(each.key, (run, step)) != (run, step) for each in attempts):
            yield Violation("two steps share a key", run, step)
        undone = h.attempts_of(run, step.removeprefix("undo "))
        if undone and attempts[0].undone_key not in ("", *(each.key for each in undone)):
            yield Violation("an undo step gets the wrong key", run, step)


def at_most_once_holds(h: History) -> Violations:
    """A repair may repeat only a step that has stopped the run, so not one that is handled."""
    for (run, step), attempts in h.by_step().items():
        options = h.options(step)
        is_handled = h.is_handled(step) and "unstorable" not in h.statements[step]
        repairs = [] if is_handled else h.sent("resume", "retry", run=run)
        retries = 0
        for last, again in pairwise(attempts if options.get("at_most_once") else []):
            if any(last.began <= each.replied and each.sent <= again.began for each in repairs):
                retries = 0
            elif last.reply in ("error", "lost") and retries < options.get("retries", 0):
                retries += 1
            else:
                yield Violation("a step with at_most_once begins again", run, step)


def steps_get_their_retries(h: History) -> Violations:
    """An effect ages from its first attempt, except while it waits for a permit."""
    cancelled = [each.subject["value"] for each in h.sent("cancel effect")]
    cancelled += [{"run": note.run, "step": note.step} for note in h.noted("withdrawn")]
    for note in h.noted("uncertain"):
        if {"run": note.run, "step": note.step} in cancelled:
            continue
        attempts, options = h.attempts_of(note.run, note.step), h.options(note.step)
        attempts = [each for each in attempts if each.began <= note.time]
        began = attempts[0].began if attempts else note.time
        start = min([began, *(each.time for each in h.noted("started", note.run)
                              if each.step == note.step)])
        if h.has_crash(start, note.time) or h.may_be_cancelled(note.run) or (
                note.run not in h.live_runs()):
            continue
        age = note.time - (start if h.language == "cpp" else began)
        thrown = sum(each.reply in ("error", "lost") for each in attempts)
        late = sum(each.ended - each.began > options.get("timeout", TIMEOUT_MS)
                   for each in attempts)
        once = options.get("at_most_once")
        is_old = age + LATENCY_MS >= options.get("retry_period", RETRY_PERIOD_MS)
        # An exception is final if `retries` attempts came before it, however they ended.
        has_thrown = thrown and attempts[-1].reply in ("error", "lost")
        is_final = (has_thrown or h.counts_all_attempts()) and (
            len(attempts) > options.get("retries", 0 if once else math.inf))
        if not (is_final or late >= (1 if once else TIMEOUTS_MAX) or (thrown or late) and is_old):
            yield Violation("a step is given up early", note.run, note.step)


def retries_end(h: History) -> Violations:
    for (run, step), attempts in h.by_step().items():
        rounds = 1 + len(h.sent("resume", "retry", run=run))
        allowed = rounds * (1 + h.options(step).get("retries", math.inf))
        if h.counts_all_attempts() and len(attempts) > allowed:
            yield Violation("a step has too many attempts", run, step)


def withdrawals(h: History) -> list[Note]:
    """The calls of `step.cancel` that no fault, bug or operator can have kept from committing."""
    return [note for note in h.noted("withdrawn") if not (
        h.has_crash(note.time, note.time) or h.sent("go back") or h.pauses_of_all_runs()
        or h.may_be_cancelled(note.run)
        or h.sent("resume", "terminate", "delete", "pause", run=note.run))]


def withdrawn_steps_end(h: History) -> Violations:
    for note in withdrawals(h):
        run, step = note.run, note.step
        if begins_between(h, run, step, note.time + LATENCY_MS, math.inf):
            yield Violation("a cancelled step begins again", run, step)
        statement = h.statements[step]
        if statement["give_up"] == "leave" and h.phase(run) == "completed" and (
                h.has_taken_effect(run, step)) and not (
                h.is_undone(run, "undo " + step) if "undo" in statement else h.letters(run)):
            yield Violation("a cancelled step is neither undone nor reported", run, step)


def runs_end(h: History) -> Violations:
    for run, statuses in h.statuses.items():
        waits = waits_of(statuses[-1])
        has_open_child = any(other.startswith(run + ".") and h.phase(other) in ("running", "stuck")
                             for other in h.statuses)
        if h.phase(run) == "stuck":
            yield Violation("no command repairs a stuck run", run, detail=statuses[-1]["error"])
        elif h.phase(run) == "running" and not ("child" in waits and has_open_child):
            yield Violation("a run does not end", run, detail=f"it waits for {sorted(waits)}")


def steps_make_progress(h: History) -> Violations:
    for run, time in h.waiting if h.program.get("period_ms", 0) <= RATE_PERIOD_MS else []:
        activity = [each.ended for each in h.attempts if each.began <= time]
        activity += [each.time for each in h.notes if each.time <= time]
        activity += [each.replied for each in h.sent("resume", "retry") if each.sent <= time]
        if max(activity, default=0) < time - IDLE_MS and not (
                h.sent("pause", run=run) or h.pauses_of_all_runs() or h.sent("go back")
                or h.has_crash(time, time)):
            yield Violation("a step waits although the service is idle", run)


def failed_runs_are_undone(h: History) -> Violations:
    for run in h.live_runs():
        if h.phase(run) == "completed" and h.undoing(run):
            yield Violation("a completed run is undone", run)
        if not (h.phase(run) == "failed" or not h.phase(run) and h.undoing(run)):
            continue
        forgotten = h.restarted_flows(run)
        for step, statement in h.statements.items():
            if "undo" in statement and statement["flow"] not in forgotten and (
                    h.is_left_applied(run, step)):
                yield Violation("a failed run leaves a step applied", run, step)


def ended_runs_are_cleaned_up(h: History) -> Violations:
    for run in [run for run in h.live_runs() if h.phase(run) in ("completed", "failed")]:
        for step, statement in h.statements.items():
            if statement.get("undo", {}).get("cleanup") and h.is_left_applied(run, step):
                yield Violation("a cleanup step does not run", run, step)


def progress_is_stored(h: History) -> Violations:
    for run, statuses in h.statuses.items():
        values = [line.split()[0] for line in h.result(run) if line.endswith(" progress")]
        if values and h.phase(run) and statuses[-1]["progress"] != values[-1]:
            yield Violation("a run's last progress is lost", run, values[-1])


def undoing_is_final(h: History) -> Violations:
    """After a crash, a delayed request may still reach the service."""
    for (run, step), attempts in h.by_step().items():
        undoing, own = h.undoing(run), h.attempts_of(run, "undo " + step)
        if step.startswith("undo") or not undoing:
            continue
        for forward, undo in [(attempts[0], undoing[0]), *zip(attempts[-1:], own)]:
            if forward.began > undo.began and not h.has_crash(forward.began, forward.began):
                yield Violation("a step begins after undoing has", run, step)


def signals_arrive(h: History) -> Violations:
    for command in h.sent("signal"):
        run, unique = command.key, command.body["id"]
        takers = {note.step for note in h.noted("receives", run) if note.value["id"] == unique}
        if len(takers) > 1 and not h.crashes:
            yield Violation("a signal is received twice", run, unique)
        is_accepted = not command.error or command.subject.get("starts") and h.phase(run)
        if is_accepted and not (takers or f'"{unique}"' in json.dumps(h.letters(run))) and (
                run in h.live_runs() and h.phase(run) not in ("running", "stuck")):
            yield Violation("a signal is dropped", run, unique)


def cancellations_arrive(h: History) -> Violations:
    for command in h.sent("cancel"):
        run = command.key
        if command.error or run not in h.live_runs() or h.sent("retry", run=run):
            continue
        if h.phase(run) and not h.statuses[run][-1]["cancel_requested"]:
            yield Violation("a cancellation is dropped", run)
        for each in h.attempts:
            is_exempt = each.step.startswith("undo") or h.blocks(each.step, "shielded")
            if each.run == run and each.began > command.replied + LATENCY_MS and not (
                    is_exempt or h.has_crash(each.began, each.began)):
                yield Violation("a step begins after a cancellation", run, each.step)


def steps_take_effect(h: History) -> Violations:
    for run in h.live_runs():
        for step, outcome in dict(line.split() for line in h.result(run)).items():
            kind = h.statements[step]["do"]
            if kind not in ("effect", "call", "send", "child"):
                continue
            is_applied = h.has_taken_effect(run, step) or f"{run}.{step}" in h.statuses
            if outcome == "ok" and not is_applied or (
                    outcome == "failed" and kind == "call" and is_applied):
                yield Violation("a step reports the wrong outcome", run, step)
            is_purged = kind == "send" and h.purged("ledger")
            continues = kind == "send" or "no_wait" in h.statements[step]  # Others are given up.
            if outcome == "started" and continues and not (
                    is_applied or is_purged or h.letters(run) or h.may_be_cancelled(run)):
                yield Violation("a step is dropped", run, step)


def queries_succeed(h: History) -> Violations:
    for note in h.noted("failed"):
        if h.statements[note.step]["do"] == "query" and not h.purged("ledger"):
            yield Violation("a run's query fails", note.run, note.step)


def awaits_give_the_outcome(h: History) -> Violations:
    for start in h.noted("started"):
        statement = h.statements[start.step]
        if statement["do"] != "await run":
            continue
        other = statement.get("run") or f"{start.run}.{statement['child']}"
        has_begun = any(note.run == other and note.time < start.time for note in h.notes)
        if not has_begun or not h.phase(other) or h.purged(other) or h.sent("retry", run=other):
            continue
        wrong = "failed" if h.phase(other) == "completed" else "ok"
        is_reopened = wrong == "ok" and "." in other and h.noted("returns", other)  # By its parent.
        if Note(start.run, start.step, wrong) in h.notes and not is_reopened:
            yield Violation("an awaited run has another outcome", start.run, start.step)


def values_are_kept(h: History) -> Violations:
    for command in h.sent("add", "start"):
        key, unique = command.key, command.body["id"]
        exists = unique in h.stored(key) if command.name == "add" else (
            h.phase(key) or h.sent("delete", run=key))
        is_timer = command.body.get("handler") == "later"
        if not (exists or is_timer or command.error or may_have_expired(h, command.sent)):
            yield Violation("a stored value disappears", key, unique)
    for actor, state in h.actors.items():
        for item in state["items"]:
            if item.get("extra", "") != (item["id"] if item["version"] == 2 else ""):
                yield Violation("a stored field changes", actor, item["id"], str(item))
    sent = {each.body["id"]: each.body.get("extra", "") for each in h.commands if each.body}
    sent |= {f"{note.run} {note.step}": "" for note in h.noted("started")}  # The runs' own signals.
    for note in h.noted("receives"):
        if note.value["extra"] != sent.get(note.value["id"]):
            yield Violation("an input or signal loses a field", note.run, note.value["id"])


def time_follows_a_repair(h: History) -> Violations:
    """The last read counts, because `resume` may first try another version and discard that."""
    stuck = {run for run, statuses in h.statuses.items() if "planted bug" in statuses[0]["error"]}
    for note in {(each.run, each.step): each for each in h.noted("reads the time")}.values():
        if note.run in stuck and note.value < h.fixed - LATENCY_MS:
            yield Violation("a resumed run's time stays behind", note.run, note.step)


def pauses_hold(h: History) -> Violations:
    for pause in [each for each in h.pauses_of_all_runs() if not each.error]:
        ended = min((each.sent for each in h.sent("resume all")
                     if each.subject == pause.subject and each.replied >= pause.sent),
                    default=math.inf)
        for each in h.attempts:
            is_effect = "handler" not in h.statements[each.step]
            if is_effect and pause.replied + LATENCY_MS < each.began < ended and not (
                    h.has_crash(pause.sent, each.began)):
                yield Violation("a step begins during a pause", each.run, each.step)


def limits_hold(h: History) -> Violations:
    period_ms = h.program.get("period_ms")

    def released(attempt: Attempt) -> float:
        """Cancelling an effect returns its permit at once, because its code may hang."""
        if period_ms:
            return attempt.began + period_ms - LATENCY_MS
        return min([attempt.ended, *(
            each.sent for each in h.sent("cancel effect")
            if each.subject["value"] == {"run": attempt.run, "step": attempt.step}
            and attempt.began <= each.replied + LATENCY_MS)])

    limited = [each for each in h.attempts if h.statements[each.step].get("limited")]
    for count, new in enumerate(limited):
        key = h.statements[new.step].get("limit_key")
        running = [each for each in limited[:count] if released(each) > new.began
                   and h.statements[each.step].get("limit_key") == key]
        if len(running) >= h.program["limit"] and not h.has_crash(running[0].began, new.began):
            yield Violation("a limit is exceeded", new.run, new.step,
                            ", ".join(f"{each.run} {each.step}" for each in running))


RULES = [calls_apply_once, errors_show_their_cause, steps_have_one_key, at_most_once_holds,
         steps_get_their_retries, runs_end, failed_runs_are_undone, undoing_is_final,
         signals_arrive, cancellations_arrive, steps_take_effect, values_are_kept,
         steps_make_progress, time_follows_a_repair, limits_hold, repairs_are_announced,
         cancelled_effects_end, timers_fire, letters_are_resolved, versions_wait, retries_end,
         withdrawn_steps_end, ended_runs_are_cleaned_up, progress_is_stored,
         exceptions_are_retried, queries_succeed, awaits_give_the_outcome, pauses_hold,
         rows_agree_with_fields, *ending_rules.RULES]


def summary(h: History, run: str) -> dict:
    return {"phase": h.phase(run), "result": sorted(h.result(run)),
            "progress": h.statuses[run][-1].get("progress"),
            "attempts": sorted(each.step for each in h.attempts if each.run == run),
            "undo order": [each.step for each in h.final_steps(run)],
            "calls": sorted(each for each in h.stored("ledger") if each.split()[0] == run),
            "dead letters": len(h.letters(run))} if run in h.statuses else {}


def compare(one: History, other: History) -> Violations:
    """For a program whose results do not depend on timing."""
    for run in sorted({*one.statuses, *other.statuses}):
        first, second = summary(one, run), summary(other, run)
        for part in [part for part in first | second if first.get(part) != second.get(part)][:1]:
            yield Violation("the stages differ", run, part, f"{first.get(part)} in {one.language} "
                            f"and {second.get(part)} in {other.language}")
