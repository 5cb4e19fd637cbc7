"""Compares the replicas of all groups of a cluster."""

from cluster import Node
from waiting import wait_until

# A request for a hash reads the group's whole state.
POLL_S = 0.1


def _members(nodes: list[Node]) -> dict[str, set[int]]:
    """Of each group, according to its leader. Empty until all groups have one."""
    replicas = [group for node in nodes for group in node.get_json("/admin/v1/groups")["groups"]]
    led = {group["name"]: {member["id"] for member in group["members"]}
           for group in replicas if group["role"] == "leader"}
    return led if all(group["name"] in led for group in replicas) else {}


def _are_equal(group: str, holders: list[Node]) -> bool:
    shown = [node.get_json(f"/admin/v1/groups/{group}/content") for node in holders]
    return all(shown) and len({(each["index"], each["hash"]) for each in shown}) == 1


def wait_for_equal_replicas(nodes: list[Node]) -> set[str]:
    """Waits until the members of each group have the same hash at the same index. Returns the
    groups' names."""
    members = wait_until(lambda: _members(nodes), "a leader of every group", poll_s=POLL_S)
    current = dict(members)

    def is_settled(name: str) -> bool:
        if _are_equal(name, [node for node in nodes if node.id in current[name]]):
            return True
        current.update(_members(nodes))  # placement may have moved the group since
        return False

    for name in members:
        wait_until(lambda: is_settled(name), f"equal replicas of {name}", poll_s=POLL_S)
    for node in nodes:
        # A replica that differs is rebuilt from the others, which also makes the hashes equal.
        assert "hold different data" not in node.log.read_text(), node.log_tail()
    return set(members)
