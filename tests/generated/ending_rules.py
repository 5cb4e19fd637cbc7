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


def only_rejections_fail_runs(h: History) -> Violations:
    for note in h.noted("failed"):
        if h.statements[note.step].get("handler") in ("throw", "flaky"):
            yield Violation("a handler's exception passes for a rejection", note.run, note.step)
    for run in h.live_runs():
        if h.phase(run) == "failed" and not h.may_be_cancelled(run) and not any(
                note.value == "failed" for note in h.noted("throws", run)):
            yield Violation("a run fails without a rejection or cancellation", run)


def _tree(h: History, run: str) -> list[str]:
    """It and its descendants, apart from those of the rounds that a restart has made final."""
    return [run, *(each for step, statement in h.statements.items()
                   if f"{run}.{step}" in h.statuses
                   and statement["flow"] not in h.restarted_flows(run)
                   for each in _tree(h, f"{run}.{step}"))]


def _left_applied(h: History, run: str) -> list[tuple[str, str]]:
    """The steps in its tree whose undo steps are due if it is undone, and have not run."""
    return [(each, step) for each in _tree(h, run) for step, statement in h.statements.items()
            if "undo" in statement and statement["flow"] not in h.restarted_flows(each)
            and h.is_left_applied(each, step)]


def failed_runs_undo_their_children(h: History) -> Violations:
    for run in [each for each in h.live_runs() if h.phase(each) == "failed"]:
        for child, step in _left_applied(h, run):
            if child != run:
                yield Violation("a failed run leaves a child's step applied", child, step)


def given_up_steps_are_undone(h: History) -> Violations:
    """A completed run's result shows which steps it has never received."""
    for run in [each for each in h.live_runs() if h.phase(each) == "completed"]:
        for step, outcome in dict(line.split() for line in h.result(run)).items():
            statement, child = h.statements[step], f"{run}.{step}"
            if outcome not in ("started", "uncertain") or "no_wait" in statement:
                continue
            if "undo" in statement and h.is_left_applied(run, step) or (
                    child in h.statuses and _left_applied(h, child)):
                yield Violation("a step that was given up is not undone", run, step)
            if "undo" not in statement and statement["do"] in ("effect", "call") and (
                    h.has_taken_effect(run, step) and not h.letters(run)):
                yield Violation("a step that was given up takes effect without a trace", run, step)


def undoing_waits_for_the_tree(h: History) -> Violations:
    """A worker abandons an attempt at its timeout, and an operator may cancel one."""
    for run in [] if h.sent("cancel effect") else h.live_runs():
        for undo in h.undoing(run)[:1]:
            for each in h.attempts:
                is_running = each.run in _tree(h, run) and each.ended > undo.began + LATENCY_MS
                if is_running and not (each.step.startswith("undo") or "timeout" in h.options(
                        each.step) or h.has_crash(each.began, each.ended)):
                    yield Violation("undoing begins while a step still runs", each.run, each.step)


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


RULES = [cancellations_reach_children, only_rejections_fail_runs, failed_runs_undo_their_children,
         given_up_steps_are_undone, undoing_waits_for_the_tree, only_begun_steps_are_uncertain,
         bugs_make_runs_stuck, undoing_does_not_linger, remaining_steps_can_be_stopped,
         failed_runs_leave_their_queues, retries_come_first, late_retries_name_their_option,
         reused_keys_start_one_run, sessions_are_separate]
