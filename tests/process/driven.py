"""A client of Nacos in a process of its own, driven over its standard input: the commands are in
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

    The program gets a directory of its own as its last argument, and its log in a file there.
    """

    def __init__(self, command, patience_s=PATIENCE_S):
        self.command = command
        self.patience_s = patience_s
        self.answers = {}
        self.heard = []  # all events, the oldest first
        self.passed_over = 0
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
            told = json.loads(line)
            with self.arrived:
                if "event" in told:
                    self.heard.append(told)
                else:
                    self.answers[told["id"]] = told
                self.arrived.notify_all()

    def call(self, verb, **arguments):
        """The value that the client's method gives; an AssertionError with its error."""
        self.last_id += 1
        mine = self.last_id
        self.process.stdin.write(json.dumps({"id": mine, "do": verb, **arguments}) + "\n")
        self.process.stdin.flush()
        with self.arrived:
            assert self.arrived.wait_for(lambda: mine in self.answers, self.patience_s), \
                f"{verb}: no answer"
            answer = self.answers.pop(mine)
        assert "error" not in answer, f"{verb}: {answer['error']}"
        return answer["value"]

    def wait_event(self, wanted, what, timeout_s=PATIENCE_S):
        """The first event that `wanted` takes; earlier ones are passed over."""

        def found():
            while self.passed_over < len(self.heard):
                self.passed_over += 1
                if wanted(self.heard[self.passed_over - 1]):
                    return self.heard[self.passed_over - 1]
            return None

        with self.arrived:
            event = self.arrived.wait_for(found, timeout_s)
        assert event, f"not heard: {what}; only {self.heard[-3:]}"
        return event
