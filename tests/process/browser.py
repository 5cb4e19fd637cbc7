"""A headless Chromium, driven over the WebDriver protocol (W3C WebDriver, chapters 8 to 17).

    with Browser() as browser:
        browser.open("http://127.0.0.1:8101/console/")
        browser.wait_text("h1", "Services")
"""

import base64
import http.client
import json
import os
import shutil
import signal
import subprocess
import tempfile

from cluster import free_port
from waiting import PATIENCE_S, wait_until

ELEMENT = "element-6066-11e4-a52e-4f735466cecf"  # the protocol's key for an element reference
ARGUMENTS = ["--headless", "--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run",
             "--disable-background-networking", "--disable-component-update", "--disable-sync",
             "--disable-dev-shm-usage", "--hide-scrollbars", "--window-size=1280,860"]
KEYS = {"tab": "\ue004", "enter": "\ue007", "escape": "\ue00c", "space": "\ue00d"}


class Browser:
    def __init__(self, language="en-US"):
        self.language = language

    def __enter__(self):
        self.profile = tempfile.mkdtemp(prefix="troupe-browser-")
        self.port = free_port()
        self.driver = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "chromedriver", f"--port={self.port}"],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True)
        wait_until(self._is_up, "chromedriver ready")
        options = {"binary": shutil.which("chromium"),
                   "args": [*ARGUMENTS, f"--user-data-dir={self.profile}",
                            f"--accept-lang={self.language}"]}
        wanted = {"alwaysMatch": {"browserName": "chrome", "goog:chromeOptions": options,
                                  "goog:loggingPrefs": {"browser": "ALL"}}}
        made = self._call("POST", "/session", {"capabilities": wanted})
        self.session = "/session/" + made["sessionId"]
        return self

    def __exit__(self, *_):
        try:
            self._call("DELETE", self.session)
        finally:
            # If the driver hangs, the browser still runs; it is in the same process group.
            os.killpg(self.driver.pid, signal.SIGKILL)
            self.driver.wait()
            shutil.rmtree(self.profile, ignore_errors=True)

    def _is_up(self):
        try:
            return self._call("GET", "/status")["ready"]
        except OSError:
            return False

    def _call(self, method, path, body=None):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=PATIENCE_S)
        try:
            connection.request(method, path, None if body is None else json.dumps(body),
                               {"Content-Type": "application/json"})
            value = json.loads(connection.getresponse().read())["value"]
        finally:
            connection.close()
        if isinstance(value, dict) and "error" in value:
            raise AssertionError(f"{value['error']}: {value['message'].splitlines()[0]}")
        return value

    def call(self, method, path, body=None):
        return self._call(method, self.session + path, body)

    def open(self, url):
        self.call("POST", "/url", {"url": url})

    def reload(self):
        self.call("POST", "/refresh", {})

    def resize(self, width, height):
        """Sets the viewport, because a window cannot be as narrow as a phone."""
        self.call("POST", "/goog/cdp/execute", {
            "cmd": "Emulation.setDeviceMetricsOverride",
            "params": {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False}})

    def run(self, script, *arguments):
        """Returns the script's result. The script receives `arguments`."""
        return self.call("POST", "/execute/sync", {"script": script, "args": list(arguments)})

    def text(self, selector):
        """The visible text of all elements that the selector finds."""
        return self.run("return [...document.querySelectorAll(arguments[0])]"
                        ".map(e => e.innerText).join('\\n')", selector)

    def wait_text(self, selector, part):
        return wait_until(lambda: part in self.text(selector),
                          f"'{part}' in {selector}: {self.text('body')[:600]}")

    def wait_no_text(self, selector, part):
        wait_until(lambda: part not in self.text(selector), f"no '{part}' in {selector}")

    def element(self, selector, text=""):
        """The first element that matches the selector and contains the text."""
        found = wait_until(lambda: self.run(
            "return [...document.querySelectorAll(arguments[0])]"
            ".find(e => e.innerText.includes(arguments[1]) || !arguments[1])", selector, text),
            f"{selector} with '{text}'")
        return found[ELEMENT]

    def click(self, selector, text=""):
        self.call("POST", f"/element/{self.element(selector, text)}/click", {})

    def type(self, selector, text):
        element = self.element(selector)
        self.call("POST", f"/element/{element}/clear", {})
        self.call("POST", f"/element/{element}/value", {"text": text})

    def choose_file(self, selector, path):
        self.call("POST", f"/element/{self.element(selector)}/value", {"text": str(path)})

    def save_files_to(self, folder):
        self.call("POST", "/goog/cdp/execute", {
            "cmd": "Browser.setDownloadBehavior",
            "params": {"behavior": "allow", "downloadPath": str(folder)}})

    def press(self, *keys):
        """Sends keys to the focused element."""
        actions = []
        for key in keys:
            value = KEYS.get(key, key)
            actions += [{"type": "keyDown", "value": value}, {"type": "keyUp", "value": value}]
        self.call("POST", "/actions", {"actions": [{"type": "key", "id": "k", "actions": actions}]})

    def focused_text(self):
        return self.run("return document.activeElement.innerText")

    def errors(self):
        """The errors in the browser's console log."""
        log = self.call("POST", "/se/log", {"type": "browser"})
        return [entry["message"] for entry in log if entry["level"] == "SEVERE"]

    def theme(self, name):
        self.run("document.documentElement.dataset.theme = arguments[0]", name)

    def screenshot(self, path):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(base64.b64decode(self.call("GET", "/screenshot")))
