"""Makes new runs begin as an SDK of 0.6.0 began them, so that a test can follow a stored run."""

from troupe._definitions import workflows
from troupe._workflow.live.function import Function


def begin_runs_with(monkeypatch, rule):
    """`rule` is "interrupt", "stop" or "strict". Call it before the app's first use."""
    declare, begin = workflows._RunType._declare_handlers, Function.begin

    def begin_with_rule(function):
        journal = function._journal
        if journal.is_new and not journal.is_strict and rule != "strict":
            journal.is_new = False
            if rule == "stop":
                journal.set_options(cancellation=rule)
        begin(function)

    monkeypatch.setattr(workflows._RunType, "_declare_handlers", lambda self: [
        each for each in declare(self) if each.name != workflows.RULES_MARKER])
    monkeypatch.setattr(Function, "begin", begin_with_rule)
