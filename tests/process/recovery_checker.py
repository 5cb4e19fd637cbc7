"""Judges a history of recovery_history.py. Pure: it knows no cluster, clock or file.

The rules:
- Only --replace, --force or a confirmed rescue discards an acknowledged write, and only one that
  it was allowed to discard. So a read is never stale, and a complete backup has every write.
- A restore that exits with 0 is complete.
- A version, index, session ID or fencing token is never issued twice.
- A command is applied at most once, and never if it was rejected as not applied.
- A reply belongs to its command, and a retry gets the first reply.
"""

import collections
from typing import NamedTuple

from recovery_history import (ACKNOWLEDGED, NOT_APPLIED, Discard, NewGroups, Number, Read, Restore,
                              Write)

TOKENS_SHOWN = 4


class Violation(NamedTuple):
    rule: str
    time: float
    text: str


class Evidence(NamedTuple):
    """The target had these tokens at some moment between `begin` and `end`."""

    begin: float
    end: float
    tokens: frozenset
    source: str
    rule: str  # that a later read breaks if it does not have them


def violations(history):
    """All of them, earliest first."""
    def records(kind):
        return [record for record in history if isinstance(record, kind)]

    writes, reads = records(Write), records(Read)
    found = list(reused_numbers(records(Number), records(NewGroups)))
    for name in sorted({record.target for record in writes + reads}):
        found += Target(name, writes, reads, records(Restore), records(Discard)).violations()
    return sorted(found, key=lambda violation: violation.time)


def overlaps(record, begin, end):
    return record.begin <= end and begin <= record.end


def listed(tokens):
    more = f" and {len(tokens) - TOKENS_SHOWN} more" if len(tokens) > TOKENS_SHOWN else ""
    return " ".join(sorted(tokens)[:TOKENS_SHOWN]) + more


def reused_numbers(numbers, new_groups):
    series = collections.defaultdict(list)
    for number in numbers:
        if not any(number.group in new.groups and overlaps(new, number.begin, number.end)
                   for new in new_groups):
            series[number.group, number.kind].append(number)
    for (group, kind), issued in series.items():
        issued.sort(key=lambda number: number.end)
        for at, number in enumerate(issued):
            conflicts = [other for other in issued[:at] if other.value == number.value
                         or (number.rises and other.value > number.value
                             and other.end < number.begin)]
            if conflicts:
                other = min(conflicts, key=lambda each: each.value)
                yield Violation(f"reused {kind}", number.end,
                                f"{group} issued {number.value}, and {other.value} at "
                                f"{other.end:.2f}")


class Target:
    """The part of a history that concerns one target."""

    def __init__(self, name, writes, reads, restores, discards):
        self.name = name
        self.attempts = collections.defaultdict(list)
        for write in sorted(writes, key=lambda write: write.begin):
            if write.target == name:
                self.attempts[write.token].append(write)
        self.acknowledged = [write for write in writes
                             if write.target == name and write.outcome == ACKNOWLEDGED]
        self.reads = [read for read in reads if read.target == name]
        self.restores = [restore for restore in restores if name in restore.contents]
        self.discards = [discard for discard in discards if name in discard.targets]

    def violations(self):
        evidence = list(self.evidence())
        for read in self.reads:
            yield from self.missing(read, evidence)
            yield from self.unexpected(read)
            yield from self.not_replaced(read)
        for write in self.acknowledged:
            yield from self.wrong_reply(write)

    def violation(self, rule, record, text):
        return Violation(rule, record.end, f"{self.name}: {text}")

    def evidence(self):
        for write in self.acknowledged:
            yield Evidence(write.begin, write.end, frozenset([write.token]), "acknowledged",
                           "lost write")
        for read in self.reads:
            yield Evidence(read.begin, read.end, frozenset(read.tokens), f"in {read.source}",
                           "lost write")
        for restore in self.restores:
            if restore.is_complete:
                yield Evidence(restore.begin, restore.end, frozenset(restore.contents[self.name]),
                               "restored", "incomplete restore")

    def protected(self, tokens, known, until):
        """Those of `tokens` that no command was allowed to discard between `known` and `until`."""
        for restore in self.restores:
            if restore.replaces and overlaps(restore, known.begin, until):
                tokens = tokens.intersection(restore.contents[self.name])
        for discard in self.discards:
            if overlaps(discard, known.begin, until) and known.end >= discard.since:
                tokens = tokens - {discard.only} if discard.only else frozenset()
        return tokens

    def missing(self, read, evidence):
        present, lost, first = frozenset(read.tokens), set(), None
        for known in evidence:
            if known.end < read.begin and not known.tokens <= present:
                if tokens := self.protected(known.tokens - present, known, read.end):
                    lost |= tokens
                    first = first or (known, min(tokens))
        if first:
            known, token = first
            rule = "incomplete backup" if read.source.startswith("backup") else known.rule
            yield self.violation(rule, read, f"{read.source} from {read.begin:.2f} is missing "
                                 f"{listed(lost)}; {token} was {known.source} at {known.end:.2f}")

    def unexpected(self, read):
        for token, count in collections.Counter(read.tokens).items():
            attempts = [write for write in self.attempts.get(token, []) if write.begin <= read.end]
            if count > 1:
                yield self.violation("applied twice", read,
                                     f"{read.source} has {token} {count} times")
            if all(write.outcome == NOT_APPLIED for write in attempts):
                why = f"rejected: {attempts[-1].reply}" if attempts else "not sent to it"
                yield self.violation("applied although rejected", read,
                                     f"{read.source} has {token}, which was {why}")

    def not_replaced(self, read):
        """After --replace, an earlier write exists only if a backup has brought it back."""
        for restore in self.restores:
            if not (restore.replaces and restore.is_complete and restore.end < read.begin):
                continue
            restored = set().union(*(other.contents[self.name] for other in self.restores
                                     if overlaps(other, restore.begin, read.end)))
            kept = {token for token in set(read.tokens) - restored
                    if self.is_settled(token, restore.begin)}
            if kept:
                yield self.violation("incomplete restore", read,
                                     f"{read.source} still has {listed(kept)} from before the "
                                     f"restore at {restore.begin:.2f}")

    def is_settled(self, token, time):
        """No attempt can take effect after `time`."""
        attempts = self.attempts.get(token)
        return attempts and all(write.end < time and write.outcome == ACKNOWLEDGED
                                for write in attempts)

    def may_change(self, *records):
        """Whether the operator may have rewritten the list while these records were made."""
        begin, end = min(each.begin for each in records), max(each.end for each in records)
        replacing = [restore for restore in self.restores if restore.replaces]
        return any(overlaps(each, begin, end) for each in replacing + self.discards)

    def wrong_reply(self, write):
        first = next(each for each in self.attempts[write.token] if each.outcome == ACKNOWLEDGED)
        if write.reply != first.reply and not self.may_change(first, write):
            yield self.violation("retry got another reply", write,
                                 f"{write.token} got '{first.reply}', then '{write.reply}'")
        token, has_position, position = write.reply.partition(" ")
        if not has_position:
            return
        if token != write.token:
            yield self.violation("another command's reply", write,
                                 f"{write.token} got '{write.reply}'")
            return
        for read in self.reads:
            if read.is_ordered and read.begin > write.end and token in read.tokens:
                actual = read.tokens.index(token)
                if actual != int(position) and not self.may_change(write, read):
                    yield self.violation("wrong reply", read, f"{token} got the position "
                                         f"{position}, but {read.source} has it at {actual}")
                return
