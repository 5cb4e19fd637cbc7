"""Exporting and importing configurations in the console."""

import pathlib
import tempfile

from console_case import CONFIGS, ConsoleCase, label
from waiting import wait_until


class ConsoleTransferTest(ConsoleCase):
    def test_an_export_is_imported_unchanged(self):
        browser = self.browser
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        browser.save_files_to(folder)
        self.publish("app.yaml", "a: 1\r\n")
        self.publish("other", "b: 1")
        self.go("configs")
        browser.click("main button", "Export")
        browser.type("dialog input[name=dataId]", "app")
        browser.click("dialog button[type=submit]", "Export")
        self.wait_closed()
        file = wait_until(lambda: next(folder.glob("*.zip"), None), "a zip file")
        for data_id in ("app.yaml", "other"):
            self.ask("DELETE", f"{CONFIGS}?dataId={data_id}&group=DEFAULT_GROUP")
        browser.wait_no_text("main table", "app.yaml")

        for skipped in (0, 1):
            browser.click("main button", "Import")
            browser.choose_file("dialog input[name=file]", file)
            browser.run("document.querySelector('dialog select').value = 'SKIP'")
            browser.click("dialog button[type=submit]", "Import")
            browser.wait_text("main [role=status]",
                              label("import.done", published=1 - skipped, skipped=skipped))
        self.assertEqual(self.published("app.yaml"), "a: 1\r\n")
        browser.wait_text("main table", "app.yaml")
        self.assertNotIn("other", browser.text("main table"))
