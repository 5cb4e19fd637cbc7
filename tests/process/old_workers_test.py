"""Workers that are too old for an app with workflows get one error, and change nothing."""

import json
import unittest
from typing import Any

from cluster import Cluster
from run_requests_test import APP
from waiting import wait_until

WITHOUT_LIVE_RUNS = {name: value for name, value in APP.items() if name != "live_runs"}


class OldWorkersTest(unittest.TestCase):
    cluster: Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(1))
        cls.cluster.start()

    def send(self, method: str, target: str, body: object) -> dict[str, Any]:
        """Repeats the request until its result is final, as a worker does."""
        def attempt() -> list[dict[str, Any]]:
            client = self.cluster.nodes[0].client()
            try:
                response = client.request(method, "/workers/v1/" + target, json.dumps(body)).json()
            finally:
                client.close()
            return [] if response.get("retriable") else [response]

        return wait_until(attempt, f"a final response to {method} {target}")[0]

    def versions(self, app: str) -> list[int]:
        described = self.cluster.nodes[0].get_json(f"/admin/v1/apps/{app}/versions")
        return list(described["stored_versions"])

    def assert_error(self, response: dict[str, Any], code: str, member: str) -> None:
        self.assertEqual(response.get("code"), code, response)
        self.assertTrue(response["message"].startswith(member + ": "), response)

    def test_a_new_app_without_live_runs_is_not_created(self) -> None:
        self.assert_error(self.send("PUT", "new", WITHOUT_LIVE_RUNS), "invalid_argument",
                          "live_runs")
        self.assertNotIn("new", self.cluster.nodes[0].get_json("/actors/v1")["apps"])

    def test_a_new_version_cannot_add_a_workflow_without_live_runs(self) -> None:
        plain = {"shards": 2, "actors": {"Other": {}}}
        self.assertIn("registration", self.send("PUT", "grows", plain))
        second = {"version": 2, "actors": APP["actors"] | plain["actors"]}
        self.assert_error(self.send("PUT", "grows", WITHOUT_LIVE_RUNS | second),
                          "invalid_argument", "live_runs")
        self.assertIs(self.send("PUT", "grows", APP | second).get("live_runs"), True)

    def test_a_worker_with_an_old_sdk_activates_no_version(self) -> None:
        self.send("PUT", "flows", APP)
        second = self.send("PUT", "flows", APP | {"version": 2})["registration"]
        exchange = {"worker": "w", "registration": second, "capacity": 1, "wait_ms": 200}
        for query in ("", "?sdk_level=6"):
            self.assert_error(self.send("POST", "flows/turns" + query, exchange), "refused",
                              "sdk_level")
        self.assertEqual(self.versions("flows"), [1])
        wait_until(lambda: "turns" in self.send("POST", "flows/turns?sdk_level=7", exchange)
                   and 2 in self.versions("flows"), "version 2")

    def test_a_worker_without_workflows_needs_no_sdk_level(self) -> None:
        """The Python SDK of 0.6.0 sends none."""
        registration = self.send("PUT", "plain", {"actors": {"Other": {}}})["registration"]
        exchange = {"worker": "w", "registration": registration}
        self.assertEqual(self.send("POST", "plain/turns", exchange).get("turns"), [])
