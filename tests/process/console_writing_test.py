"""Editing in the console loses no input and changes nothing that the user did not edit."""

import json

from console_case import CONFIGS, ConsoleCase, label


class ConsoleWritingTest(ConsoleCase):
    def edit(self, data_id, text):
        self.go(f"config/public/DEFAULT_GROUP/{data_id}")
        self.browser.click("main button", "Edit")
        self.browser.type("dialog textarea", text)

    def compare(self):
        self.browser.click("dialog button[type=submit]", "Compare")

    def publish_it(self):
        self.browser.click("dialog button[type=submit]", "Publish")
        self.wait_closed()

    def typed(self):
        return self.browser.run("return document.querySelector('dialog textarea').value")

    def test_an_edit_keeps_the_line_endings_of_the_other_lines(self):
        self.publish("windows", "a=1\r\nb=2\r\nc=3")
        self.edit("windows", "a=1\nb=9\nc=3\nd=4\n")
        self.compare()
        self.browser.wait_text(".diff .added", "b=9")
        self.assertNotIn("a=1", self.browser.text(".diff .removed"))
        self.publish_it()
        self.assertEqual(self.published("windows"), "a=1\r\nb=9\r\nc=3\r\nd=4\r\n")

    def test_a_byte_order_mark_and_a_missing_final_newline_are_kept(self):
        self.publish("marked", "\ufeffa=1\nb=2")
        self.edit("marked", "a=1\nb=3")
        self.compare()
        self.browser.wait_text(".diff .added", "b=3")
        self.publish_it()
        self.assertEqual(self.published("marked"), "\ufeffa=1\nb=3")

    def test_changed_white_space_is_shown(self):
        self.publish("blanks", "a:\n  b: 1\nc: 2\n")
        self.edit("blanks", "a:\n\u00a0 b: 1\nc: 2 \n")
        self.compare()
        self.browser.wait_text(".diff .added", "b: 1")
        marks = self.browser.run(
            "return [...document.querySelectorAll('.diff .added [data-marks]')]"
            ".map(e => e.dataset.marks)")
        self.assertEqual(marks, ["U+00A0", "·", "·", "·", "·"])

    def test_a_draft_survives_escape_cancel_and_reload(self):
        browser = self.browser
        self.publish("left", "a: 1")
        self.edit("left", "a: mine")
        browser.press("escape")
        self.wait_closed()
        browser.click("main button", label("draft.goOn"))
        self.assertEqual(self.typed(), "a: mine")
        browser.type("dialog textarea", "a: still mine")
        browser.reload()
        browser.wait_text("main", label("draft.there"))
        browser.click("main button", label("draft.goOn"))
        self.assertEqual(self.typed(), "a: still mine")
        self.compare()
        browser.wait_text(".diff .added", "a: still mine")
        browser.press("escape")  # returns to the editor
        browser.wait_text("dialog h2", "Edit left")
        self.assertEqual(self.typed(), "a: still mine")
        browser.click("dialog button", "Later")
        self.wait_closed()
        self.assertEqual(self.published("left"), "a: 1")
        browser.click("main button", label("draft.drop"))
        browser.click("dialog button[type=submit]", label("draft.drop"))
        browser.wait_no_text("main", label("draft.there"))

    def test_the_draft_of_a_new_configuration_is_restored(self):
        browser = self.browser
        self.go("configs")
        browser.click("main button", "New configuration")
        browser.type("dialog input[name=dataId]", "fresh.yaml")
        browser.type("dialog textarea", "a: 1")
        browser.press("escape")
        self.wait_closed()
        browser.click("main button", "New configuration")
        self.assertEqual(self.typed(), "a: 1")
        self.publish_it()
        browser.wait_text("h1", "fresh.yaml")
        self.assertEqual(self.published("fresh.yaml"), "a: 1")

    def test_a_conflicting_edit_shows_both_texts_and_can_be_continued(self):
        browser = self.browser
        self.publish("raced", "a: 1\nb: 1\n")
        self.edit("raced", "a: mine\nb: 1\n")
        self.publish("raced", "a: 1\nb: theirs\n")
        self.compare()
        browser.wait_text(".diff .added", "a: mine")
        browser.click("dialog button[type=submit]", "Publish")
        browser.wait_text("dialog .sides", "a: mine")
        self.assertIn("b: theirs", browser.text("dialog .sides"))
        self.screenshot("configuration-raced")
        self.assertEqual(self.published("raced"), "a: 1\nb: theirs\n")
        browser.click("dialog button[type=submit]", label("race.goOn"))
        browser.wait_text("dialog h2", "Edit raced")
        self.assertEqual(self.typed(), "a: mine\nb: 1\n")
        browser.type("dialog textarea", "a: mine\nb: theirs\n")
        self.compare()
        browser.wait_text(".diff .added", "a: mine")
        self.publish_it()
        self.assertEqual(self.published("raced"), "a: mine\nb: theirs\n")

    def test_details_that_were_not_edited_are_kept(self):
        self.publish("detailed", "a: 1", desc="two\nlines", config_tags="b,a", encryptedDataKey="k")
        before = self.details("detailed")
        self.edit("detailed", "a: 2")
        self.compare()
        self.browser.wait_text(".diff .added", "a: 2")
        self.publish_it()
        self.assertEqual(self.details("detailed"), {**before, "content": "a: 2"})

    def details(self, data_id):
        shown = json.loads(self.ask("GET", f"{CONFIGS}?show=all&dataId={data_id}"
                                           "&group=DEFAULT_GROUP"))
        return {name: shown[name] for name in ("content", "type", "desc", "configTags",
                                               "encryptedDataKey")}

    def test_a_restored_version_has_its_type_description_and_tags(self):
        browser = self.browser
        self.publish("old", '{"a":1}', type="json", desc="of the shop", config_tags="shop,eu")
        before = self.details("old")
        self.publish("old", "a: 2", type="yaml")
        self.go("config/public/DEFAULT_GROUP/old")
        browser.wait_text("pre.content", "a: 2")
        browser.click("main table button", "Compare")
        browser.wait_text(".diff .removed", "a: 2")
        browser.click("dialog button[type=submit]", label("version.restore"))
        browser.wait_text("pre.content", '{"a":1}')
        self.assertEqual(self.details("old"), before)

        self.ask("DELETE", f"{CONFIGS}?dataId=old&group=DEFAULT_GROUP")
        browser.wait_text("main", label("config.none"))
        browser.click("main table button", "Compare")
        browser.click("dialog button[type=submit]", label("version.restore"))
        browser.wait_text("pre.content", '{"a":1}')
        self.assertEqual(self.details("old"), before)

    def test_a_value_keeps_its_line_endings_and_its_draft(self):
        browser = self.browser
        self.ask("PUT", "/kv/v1/a%2F%E9%94%AE", "x=1\r\ny=2".encode())
        self.ask("PUT", "/kv/v1/bytes", b"\xff\x00")
        self.go("keys")
        browser.wait_text("main table", "a/键")
        browser.wait_text("main table", label("key.binary"))
        browser.click("main table button", "Edit")
        browser.type("dialog textarea", "x=1\ny=3")
        browser.press("escape")
        self.wait_closed()
        browser.click("main table button", "Edit")
        self.assertEqual(self.typed(), "x=1\ny=3")
        browser.click("dialog button[type=submit]", "Save")
        self.wait_closed()
        self.assertEqual(self.ask("GET", "/kv/v1/a%2F%E9%94%AE"), "x=1\r\ny=3")

    def test_the_draft_of_a_value_survives_a_reload_and_a_conflict(self):
        browser = self.browser
        self.ask("PUT", "/kv/v1/raced%2F%E9%94%AE%20+", b"first")
        self.go("keys?prefix=raced")
        browser.wait_text("main table", "first")
        browser.click("main table button", "Edit")
        browser.type("dialog textarea", "mine")
        browser.reload()
        browser.click("main table button", "Edit")
        self.assertEqual(self.typed(), "mine")
        self.ask("PUT", "/kv/v1/raced%2F%E9%94%AE%20+", b"theirs")
        browser.click("dialog button[type=submit]", "Save")
        browser.wait_text("dialog pre", "theirs")
        self.assertEqual(self.typed(), "mine")
        browser.click("dialog button[type=submit]", "Save")
        self.wait_closed()
        self.assertEqual(self.ask("GET", "/kv/v1/raced%2F%E9%94%AE%20+"), "mine")

    def test_restoring_a_deleted_configuration_does_not_overwrite_a_newer_one(self):
        browser = self.browser
        self.publish("back", "a: old")
        self.ask("DELETE", f"{CONFIGS}?dataId=back&group=DEFAULT_GROUP")
        self.go("config/public/DEFAULT_GROUP/back")
        browser.wait_text("main", label("config.none"))
        browser.click("main table button", "Compare")
        browser.wait_text("dialog", "a: old")
        self.publish("back", "a: theirs")
        browser.click("dialog button[type=submit]", label("version.restore"))
        browser.wait_text("dialog [role=alert]", label("error.raced"))
        self.assertEqual(self.published("back"), "a: theirs")
        browser.press("escape")
        self.wait_closed()
