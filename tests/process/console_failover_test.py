"""A group's page while its leader or a follower fails."""

import signal
import time
import unittest

from browser import Browser
from cluster import KV, TAKES_NO_SHARE, Cluster, Node
from console_case import NO_REPLICA_REPORTS, PHONE, WIDE, ConsoleCase, label
from levels import wait_for_level
from waiting import wait_until

ELECTION_TIMEOUT_MS = 1000
# By node: its state, and whether it can be made the leader.
LEADS = [label("leader"), ""]
FOLLOWS = [label("member.following"), label("transfer")]
IS_DOWN = [label("member.unresponsive"), ""]
BOTTOM_OF = """
const table = document.querySelector(`table[aria-label="${arguments[0]}"]`);
return table.getBoundingClientRect().bottom + scrollY;
"""
COUNT_LOADS = """
const fetchFromNode = window.fetch;
window.loads = 0;
window.fetch = (target, ...more) => fetchFromNode(target, ...more).finally(() => {
  if (/admin.v1.activity/.test(target)) window.loads++;
});
"""


def replicas(node: Node) -> dict[int, dict]:
    nodes = node.get_json(f"/admin/v1/activity?group={KV}")["nodes"]
    return {each["id"]: each["replica"] for each in nodes}


class ConsoleFailoverTest(ConsoleCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.browser = cls.enterClassContext(Browser())

    def setUp(self) -> None:
        self.browser.resize(*WIDE)

    def begin(self, *flags: str) -> tuple[Node, Node, Node]:
        """Opens the page on a follower. Returns the leader, that follower and the other one."""
        self.cluster = self.enterContext(Cluster(
            3, [*TAKES_NO_SHARE, "--election-timeout-ms", str(ELECTION_TIMEOUT_MS), *flags]))
        self.addCleanup(self.browser.open, "about:blank")
        self.cluster.start()
        wait_for_level(self.cluster.nodes)  # the entry that raises the level wakes a group
        leader = self.cluster.leader_of(KV)
        self.node, other = (node for node in self.cluster.nodes if node is not leader)
        self.go(f"group/{KV}")
        self.wait_members({leader: LEADS, self.node: FOLLOWS, other: FOLLOWS})
        return leader, self.node, other

    def wait_members(self, states: dict[Node, list[str]]) -> None:
        wanted = {label("node", id=node.id): state for node, state in states.items()}
        wait_until(lambda: {row[1]: [row[0], row[-1]] for row in self.rows("members")} == wanted,
                   f"the members {wanted}")

    def wait_changes(self, *changes: tuple[Node, Node]) -> None:
        wanted = [[label("node", id=node.id) for node in change] for change in changes]
        wait_until(lambda: [row[2:4] for row in self.rows("leaderChanges")][:len(wanted)] == wanted,
                   f"the changes {wanted}")

    def successor_among(self, *nodes: Node) -> tuple[Node, Node]:
        """The new leader, and its follower."""
        leader = wait_until(lambda: next((n for n in nodes if n.group(KV)["role"] == "leader"),
                                         None), "a new leader")
        return leader, next(node for node in nodes if node is not leader)

    def is_quiesced(self) -> bool:
        return [replica["quiesced"] for replica in replicas(self.node).values()] == [True] * 3

    def test_a_follower_shows_the_leaders_view_and_the_changes_of_leader(self) -> None:
        browser = self.browser
        old, *others = self.begin()
        wait_until(self.is_quiesced, "an idle group")
        browser.run(COUNT_LOADS)
        wait_until(lambda: self.assertTrue(self.is_quiesced()) or browser.run("return loads") >= 2,
                   "two refreshes that wake no replica", poll_s=0.1)

        killed_at = time.monotonic()
        old.kill()
        new, follower = self.successor_among(*others)
        elapsed_ms = (time.monotonic() - killed_at) * 1000
        # The time for which the group was idle is no part of the pause.
        pause_ms = replicas(new)[new.id]["leader_changes"][0]["pause_ms"]
        self.assertLessEqual(pause_ms, elapsed_ms + 1)
        self.go(f"group/{KV}", follower)
        self.wait_members({old: IS_DOWN, new: LEADS, follower: FOLLOWS})
        self.wait_changes((old, new))
        self.assertIn([label("node", id=old.id), label("voter"), "–", "–"],
                      [[row[1], *row[3:6]] for row in self.rows("members")])
        browser.wait_text(".findings", "node_down")
        self.assertLess(browser.run(BOTTOM_OF, label("leaderChanges")), WIDE[1])
        self.assertEqual(self.rows("leaderChanges")[0][-1], browser.run(
            "return import('./page.js').then(page => page.duration(arguments[0]))", pause_ms))

        self.click_in_page("main button", label("transfer"))
        browser.click("dialog button[type=submit]")
        self.wait_members({old: IS_DOWN, new: FOLLOWS, follower: LEADS})
        self.wait_changes((new, follower), (old, new))
        self.go(f"group/{KV}", new)
        self.wait_changes((new, follower), (old, new))
        self.screenshot("group-failover")
        browser.resize(*PHONE)
        self.screenshot("group-failover-phone")
        self.assertLessEqual(self.overflow_px(), 0)
        browser.resize(*WIDE)

        follower.kill()
        browser.wait_text("main .notice", label("group.viewNoLeader", source=new.id))
        browser.wait_text("main", label("member.candidate"))
        self.wait_members({old: IS_DOWN, follower: IS_DOWN, new: [label("member.candidate"), ""]})
        self.wait_changes((new, follower), (old, new))
        self.screenshot("group-no-quorum")
        browser.click("header button", "中文")
        browser.wait_text("main", label("group.viewNoLeader", "chinese", source=new.id))
        self.screenshot("group-no-quorum-chinese")

    def test_a_page_whose_node_is_killed_says_so_and_links_to_the_others(self) -> None:
        leader, own, other = self.begin()
        own.kill()
        self.browser.wait_text(".lost-node", label("live.others"))
        self.screenshot("lost-node")
        self.assertNotIn(label("node", id=own.id), self.browser.text(".lost-node"))
        self.browser.click(".lost-node a", label("node", id=other.id))
        self.wait_members({leader: LEADS, own: IS_DOWN, other: FOLLOWS})
        self.assertEqual(self.browser.text(".lost-node"), "")

    def test_the_pause_after_a_leader_hangs_includes_the_election_timeout(self) -> None:
        old, *others = self.begin("--quiesce-after-ms", "0")
        old.pause()
        new, follower = self.successor_among(*others)
        self.wait_members({old: IS_DOWN, new: LEADS, follower: FOLLOWS})
        self.wait_changes((old, new))
        self.screenshot("group-hung-leader")
        pause_ms = replicas(new)[new.id]["leader_changes"][0]["pause_ms"]
        self.assertGreater(pause_ms, 0.9 * ELECTION_TIMEOUT_MS)  # it is counted in ticks

        # The former leader has measured something else.
        shown = self.rows("leaderChanges")[0]
        old.process.send_signal(signal.SIGCONT)
        self.go(f"group/{KV}", old)
        self.wait_members({old: FOLLOWS, new: LEADS, follower: FOLLOWS})
        self.assertIn(shown, self.rows("leaderChanges"))

    def test_a_failed_follower_is_shown_in_an_idle_group_and_without_a_report(self) -> None:
        leader, follower, other = self.begin()
        wait_until(self.is_quiesced, "an idle group")
        other.pause()
        self.wait_members({leader: LEADS, follower: FOLLOWS, other: IS_DOWN})

        self.browser.run(NO_REPLICA_REPORTS, [leader.id])
        self.browser.wait_text("main",
                               label("group.viewNoReport", source=follower.id, id=leader.id))
        self.wait_members({leader: LEADS, other: IS_DOWN,
                           follower: [label("member.follower"), label("transfer")]})

    def test_a_replica_is_reported_only_on_request(self) -> None:
        with Cluster(1) as cluster:
            cluster.start()
            [node] = cluster.nodes
            self.assertNotIn("replica", node.get_json("/admin/v1/activity")["nodes"][0])
            self.assertIsNone(node.get_json("/admin/v1/activity?group=%FF")["nodes"][0]["replica"])
            self.assertEqual(replicas(node)[node.id]["leader_changes"], [])


if __name__ == "__main__":
    unittest.main()
