"""Knows which steps the function waits for, and chooses the arrival that it sees next."""

import heapq
from collections import defaultdict
from typing import Any, NamedTuple

from .journal import Journal, Record, is_deadline
from .steps import LiveStep, Watcher


class Arrival(NamedTuple):
    """A step's result, a notice, or a signal with the step that takes it."""

    position: int
    step: LiveStep[Any] | None
    record: Record | None


class Arrivals:
    def __init__(self, journal: Journal) -> None:
        self.watched: dict[LiveStep[Any], None] = {}
        self._journal = journal
        self._takers: defaultdict[str, dict[LiveStep[Any], None]] = defaultdict(dict)
        # A heap of the watched steps that have a result. It keeps those that no longer are.
        self._results: list[tuple[int, int]] = []
        self._latest = 0

    def watch(self, step: LiveStep[Any], watcher: Watcher) -> None:
        step._watchers.append(watcher)
        if len(step._watchers) > 1:
            return
        self.watched[step] = None
        if step._entry.record["do"] == "signal":
            self._takers[step._entry.record["name"]][step] = None
        else:
            self.offer(step)

    def unwatch(self, step: LiveStep[Any], watcher: Watcher) -> None:
        if watcher in step._watchers:
            step._watchers.remove(watcher)
            if not step._watchers:
                self._forget(step)

    def offer(self, step: LiveStep[Any]) -> None:
        """For a step that may have a result now."""
        entry = step._entry
        if not step._watchers or not entry.result or entry.record["do"] == "signal":
            return
        # A step that is repeated is awaited again, with the deadline that it has already met.
        if step._state != "abandoned" or not is_deadline(entry.record):
            heapq.heappush(self._results, (entry.position, entry.number))

    def wake(self, step: LiveStep[Any]) -> None:
        watchers, step._watchers = step._watchers, []
        self._forget(step)
        self._latest = max(self._latest, step._entry.position)
        for watcher in watchers:
            watcher(step)

    def _forget(self, step: LiveStep[Any]) -> None:
        self.watched.pop(step, None)
        if step._entry.record["do"] == "signal":
            self._takers[step._entry.record["name"]].pop(step, None)

    def choose(self, stops: bool, is_interruptible: bool) -> Arrival | None:
        """The earliest arrival that something waits for."""
        found: list[Arrival] = []
        while self._results and not found:
            position, number = self._results[0]
            entry = self._journal.entries.get(number)
            if entry and entry.step is not None and entry.step._watchers:
                found.append(Arrival(position, entry.step, None))
            else:
                heapq.heappop(self._results)
        for name, takers in self._takers.items():
            if takers and (signal := next(iter(self._journal.signals[name].values()), None)):
                found.append(Arrival(signal["position"], next(iter(takers)), signal))
        for notice in self._journal.notices.values():
            if notice["kind"] != "cancel":
                found.append(Arrival(notice["position"], None, notice))
            # One that arrived before an earlier result was pending when this wait began.
            elif stops or is_interruptible and notice["position"] < self._latest:
                return Arrival(0, None, notice)
            elif is_interruptible:
                found.append(Arrival(notice["position"], None, notice))
        return min(found) if found else None
