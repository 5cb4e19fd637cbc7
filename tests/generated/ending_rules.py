"""The checker's rules on how a run ends, and on starting its key again."""

import math
import re

from history import RECOVERY_MS, Command, History
from programs import DAY_MS, MINUTE_MS, SESSION
from violations import LATENCY_MS, Violation, Violations


def _cancellations(h: History) -> list[Command]:
    """The accepted ones, for runs that no operator has ended or retried."""
    return [each for each in h.sent("cancel") if not each.error and each.key in h.live_runs()
            and not h.sent("retry", run=each.key)]


def cancellations_reach_children(h: History) -> Violations:
    for command in _cancellations(h):
        for child in [each for each in h.live_runs() if each.startswith(command.key + ".")]:
            status = h.statuses[child][-1]
            ended = status.get("ended_ms") or math.inf
            if status["phase"] and ended > command.replied + 10 * MINUTE_MS and not (
                    status["cancel_requested"] or h.blocks(child.partition(".")[2], "shielded")):
                yield Violation("a cancellation misses a child", child)


def only_begun_steps_are_uncertain(h: History) -> Violations:
    """A crash may come between the record of an attempt and its request."""
    for run, step in h.uncertain:
        starts = [note.time for note in h.noted("started", run) if note.step == step]
        if h.attempts_of(run, step) or not starts or run not in h.live_runs():
            continue
        may_begin_later = h.statements[step].get("limited") or h.language == "cpp" or (
            h.pauses_of_all_runs() or h.sent("go back") or any(
                each.sent < h.fixed for each in h.sent("resume", "retry", "pause", run=run)))
        if not (h.has_crash(starts[0], math.inf if may_begin_later else starts[0])
                or h.sent("cancel effect", "purge")):
            yield Violation("a step that never began is uncertain", run, step)


def bugs_make_runs_stuck(h: History) -> Violations:
    """The function neither sees such a step as uncertain, nor does it get a retry."""
    for (run, step), attempts in h.by_step().items():
        bugs = [each for each in attempts if each.reply == "unstorable"]
        if not bugs or h.may_be_cancelled(run) or h.is_disturbed(run, bugs[0].began, h.fixed) or (
                run not in h.live_runs() or "give_up" in h.statements[step] or "timeout" in
                h.options(step)):
            continue
        if any(bugs[0].began < each.began < h.fixed for each in attempts):
            yield Violation("a bug is retried", run, step)
        if any(note.step == step and bugs[0].began <= note.time < h.fixed
               for note in h.noted("uncertain", run)):
            yield Violation("a bug passes for an outage", run, step)


def undoing_does_not_linger(h: History) -> Violations:
    """The first status was read long after the last fault."""
    for note in h.noted("fails"):
        run = note.run
        if note.time > h.fixed - 10 * MINUTE_MS or run not in h.live_runs() or (
                h.has_crash(note.time, note.time)):
            continue
        if h.statuses[run][0]["phase"] == "running" and not h.statuses[run][0]["error"]:
            yield Violation("a failing run shows no error", run)
        for step, statement in h.statements.items():
            child = h.statuses.get(f"{run}.{step}", [{}])[0]
            if child.get("phase") == "running" and not child["cancel_requested"] and (
                    statement["flow"] == h.statements[note.step]["flow"]):
                yield Violation("undoing waits for a child that it has not cancelled", run, step)


def remaining_steps_can_be_stopped(h: History) -> Violations:
    """Only a completed run rejects `cancel` while its steps go on."""
    for command in h.commands:
        run, error = command.key, command.error or {}
        is_terminate = command.name == "terminate"
        if run not in h.statuses or h.sent("retry", run=run) or not (
                is_terminate or command.name == "cancel" and h.phase(run) == "failed"):
            continue
        has_ended = (h.statuses[run][-1].get("ended_ms") or math.inf) < command.sent - LATENCY_MS
        if error.get("code", "refused") != "refused" or not (has_ended or is_terminate) or (
                error and not has_ended):
            continue
        for each in h.attempts:
            is_exempt = not is_terminate and (
                each.step.startswith("undo") or h.blocks(each.step, "shielded"))
            if each.run == run and each.began > command.replied + LATENCY_MS and not (
                    is_exempt or "handler" in h.statements[each.step]
                    or h.has_crash(command.sent, each.began)):
                yield Violation("a finished run cannot be stopped", run, each.step)


def failed_runs_leave_their_queues(h: History) -> Violations:
    for (run, step), attempts in h.by_step().items():
        if not attempts or run not in h.statuses or h.phase(run) != "failed" or (
                not h.statements[step].get("limited")):
            continue
        ended, began = h.statuses[run][-1].get("ended_ms") or math.inf, attempts[0].began
        started = min([math.inf, *(note.time for note in h.noted("started", run)
                                   if note.step == step)])
        if started + LATENCY_MS < ended < began - LATENCY_MS and not (
                h.statements[step]["flow"] in h.restarted_flows(run)
                or h.is_disturbed(run, started, began)):
            yield Violation("a failed run begins a queued effect", run, step)


def retries_come_first(h: History) -> Violations:
    """Before the first attempts that wait for the same rate."""
    limited = {place: attempts for place, attempts in h.by_step().items()
               if attempts and h.statements[place[1]].get("limited") and h.program.get("period_ms")}
    for (run, step), attempts in limited.items():
        for failed, retry in zip(attempts, attempts[1:]):
            if failed.reply not in ("error", "lost") or h.is_disturbed(run, failed.began,
                                                                       retry.began):
                continue
            for (_, other), (first, *_) in limited.items():
                if failed.ended + RECOVERY_MS < first.began < retry.began - LATENCY_MS and (
                        h.statements[other].get("limit_key") == h.statements[step].get("limit_key")
                        and not h.may_be_cancelled(run)):
                    yield Violation("a first attempt overtakes a retry", run, step, other)


def late_retries_name_their_option(h: History) -> Violations:
    """Without options, only a daily rate can end a step's retries."""
    for note in h.noted("uncertain") if h.program.get("period_ms") == DAY_MS else []:
        if h.options(note.step) or h.may_be_cancelled(note.run) or h.crashes or h.sent(
                "cancel effect") or {"give_up", "unstorable"} & h.statements[note.step].keys():
            continue
        for status in h.statuses[note.run]:
            if f"(effect {note.step}) has an unknown" in status["error"] and not re.search(
                    "retry_?period", status["error"], re.IGNORECASE):
                yield Violation("a late retry does not name its option", note.run, note.step)


def reused_keys_start_one_run(h: History) -> Violations:
    commands = [each for each in h.commands if each.name == "reuse key"]
    inputs = {note.value["id"] for note in h.noted("receives") if note.step == "input"}
    for each in commands:
        run, unique = each.key, each.body["id"]
        others = [other for other in commands if other.key == run and other is not each
                  and (other.error or other.replied >= each.subject["read"] - RECOVERY_MS)]
        has_unknown_field = "extra" in each.body and any(
            back.sent <= each.replied and each.sent <= back.replied for back in h.sent("go back"))
        code = each.error and each.error["code"]
        # Each start has another input, which an unfinished run rejects.
        may_be_in_use = each.subject["phase"] not in ("", "completed") or any(
            other.sent <= each.replied for other in others)
        is_in_use = may_be_in_use and each.error and each.error.get("reason") == "run_exists"
        if code == "refused" and not is_in_use or (
                code == "invalid_argument" and not has_unknown_field):
            yield Violation("a key cannot be reused", run, unique, str(each.error))
        if each.value is False or each.may_be_applied != (unique in inputs) and (
                code != "outcome_unknown"):
            yield Violation("a start is wrong about its run", run, unique)
    for again in [each for each in h.commands if each.name == "repeat reuse" and not each.error]:
        started = (again.subject.get("status") or {}).get("started_ms") or 0
        is_alone = not any(each.key == again.key and each.body != again.body
                           and (each.error or each.replied > again.sent - RECOVERY_MS)
                           for each in commands)
        if again.value != again.subject["value"] or is_alone and started > again.sent - LATENCY_MS:
            yield Violation("a repeated start begins another run", again.key, again.body["id"])


def sessions_are_separate(h: History) -> Violations:
    """A session takes the signal that came with its own start, and can start its child."""
    begun = {note.value["id"] for note in h.noted("receives") if note.step == "input"}
    for note in [each for each in h.notes if each.run.startswith(SESSION)]:
        if note.what == "failed" or note.what == "receives" and note.value["id"] not in begun:
            yield Violation("an earlier run reaches the next one", note.run, note.step)


RULES = [cancellations_reach_children, only_begun_steps_are_uncertain,
         bugs_make_runs_stuck, undoing_does_not_linger, remaining_steps_can_be_stopped,
         failed_runs_leave_their_queues, retries_come_first, late_retries_name_their_option,
         reused_keys_start_one_run, sessions_are_separate]
