"""Tenants that come and go in the background of an operator's task, on examples/tenants or
notes_server.cpp."""

import contextlib
import itertools
import random
import re
import threading

from actor_routes_test import request
from waiting import wait_until

GROUPS = "/admin/v1/groups/"


class SignUps:
    """Creates, writes to, removes and reuses tenants through `nodes`, which the test may change."""

    def __init__(self, nodes, names=12):
        self.nodes = list(nodes)
        self.names = [f"tenant:t{number}" for number in range(names)]
        self.notes = {}  # of the tenants that exist: the acknowledged ones
        self.steps = 0
        self._stopped = threading.Event()
        self._failure = None
        self._only_writes = False
        self._thread = threading.Thread(target=self._run)

    def __enter__(self):
        self._thread.start()
        self.await_steps()
        return self

    def __exit__(self, *_):
        self._stopped.set()
        self._thread.join()

    def await_steps(self, count=6):
        wanted = self.steps + count
        wait_until(lambda: self._failure or self.steps >= wanted, "sign-ups")

    @contextlib.contextmanager
    def only_writing(self):
        self._only_writes = True
        self.await_steps(2)
        yield
        self._only_writes = False

    def check(self, case, voters):
        """Stops, and checks the tenants on each of the nodes. `voters(ids)` judges a group's."""
        self.await_steps()
        self.__exit__()
        if self._failure:
            raise self._failure
        for node, name in itertools.product(self.nodes, self.names):
            read = wait_until(lambda: self._final(node, "GET", f"{name}/query"), f"reading {name}")
            case.assertEqual(read.status, 200 if name in self.notes else 404, name)
            if name in self.notes:
                # A note may be there twice, but none of an earlier tenant with this name.
                notes = re.findall(r"[^;\s]+", read.body.decode())
                case.assertEqual(list(dict.fromkeys(notes)), self.notes[name])
        for name in self.notes:
            wait_until(lambda: voters(self.voters_of(name)), f"the voters of {name}")

    def voters_of(self, name):
        """According to its leader; empty without one."""
        views = [node.group(name) for node in self.nodes]
        return [member["id"] for view in views if view and view["role"] == "leader"
                for member in view["members"] if member["voter"]]

    @staticmethod
    def _final(node, method, path, body=None):
        """None if the request is to be repeated."""
        try:
            response = request(node, method, f"{GROUPS}{path}?timeout_ms=5000", body)
        except OSError:
            return None
        return response if 0 < response.status < 500 and response.status != 421 else None

    def _insist(self, method, path, body=None):
        nodes = self.nodes
        return wait_until(lambda: self._final(random.choice(nodes), method, path, body),
                          f"{method} {path}").status

    def _run(self):
        try:
            while not self._stopped.wait(0.02):
                self._step(random.choice(self.names))
                self.steps += 1
        except Exception as failure:
            self._failure = failure

    def _step(self, name):
        if name not in self.notes:
            if self._only_writes:
                return
            assert self._insist("PUT", name) == 200, f"creating {name}"
            self.notes[name] = []
        elif not self._only_writes and random.random() < 0.4:
            assert self._insist("DELETE", name) in (200, 404), f"removing {name}"
            del self.notes[name]
            return
        note = f"note-{self.steps}"
        assert self._insist("POST", f"{name}/command", note) == 200, f"writing to {name}"
        self.notes[name].append(note)
