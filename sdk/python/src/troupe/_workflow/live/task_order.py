"""Keeps a worker from giving the branches of an older Python's run each other's results.

Before Python 3.12, `asyncio.wait_for` runs its coroutine in a new task, and since then in the
caller's. So branches may start their steps in another order. If those steps differ, the replay
diverges as usual. This module finds the other case: steps of several tasks that look the same.
"""

from typing import Any

from .journal import Entry, Journal, Record, is_deadline
from .records import check_of_arguments

ORDER_ADVICE = ("asyncio.wait_for starts tasks in another order from Python 3.12 on, and this run "
                "needs its former worker, with Python 3.11 or earlier")


class TaskOrder:
    def __init__(self, journal: Journal) -> None:
        self._journal = journal
        # Every `wait_for` that matters here has recorded a deadline.
        self.may_differ = any(not side for _, side in journal.pythons) and any(
            is_deadline(entry.record) for entry in journal.entries.values())
        # For equal steps: the last one's number, and the tasks and outcomes of them all.
        self._equal: dict[Any, tuple[int, set[int], set[Any]]] = {}

    def side_at(self, step: int) -> bool | None:
        return next((side for first, side in reversed(self._journal.pythons) if first <= step),
                    None)

    def record_side(self, step: int) -> None:
        """Before a new step of a run that has had several tasks."""
        if not self.side_at(step):
            self._journal.set_options(python_3_12=True, from_step=step)

    def confusion(self, entry: Entry, record: Record, task: int) -> str:
        """Call it for each recorded step. Empty unless it may have changed places with another."""
        if record["do"] == "send" or self.side_at(entry.number) is not False:
            return ""
        look = (*map(record.get, ("do", "name", "type", "key")), check_of_arguments(entry.record))
        outcome: Any = entry.number  # While it is unknown.
        if result := entry.result:
            outcome = hash(repr([result.get(part) for part in ("state", "text", "value", "error")]))
        elif record["do"] == "sleep":
            outcome = record.get("after_ms"), record.get("at_ms")
        last, tasks, outcomes = self._equal.get(look, (0, set(), set()))
        tasks.add(task)
        outcomes.add(outcome)
        self._equal[look] = entry.number, tasks, outcomes
        if len(tasks) > 1 and len(outcomes) > 1:
            return f"{entry} cannot be told from step {last}"
        return ""
