"""A Nacos client in a separate process, controlled through its standard input. The commands are in
tests/clients/README.md."""

import json
import pathlib
import shutil
import subprocess
import tempfile
import threading

from waiting import PATIENCE_S

LOG_LINES_SHOWN = 15


class Driven:
    """with Driven(["node", "driver.js"]) as client: client.call("status")

    The program gets a private directory as its last argument; its stderr goes to a file there.
    """

    def __init__(self, command, timeout_s=PATIENCE_S):
        self.command = command
        self.timeout_s = timeout_s
        self.answers = {}
        self.heard = []  # all events, the oldest first
        self.consumed = 0
        self.arrived = threading.Condition()
        self.last_id = 0

    def __enter__(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="troupe-client-"))
        with open(self.directory / "stderr", "wb") as log:
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", *map(str, self.command), str(self.directory)],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True,
                encoding="utf-8")
        threading.Thread(target=self._read, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.kill()
        shutil.rmtree(self.directory, ignore_errors=True)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def log(self):
        return (self.directory / "stderr").read_text(encoding="utf-8", errors="replace")

    def log_tail(self):
        return "\n".join(self.log().splitlines()[-LOG_LINES_SHOWN:])

    def _read(self):
        for line in self.process.stdout:
            message = json.loads(line)
            with self.arrived:
                if "event" in message:
                    self.heard.append(message)
                else:
                    self.answers[message["id"]] = message
                self.arrived.notify_all()

    def call(self, verb, **arguments):
        """Returns the result of the client's method, or raises an AssertionError with its error."""
        self.last_id += 1
        request_id = self.last_id
        self.process.stdin.write(json.dumps({"id": request_id, "do": verb, **arguments}) + "\n")
        self.process.stdin.flush()
        with self.arrived:
            assert self.arrived.wait_for(lambda: request_id in self.answers, self.timeout_s), \
                f"{verb}: no answer"
            answer = self.answers.pop(request_id)
        assert "error" not in answer, f"{verb}: {answer['error']}"
        return answer["value"]

    def wait_event(self, wanted, what, timeout_s=PATIENCE_S):
        """Returns the next event that `wanted` accepts, and skips the earlier ones."""

        def found():
            while self.consumed < len(self.heard):
                self.consumed += 1
                if wanted(self.heard[self.consumed - 1]):
                    return self.heard[self.consumed - 1]
            return None

        with self.arrived:
            event = self.arrived.wait_for(found, timeout_s)
        assert event, f"not received: {what}; only {self.heard[-3:]}"
        return event
