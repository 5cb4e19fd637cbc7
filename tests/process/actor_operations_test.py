"""An operator unblocks the actors of unruly_app.cpp, on three nodes and four shards."""

import json
import unittest

from levels import wait_for_level
from metrics_test import metric
from sharded_cluster import ShardedCluster
from waiting import wait_until

APP = "unruly"


class ActorOperationsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(ShardedCluster(3, server="unruly_app"))
        cls.cluster.start()
        wait_for_level(cls.cluster.nodes)

    def actor(self, command, key, *more):
        return self.cluster.ctl("actor", command, APP, "worker", key, *more)

    def app(self, command, *more):
        return self.cluster.ctl_json("app", command, APP, *more)

    def call(self, key, message, **fields):
        self.actor("call", key, message, json.dumps(fields))

    def shown(self, key):
        """None if nothing is stored for the actor."""
        return self.cluster.nodes[1].get_json(f"/actors/v1/{APP}/worker/{key}")

    def responses(self, key):
        return (self.shown(key)["state"] or {}).get("responses", [])

    def wait_listed(self, text):
        wait_until(lambda: text in self.cluster.ctl("app", "list"), text)

    def doctor(self):
        return self.cluster.try_ctl("doctor").stdout.decode()

    def test_a_message_loop_is_reported_and_stopped(self):
        self.call("loop", "flood", load="x" * 100_000)
        (paused,) = wait_until(lambda: self.app("paused")["items"], "the pause")
        self.assertEqual((paused["actor"]["key"], paused["pause"]["reason"]), ("loop", "own_sends"))
        self.wait_listed("paused actors: 1")
        series = f'troupe_app_paused_actors{{app="{APP}",reason="own_sends"}}'
        wait_until(lambda: metric(self.cluster.nodes[2], series) == 1, "the metric")
        for number in range(8):
            self.call(f"neighbour{number}", "ping")

        self.app("resume")
        wait_until(lambda: [item for item in self.app("paused")["items"]
                            if item["pause"]["since_ms"] > paused["pause"]["since_ms"]],
                   "another pause, because nothing was fixed")
        for command in ("pause", "purge", "resume"):
            self.actor(command, "loop")
        wait_until(lambda: self.cluster.ctl_json("app", "list")["apps"][0]["messages"] == 0,
                   "the end of the loop")
        self.assertEqual(self.app("paused")["items"], [])

    def test_a_paused_type_or_app_is_reported_and_continues_when_it_is_resumed(self):
        self.assertNotEqual(self.cluster.try_ctl("app", "pause", APP, "wroker").returncode, 0)
        for chosen, listed in ((["worker"], "worker"), ([], "all types")):
            self.addCleanup(self.app, "resume", *chosen)
            self.app("pause", *chosen)
            self.wait_listed(f"paused: {listed}")
            self.assertIn(" ".join(["troupectl app resume", APP, *chosen]), self.doctor())
            for words in ["paused", APP], ["resume", APP, *([] if chosen else ["worker"])]:
                self.assertIn(" ".join(["paused until: troupectl app resume", APP, *chosen]),
                              self.cluster.try_ctl("app", *words).stderr.decode())
            self.app("resume", *chosen)
            self.call("resumed", "ping")
            self.assertEqual(self.cluster.ctl_json("app", "list")["apps"][0]["paused_types"], [])

    def test_each_requester_gets_one_error_after_a_purge(self):
        askers = [f"asker{number}" for number in range(6)]
        self.actor("pause", "silent")
        self.assertIn("null\npaused: operator, since ", self.actor("show", "silent"))
        for key in askers:
            self.call(key, "ask", whom="silent")
        wait_until(lambda: self.shown("silent").get("inbox_items") == len(askers), "requests")
        self.assertIn("inbox: 6 items", self.actor("show", "silent"))
        self.assertRegex(self.doctor(), "an operator has paused actors .*worker/silent")

        self.assertEqual(self.actor("purge", "silent"),
                         "purged worker/silent; items removed from its inbox: 6\n")
        self.actor("purge", "silent")
        self.actor("resume", "silent")
        # Responses keep their order, so a second error would come before this one.
        for key in askers:
            self.call(key, "ask", whom="silent")
            wait_until(lambda key=key: "ok" in self.responses(key), "the second response")
            self.assertEqual(self.responses(key), ["an operator purged the request", "ok"])
        self.assertNotIn("paused", self.doctor())

    def test_a_timer_is_cancelled_and_an_actor_is_deleted(self):
        for name in ("a&b", "other"):
            self.call("timed", "remind", name=name)
        self.actor("cancel-timer", "timed", "a&b")
        self.assertEqual([item["timer"] for item in self.shown("timed")["pending"]], ["other"])
        again = self.cluster.try_ctl("actor", "cancel-timer", APP, "worker", "timed", "a&b")
        self.assertEqual(again.returncode, 1)
        self.actor("delete", "timed")
        gone = self.cluster.try_ctl("actor", "show", APP, "worker", "timed")
        self.assertIn(b"does not exist", gone.stderr)

    def test_an_effect_is_cancelled(self):
        self.call("buyer", "order")
        (effect,) = wait_until(
            lambda: [item for item in self.app("effects")["items"] if item["last_error"]],
            "an error")
        self.assertGreaterEqual(effect["attempts"], 1)
        self.assertIn("the <b>bank</b> is down", self.cluster.ctl("app", "effects", APP))
        self.app("cancel-effect", effect["id"])
        (response,) = wait_until(lambda: self.responses("buyer"), "the error")
        self.assertIn("cancelled", response)
        self.assertEqual(self.app("effects")["items"], [])

    def test_an_effect_is_shown_and_cancelled_after_a_change_of_the_shard_count(self):
        old = self.enterContext(ShardedCluster(1, server="unruly_app", env={"UNRULY_SHARDS": 1}))
        new = self.enterContext(ShardedCluster(1, server="unruly_app"))
        file = f"{old.directory}/backup"
        old.start()
        # One shard gets four consecutive IDs, of which three name another shard.
        for _ in range(4):
            old.ctl("actor", "call", APP, "worker", "buyer", "order", "{}")
        old.ctl("backup", file)
        new.start()
        new.ctl("restore", file)
        new.ctl("app", "start", APP)

        def effects():
            return new.ctl_json("app", "effects", APP)["items"]

        wait_until(lambda: sum(bool(item["last_error"]) for item in effects()) == 4, "four errors")
        for effect in effects():
            new.ctl("app", "cancel-effect", APP, effect["id"])
        self.assertEqual(effects(), [])
        self.assertIn(b"is not pending", new.try_ctl("app", "cancel-effect", APP, 999).stderr)

    def test_dead_letters_of_all_shards_are_retried_and_dropped_in_bulk(self):
        def wait_letters(count):
            wait_until(lambda: len(self.app("dead-letters")["items"]) == count, f"{count} letters")

        for number in range(12):
            self.call("sender", "post", to=f"door{number}")
        wait_letters(12)
        self.assertGreater(len({item["id"] % 4 for item in self.app("dead-letters")["items"]}), 1)
        for wrong in ((), ("--key", ""), ("--key=",), ("--all", "--key", "door1"), ("--all=false",),
                      ("7", "--all"), ("--kye", "door1")):
            self.assertEqual(self.cluster.try_ctl("app", "drop", APP, *wrong).returncode, 2, wrong)

        self.call("door0", "unlock")
        self.assertEqual(self.app("retry", "--all"), {"count": 12, "skipped": 0})
        wait_letters(11)
        wait_until(lambda: self.shown("door0")["state"]["parcels"] == 1, "the retried parcel")
        self.assertEqual(self.app("retry", "--key", "door0")["count"], 0)
        self.assertEqual(self.app("drop", "--type", "worker", "--key", "door1")["count"], 1)
        self.assertEqual(self.app("drop", "--reason", "door2 is")["count"], 1)
        self.assertEqual(self.app("drop", "--name", "ping")["count"], 0)
        self.assertEqual(self.cluster.ctl("app", "drop", APP, "--name", "parcel"),
                         "dead letters dropped: 9\n")


class OverdueEffectTest(unittest.TestCase):
    def test_an_attempt_that_hangs_is_reported_with_its_name(self):
        cluster = self.enterContext(ShardedCluster(3, server="unruly_app"))
        cluster.start()
        cluster.ctl("actor", "call", APP, "worker", "buyer", "order", '{"hangs": true}')
        overdue, *_ = wait_until(
            lambda: cluster.ctl_json("app", "list")["apps"][0]["overdue_effects"], "the report")
        self.assertIn("overdue attempts: ", cluster.ctl("app", "list"))
        self.assertIn(b"attempts of stall are overdue", cluster.try_ctl("doctor").stdout)
        series = f'troupe_app_overdue_attempts{{app="{APP}",effect="stall"}}'
        self.assertEqual(metric(cluster.node(overdue["node"]), series), 1)
        wait_until(lambda: "(overdue)" in cluster.ctl("app", "effects", APP), "the listing")
        for node in cluster.nodes:
            node.kill()


if __name__ == "__main__":
    unittest.main()
