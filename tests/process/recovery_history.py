"""What the clients and the operator of recovery_walks.py did and saw. A history is a list of these
records, in any order. Times are seconds on one clock.

A target is a list of tokens: a group, an actor, or the key-value store. Every command appends a
token that no other command has, so a read shows exactly which commands were applied.
"""

import math
from typing import NamedTuple

ACKNOWLEDGED, NOT_APPLIED, UNKNOWN = "acknowledged", "not applied", "unknown"


class Write(NamedTuple):
    """One attempt. A retry with the same idempotency key has the same token."""

    target: str
    token: str
    begin: float
    end: float
    outcome: str
    reply: str = ""  # from a list "TOKEN POSITION", from the key-value store the version


class Read(NamedTuple):
    """A linearizable read, or a target's contents in a backup that counts as complete."""

    target: str
    begin: float
    end: float
    tokens: tuple
    source: str = "a read"
    is_ordered: bool = True


class Number(NamedTuple):
    """A group issued a version, log index, session ID or fencing token."""

    group: str
    kind: str
    value: int
    begin: float
    end: float
    rises: bool = True  # it must also exceed all earlier ones, or it would fence nothing


class Restore(NamedTuple):
    """From the first attempt of a restore to the end of the last."""

    begin: float
    end: float
    contents: dict  # the backup's tokens for each selected target
    replaces: bool
    is_complete: bool  # it exited with 0


class Discard(NamedTuple):
    """The operator's consent to lose writes, other than by a restore."""

    targets: tuple
    begin: float
    end: float
    since: float = -math.inf  # what was acknowledged or read before this time must stay
    only: str = ""  # if set, every other token must stay


class NewGroups(NamedTuple):
    """These groups were created again and not yet restored, so they count from 1."""

    groups: tuple
    begin: float
    end: float
