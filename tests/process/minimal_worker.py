"""A worker written from docs/specification/worker-protocol.md with the standard library alone.

minimal_worker.py APP VERSION HOST:PORT...
"""

import http.client
import json
import os
import queue
import sys
import threading
import time

INT = {"type": "int64"}


def described(version=1):
    fields = {"count": INT, **({"label": {"type": "string"}} if version > 1 else {})}
    handlers = {
        "add": {"kind": "api", "params": {"by": {**INT, "required": True}}, "result": "int64"},
        "pass_on": {"kind": "api", "params": {"to": {"type": "string"}, "by": INT}},
        "sleep": {"kind": "api", "params": {"ms": INT, "attempts": INT}, "result": "int64"},
        "retry": {"kind": "api", "result": "int64"},
        "describe": {"kind": "api", "result": {"struct": "Summary"}},
        "crash": {"kind": "api"},
        "mistype": {"kind": "api", "result": "int64"},
        "show": {"kind": "query", "result": "int64"},
    }
    counter = {"fields": fields, "event": "int64", "handlers": handlers}
    return {"version": version, "shards": 4, "structs": {"Summary": fields},
            "actors": {"Counter": counter, "Hasty": {**counter, "timeout_ms": 300}}}


def handle(state, item):
    name, params = item["name"], item["params"]
    if name == "add":
        if params["by"] < 0:
            return {"reject": "it is negative"}
        state["count"] += params["by"]
        return {"value": state["count"], "state": dict(state),
                "actions": [{"do": "publish", "event": state["count"]}]}
    if name == "pass_on":
        return {"actions": [{"do": "send", "type": "Counter", "key": params["to"], "name": "add",
                             "params": {"by": params["by"]}}]}
    if name == "sleep":
        if item["attempt"] <= params["attempts"]:
            time.sleep(params["ms"] / 1000)
        return {"value": item["attempt"]}
    if name == "retry":
        return {"retry_ms": 50} if item["attempt"] < 3 else {"value": item["attempt"]}
    if name == "describe":
        return {"value": dict(state)}
    if name == "crash":
        os._exit(3)
    return {"value": "many" if name == "mistype" else state["count"]}


class Worker:
    def __init__(self, app, version, endpoints):
        self.path, self.body, self.endpoints = "/workers/v1/" + app, described(version), endpoints
        self.name = f"minimal-{os.getpid()}"
        self.registration = None
        self.running = set()
        self.finished = queue.SimpleQueue()
        self.local = threading.local()

    def request(self, method, path, body):
        """Tries the nodes in turn until one responds."""
        while True:
            endpoint = self.endpoints[0]
            try:
                if not getattr(self.local, "link", None):
                    self.local.link = http.client.HTTPConnection(endpoint, timeout=15)
                self.local.link.request(method, self.path + path, json.dumps(body))
                response = self.local.link.getresponse()
                content = json.loads(response.read())
                if response.status < 429:
                    return content
            except (OSError, http.client.HTTPException):
                pass
            self.local.link.close()
            self.local.link = None
            self.endpoints = [other for other in self.endpoints if other != endpoint] + [endpoint]
            time.sleep(0.05)

    def exchange(self, **members):
        while True:
            response = self.request("POST", "/turns", {
                "worker": self.name, "registration": self.registration or "", **members})
            if response.get("code") != "not_registered":
                break
            response = self.request("PUT", "", {**self.body, "previous": self.registration})
            if "code" in response:
                break
            self.registration = response["registration"]
            print("registered", flush=True)
        if "code" in response or "superseded_by" in response:
            print(response, flush=True)
            os._exit(2)
        for problem in response.get("problems", []):
            print(problem, flush=True)
        return response["turns"]

    def run_turn(self, turn):
        results = []
        for item in turn["items"]:
            results.append(handle(turn["state"], item))
            if "retry_ms" in results[-1]:
                break
        return {"id": turn["id"], "results": results}

    def run_slow_turn(self, turn):
        self.finished.put(self.run_turn(turn))
        self.running.discard(turn["id"])

    def renew(self):
        while True:
            time.sleep(0.25)
            finished = [self.finished.get() for _ in range(self.finished.qsize())]
            self.exchange(running=list(self.running), finished=finished)

    def run(self):
        self.exchange()
        threading.Thread(target=self.renew, daemon=True).start()
        finished = []
        while True:
            turns = self.exchange(finished=finished, capacity=256, wait_ms=1000)
            finished = []
            for turn in turns:
                if turn.get("alone"):
                    self.exchange(alone=turn["id"], finished=finished)
                if any(item["name"] == "sleep" for item in turn["items"]):
                    self.running.add(turn["id"])
                    threading.Thread(target=self.run_slow_turn, args=(turn,), daemon=True).start()
                else:
                    finished.append(self.run_turn(turn))


if __name__ == "__main__":
    Worker(sys.argv[1], int(sys.argv[2]), sys.argv[3:]).run()
