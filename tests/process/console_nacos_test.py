"""The Nacos pages show what clients get, and publish the version that the user chose."""

import json
import pathlib
import tempfile
import urllib.parse
import zipfile

from console_case import CONFIGS, FORM, ConsoleCase, label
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

    def test_a_beta_release_is_shown_while_it_lasts(self) -> None:
        self.publish("tried", "a: all")
        self.open("tried", "a: all")
        form = {"dataId": "tried", "group": "DEFAULT_GROUP", "content": "a: beta"}
        client = self.node.client()
        self.addCleanup(client.close)
        reply = client.request("POST", CONFIGS, urllib.parse.urlencode(form),
                               {**FORM, "betaIps": "127.0.0.8,127.0.0.9"})
        self.assertEqual(reply.status, 200)
        self.browser.wait_text("main", "a: beta")
        self.assertIn("127.0.0.8, 127.0.0.9", self.browser.text("main .notice"))
        self.screenshot("configuration-beta")
        self.ask("DELETE", f"{CONFIGS}?beta=true&dataId=tried&group=DEFAULT_GROUP")
        self.browser.wait_no_text("main", "127.0.0.8")

    def test_an_import_goes_on_and_names_each_file_that_it_left_out(self) -> None:
        self.publish("c.yaml", "c: kept")
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "some.zip")
        with zipfile.ZipFile(file, "w") as archive:
            for name, content in ("a", "a: 1"), ("b", " "), ("c", "c: 1"), ("d", "d: 1"):
                archive.writestr(f"DEFAULT_GROUP/{name}.yaml", content)
            archive.writestr("stray.yaml", "s: 1")
        self.go("configs")
        self.browser.click("main button", "Import")
        self.browser.choose_file("dialog input[name=file]", file)
        self.browser.click("dialog button[type=submit]", "Import")
        self.browser.wait_text("main [role=status]", "published")
        report = self.browser.text("main [role=status]")
        self.screenshot("configurations-imported")
        for part in ("2 published, 1 skipped", "stray.yaml", "DEFAULT_GROUP/c.yaml",
                     f"DEFAULT_GROUP/b.yaml: {label('config.blank')}"):
            self.assertIn(part, report)
        self.assertNotIn("undefined", report)
        self.assertEqual([self.published("c.yaml"), self.published("d.yaml")], ["c: kept", "d: 1"])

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
