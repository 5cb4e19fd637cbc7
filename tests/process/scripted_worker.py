"""A worker that keeps every turn until the test gives it a result."""

import json
import threading

from waiting import wait_until

# An app with workflows accepts only workers that name a recent SDK.
TURNS = "/turns?sdk_level=7"


class ScriptedWorker:
    def __init__(self, node, app, name, described, token=None):
        self.headers = {"accessToken": token} if token else {}
        self.node, self.path, self.name = node, "/workers/v1/" + app, name
        self.registration = self.request("PUT", "", described)["registration"]
        self.turns = {}  # by actor key
        self.query = ""  # more parameters of its exchanges, each after "&"
        self.is_stopping = threading.Event()
        self.thread = threading.Thread(target=self.poll)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        """Leaves its turns to be lost."""
        self.is_stopping.set()
        self.thread.join()

    def request(self, method, path, body):
        client = self.node.client()
        response = client.request(method, self.path + path, json.dumps(body), self.headers)
        client.close()
        assert response.status == 200, response.body
        return response.json()

    def exchange(self, **members):
        return self.request("POST", TURNS + self.query,
                            {"worker": self.name, "registration": self.registration, **members})

    def poll(self):
        while not self.is_stopping.is_set():
            running = [turn["id"] for turn in list(self.turns.values())]
            for turn in self.exchange(running=running, capacity=64, wait_ms=200)["turns"]:
                self.turns[turn["key"]] = turn

    def item(self, key):
        """Waits for a turn of that actor, and returns its first item."""
        return wait_until(lambda: self.turns.get(key), f"a turn of {key}")["items"][0]

    def finish(self, key, **result):
        self.item(key)
        self.exchange(finished=[{"id": self.turns.pop(key)["id"], "results": [result]}])
