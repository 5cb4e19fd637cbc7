"""Servers built against the installed package. TROUPED names the program for the chosen class."""

import contextlib
import json
import runpy
import threading
import unittest

from cluster import Cluster
from ctl import ctl
from programs import ROOT
from waiting import wait_until


class ServerCase(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1))
        self.cluster.start()

    def group(self, *arguments):
        done = ctl(self.cluster.endpoints(), "group", *arguments)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.decode().split()


class TagsTest(ServerCase):
    def test_the_reference_example_scans_and_erases_stored_keys(self):
        for command in ("+red", "+rose", "+blue", "+green", "-r"):
            self.group("call", "tags", "--", command)
        self.assertEqual(self.group("query", "tags"), ["blue", "green"])


class LobbyTest(ServerCase):
    def call(self, path, **fields):
        with contextlib.closing(self.cluster.nodes[0].client()) as client:
            response = client.request("POST", "/actors/v1/lobby/" + path, json.dumps(fields))
        self.assertEqual(response.status, 200, response.body)
        return response.json()

    def test_rooms_are_found_by_phase_and_history_and_ranking_are_in_order(self):
        node = self.cluster.nodes[0]
        for player, room in (("ann", "red"), ("bo", "red"), ("cy", "blue")):
            self.call(f"player/{player}/join", room=room)
            wait_until(lambda: self.call(f"player/{player}/where") == room, "a seat")
        for phase, rooms in (("open", ["blue"]), ("full", ["red"]), ("empty", [])):
            self.assertEqual(node.get_json("/actors/v1/lobby/room?phase=" + phase)["keys"], rooms)

        for text in "abc":
            self.call("room/red/say", player="ann", text=text)
        newer = self.call("room/red/history", limit=2)
        self.assertEqual([line["text"] for line in newer["lines"]], ["c", "b"])
        self.assertEqual(self.call("room/red/history", before=newer["next"]),
                         {"lines": [{"player": "ann", "text": "a"}], "next": ""})

        for player in ("bo", "ann", "ann"):
            self.call("room/red/win", player=player)
        ranking = [{"player": "ann", "wins": 2}, {"player": "bo", "wins": 1}]
        wait_until(lambda: self.call("leaderboard/daily/top") == ranking
                   or self.call("leaderboard/daily/champion"), "the ranking, or midnight")
        wait_until(lambda: "bo wins" in node.log.read_text(), "the log line")


class TripsTest(unittest.TestCase):
    def test_a_trip_is_booked_at_the_agency_that_the_environment_names(self):
        mock = runpy.run_path(str(ROOT / "examples/trips/agency.py"))
        agency = self.enterContext(mock["Agency"](("127.0.0.1", 0)))
        threading.Thread(target=agency.serve_forever).start()
        self.addCleanup(agency.shutdown)
        cluster = self.enterContext(Cluster(1))
        cluster.nodes[0].prefix = ["env", "no_proxy=*",
                                   f"AGENCY_URL=http://127.0.0.1:{agency.server_port}"]
        cluster.start()
        trip = "a&what=b+ü"
        done = ctl(cluster.endpoints(), "actor", "call", "trips", "booking", trip, "start",
                   '{"guest":"Ann","cents":500}')
        self.assertEqual(done.returncode, 0, done.stderr)
        wait_until(lambda: agency.records() == {trip: ["flight", "hotel", "500 cents"]}, "a trip")


if __name__ == "__main__":
    unittest.main()
