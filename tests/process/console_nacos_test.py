"""The Nacos pages show what clients get, and publish the version that the user chose."""

import json

from console_case import CONFIGS, ConsoleCase, label
from waiting import wait_until

HISTORY = "/nacos/v1/cs/history"


class ConsoleNacosTest(ConsoleCase):
    def open(self, data_id: str, content: str, query: str = "") -> None:
        self.go(f"config/public/DEFAULT_GROUP/{data_id}{query}")
        self.browser.wait_text("h1", data_id)
        self.browser.wait_text("pre.content", content)

    def versions(self, data_id: str) -> list[str]:
        """Their numbers, oldest first."""
        page = self.ask("GET", f"{HISTORY}?search=accurate&dataId={data_id}&group=DEFAULT_GROUP")
        return [row["id"] for row in reversed(json.loads(page)["pageItems"])]

    def stored(self, data_id: str) -> dict[str, str | None]:
        found = json.loads(self.ask("GET", f"{CONFIGS}?show=all&dataId={data_id}"
                                           "&group=DEFAULT_GROUP"))
        return {name: found[name] for name in ("content", "type", "desc", "configTags", "appName",
                                               "use", "effect", "schema", "encryptedDataKey")}

    def compare(self, version: str) -> None:
        self.click_in_page(f"main button[data-focus='version {version}']", "Compare")
        self.browser.wait_text("dialog h2", f"Version {version}")

    def publish_again(self) -> None:
        self.browser.click("dialog button[type=submit]", "Publish this version again")
        self.wait_closed()

    def test_the_chosen_version_is_published_again(self) -> None:
        for workers in (1, 2, 3):
            self.publish("pool", f"workers: {workers}")
        self.open("pool", "workers: 3")
        self.compare(self.versions("pool")[1])
        added, removed = self.browser.text(".diff .added"), self.browser.text(".diff .removed")
        self.publish_again()
        self.assertEqual(self.published("pool"), "workers: 2")
        self.assertEqual((added, removed), ("+ workers: 2", "- workers: 3"))
        wait_until(lambda: len(self.rows("history")) == 4, "the new version")
        self.assertEqual([row[-1] for row in self.rows("history")],
                         [label("history.current"), "Compare", "Compare", "Compare"])

    def test_the_first_version_of_a_later_page_is_published_again(self) -> None:
        for workers in range(1, 24):
            self.publish("paged", f"workers: {workers}")
        self.open("paged", "workers: 23", "?page=2")
        self.compare(self.versions("paged")[2])
        self.publish_again()
        self.assertEqual(self.published("paged"), "workers: 3")

    def test_a_changed_version_is_published_again_after_a_removal(self) -> None:
        self.publish("gone", "a: 1", appName="first")
        self.publish("gone", "a: 2", appName="second", desc="wanted")
        wanted = self.stored("gone")
        self.ask("DELETE", f"{CONFIGS}?dataId=gone&group=DEFAULT_GROUP")
        self.go("config/public/DEFAULT_GROUP/gone")
        self.compare(self.versions("gone")[1])
        self.publish_again()
        self.assertEqual(self.stored("gone"), wanted)

    def test_a_rollback_clears_the_details_that_its_version_did_not_have(self) -> None:
        self.publish("bare", "a: good")
        good = self.stored("bare")
        self.publish("bare", "a: bad", desc="bad", config_tags="bad,worse", appName="bad",
                     use="bad", effect="bad", schema="bad", encryptedDataKey="bad")
        self.open("bare", "a: bad")
        self.compare(self.versions("bare")[0])
        self.publish_again()
        self.assertEqual(self.stored("bare"), good)

    def test_a_rollback_shows_that_it_changes_the_type(self) -> None:
        self.publish("typed", "{}", type="json")
        self.publish("typed", "{}", type="yaml")
        self.open("typed", "{}")
        self.compare(self.versions("typed")[0])
        self.assertNotIn("No differences", self.browser.text("dialog"))
        self.assertIn("yaml → json", self.browser.text("dialog"))
        self.publish_again()
        self.assertEqual(self.stored("typed")["type"], "json")

    def test_a_service_whose_only_instance_is_disabled_is_not_healthy(self) -> None:
        self.register("Resting", self.node.http_port, enabled="false")
        self.go("services")
        self.browser.wait_text("main table", "Resting")
        self.assertEqual(self.rows("services")[0][0].strip(), "all disabled")
        self.go("service/public/DEFAULT_GROUP/Resting")
        self.browser.wait_text("main table", f"127.0.0.1:{self.node.http_port}")
        self.assertEqual(self.rows("instances")[0][0].strip(), "disabled")
        self.go("services?unhealthy=true&name=resting")
        self.browser.wait_text("main table", "Resting")
