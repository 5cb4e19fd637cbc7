"""Names the steps that a repair repeats (see steps_to_repeat in run_engine.hpp)."""

from collections.abc import Collection, Iterable, Iterator
from typing import Any

from ..._errors import StepUncertain, leaves
from .journal import Entry, Record
from .records import NAMED_STEPS_MAX
from .steps import LiveStep


def causes(error: BaseException) -> Iterator[BaseException]:
    """The exception, those in its group, and those after `from`."""
    seen, pending = set(), leaves(error)
    while pending:
        if id(each := pending.pop()) not in seen:
            seen.add(id(each))
            yield each
            pending += leaves(each.__cause__) if each.__cause__ else []


class Failures:
    """The errors that steps have raised since the last step started. The function has not acted on
    them, so those steps can get another result."""

    def __init__(self) -> None:
        self._raised: dict[int, tuple[BaseException, LiveStep[Any]]] = {}
        self._steps = 0
        self._first_of_batch = 0  # Of the last steps that started without a delivery between them.
        self._deliveries = -1

    def note_step(self, number: int, deliveries: int) -> None:
        self._raised.clear()
        self._steps = number
        if deliveries != self._deliveries:
            self._first_of_batch, self._deliveries = number, deliveries

    def note_error(self, error: BaseException, step: LiveStep[Any]) -> None:
        if step._steps_at_delivery == self._steps:
            self._raised[id(error)] = error, step

    def describe(self, error: BaseException, unread: Iterable[Entry], is_retry: bool) -> Record:
        """The members of the `end` that this exception leads to."""
        errors = list(causes(error))
        escaped = [self._raised[id(each)][1] for each in errors if id(each) in self._raised]
        is_uncertain = any(isinstance(each, StepUncertain) for each in errors)
        caught = [] if escaped or is_uncertain else [
            step for _, step in self._raised.values() if not step._is_at_most_once]
        steps = [step._entry.number for step in escaped + caught if step._is_repeatable(is_retry)]
        if steps:
            steps += [entry.number for entry in unread if self._joins(entry)]
        return {"steps": steps[:NAMED_STEPS_MAX], "caught": bool(caught),
                "can_undo": is_uncertain and not steps}

    def describe_bugs(self, faulty: Collection[Entry], unread: Iterable[Entry]) -> Record:
        """The same for steps that a bug has ended. The function has not seen them."""
        steps = [entry.number for entry in faulty]
        steps += [entry.number for entry in unread if self._joins(entry)]
        return {"steps": list(dict.fromkeys(steps))[:NAMED_STEPS_MAX]}

    def _joins(self, entry: Entry) -> bool:
        """The function may have given up on any other step, and compensated for it."""
        step = entry.step
        if step is None or step._is_at_most_once or step._is_given_up:
            return False
        return step._state != "completed" and (
            entry.number >= self._first_of_batch or bool(step._watchers)
            or step._steps_at_last_wait == self._steps)
