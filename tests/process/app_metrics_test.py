"""The metrics and status of an app stay true while leaders change, shards move and nodes fail."""

import re
import unittest

import bank
from metrics_test import scraped
from sharded_cluster import ShardedCluster
from waiting import wait_until

SERIES = re.compile(r"^troupe_app_(\S+) (\S+)$", re.M)
DEPOSITS = 'handler_runs_total{app="bank",type="account",handler="deposit",outcome="returned"}'
RUNNING = 'running{app="bank"}'
ACTORS = 'actors{app="bank"}'


def app_series(node):
    return {name: float(value) for name, value in SERIES.findall(scraped(node))}


class AppMetricsTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(ShardedCluster(3, shards=2))
        self.cluster.start()
        self.counters = {}

    def total(self, series):
        """The sum over all nodes. Fails if any counter has decreased."""
        for node in self.cluster.running():
            now = app_series(node)
            for name, before in self.counters.get(node.id, {}).items():
                if "_total{" in name:
                    self.assertGreaterEqual(now[name], before, (node.id, name))
            self.counters[node.id] = now
        return sum(each[series] for each in self.counters.values())

    def assert_deposits_count_once(self):
        asked = self.cluster.nodes[1]
        wait_until(lambda: not bank.status(asked)["problem"], "leaders")
        before = self.total(DEPOSITS)
        bank.open_accounts(asked)
        self.assertEqual(self.total(DEPOSITS) - before, len(bank.ACCOUNTS))
        self.assertEqual(bank.status(asked)["actors"], len(bank.ACCOUNTS))

    def test_a_command_counts_once_across_a_leader_change_a_move_and_a_restart(self):
        cluster = self.cluster
        old = cluster.nodes[0]
        cluster.enable_placement()
        cluster.ctl("placement", "pause")
        self.assert_deposits_count_once()
        for shard in cluster.shard_groups():
            cluster.transfer(shard, old)
        self.assert_deposits_count_once()

        new = cluster.join()
        self.assertNotIn(RUNNING, app_series(new))
        for shard in cluster.shard_groups():
            cluster.wait_converged()
            cluster.ctl("group", "move", shard, "--from", old.id, "--to", new.id)
        cluster.wait_converged()
        wait_until(lambda: self.total(ACTORS) == 3 * len(bank.ACCOUNTS)
                   and self.counters[old.id][ACTORS] == 0, "gauges that follow the replicas")
        self.assertEqual(self.total(DEPOSITS), 2 * len(bank.ACCOUNTS))
        self.assertNotIn(RUNNING, app_series(old))
        self.assert_deposits_count_once()

        new.kill()
        new.start()
        cluster.wait_ready([new])
        del self.counters[new.id]
        wait_until(lambda: app_series(new)[ACTORS] == len(bank.ACCOUNTS), "the replay")
        self.assertEqual(app_series(new)[DEPOSITS], 0)

    def test_an_app_without_a_quorum_is_not_running(self):
        left, *lost = self.cluster.nodes
        wait_until(lambda: app_series(left)[RUNNING] == 1, "a running app")
        for node in lost:
            node.kill()
        wait_until(lambda: app_series(left)[RUNNING] == 0, "the metric")
        wait_until(lambda: all("unknown" in (shard["problem"] or "")
                               for shard in bank.status(left)["shards"]), "unknown shards")
        self.assertRegex(self.cluster.ctl("app", "list"), r"bank .* unknown: no leader of bank:0")


if __name__ == "__main__":
    unittest.main()
