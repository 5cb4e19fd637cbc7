"""The feature levels of codec/group_level.hpp, and those of a running node's groups."""

from collections.abc import Iterable

from cluster import Node
from waiting import wait_until

OLDEST_LIVE_LEVEL = 7
NEWEST_LEVEL = 8
# These flags keep a rollback to the previous release possible.
HELD = ("--level-max", str(OLDEST_LIVE_LEVEL))


def levels_on(node: Node) -> set[int]:
    return {group["level"] for group in node.get_json("/admin/v1/groups")["groups"]}


def wait_for_level(nodes: Iterable[Node], level: int = NEWEST_LEVEL) -> None:
    """A new cluster may be ready before it has its final level."""
    for node in nodes:
        wait_until(lambda at=node: levels_on(at) == {level},
                   f"level {level} in all groups of node {node.id}")
