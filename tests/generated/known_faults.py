"""The open faults of the product, which fail the test only with --strict. A fix deletes its entry.

An entry has a name, the violation, and the circumstances in which the fault explains it.
"""

from history import History
from rules import Violation

FAULTS = [
    ("repairs repeat handled steps", "a step with at_most_once begins again",
     lambda h, v: h.is_handled(v.part) and h.sent("resume", "retry", run=v.key)),
    ("a rethrown uncertain step stays stuck", "no command repairs a stuck run",
     lambda h, v: any(block["rethrow"] and block["catch"]
                      for note in h.noted("uncertain", v.key)
                      for block in h.blocks(note.step, "try"))),
    ("resume leaves w.now() behind in C++", "a resumed run's time stays behind",
     lambda h, v: h.language == "cpp"),
    ("resume leaves w.now behind in a worker", "a resumed run's time stays behind",
     lambda h, v: h.language in ("python", "typescript")),
    ("resume starts steps of a cancelled run", "a step begins after a cancellation",
     lambda h, v: h.statuses[v.key][0]["phase"] == "stuck"
     and h.statuses[v.key][0]["cancel_requested"]),
    ("a rejection hides a lost attempt", "a failed run leaves a step applied",
     lambda h, v: any(each.reply == "reject" for each in h.attempts_of(v.key, v.part))),
    ("a step without an undo step begins during undoing", "a step begins after undoing has",
     lambda h, v: "undo" not in h.statements[v.part] and h.statements[v.part].get("limited")),
    ("unread signals vanish when a run ends", "a signal is dropped",
     lambda h, v: not is_overtaken(h, v)),
    ("retention erases waiting effects", "a step is dropped",
     lambda h, v: not h.phase(v.key) and h.statements[v.part]["do"] == "effect"),
    ("retention frees the permits of running effects", "a limit is exceeded",
     lambda h, v: any(not h.phase(run) and not h.sent("delete", run=run) and not any(
         note.step == step for note in h.noted("ok", run)) for run, step in holders(v))),
    ("a timeout frees the permit", "a limit is exceeded",
     lambda h, v: h.language != "cpp" and any(
         "timeout" in h.options(step) and "slow" in h.statements[step].get("replies", [])
         for _, step in holders(v))),
    ("ending a run by force frees its permits", "a limit is exceeded",
     lambda h, v: any(h.sent("terminate", "delete", run=run) for run, _ in holders(v))),
    ("a paused run blocks a limit", "a step waits although the service is idle",
     lambda h, v: any(h.statements[note.step].get("limited") and h.sent("pause", run=note.run)
                      for note in h.noted("started"))),
]


def is_overtaken(h: History, v: Violation) -> bool:
    """Whether the run has received a later signal, so that this one was not merely left over."""
    signals = {each.body["id"]: each for each in h.sent("signal", run=v.key)}
    return any(signals[note.value["id"]].sent > signals[v.part].replied
               for note in h.noted("receives", v.key) if note.value["id"] in signals)


def holders(v: Violation) -> list[list[str]]:
    """The run and step of each attempt that was running when a limit was exceeded."""
    return [each.split() for each in v.detail.split(", ")]


def known_fault(h: History, v: Violation) -> str | None:
    return next((name for name, what, fits in FAULTS if what == v.what and fits(h, v)), None)
