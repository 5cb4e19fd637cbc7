"""Runs an app's turns without a server, one item at a time and in virtual time."""

import asyncio
import itertools
import json
from collections import deque

from troupe._worker.turn import Turn

ZEROS = {"string": "", "int64": 0, "uint32": 0, "bool": False, "json": None}


def run_turn(app, kind, state, items, *, key="k", state_version=0, now_ms=0, **more):
    """Returns the results."""
    common = {"kind": "call", "params": {}, "attempt": 1, "time_ms": now_ms}
    turn = Turn(app, {"id": "t", "type": kind, "key": key, "state": state, "now_ms": now_ms,
                      "state_version": state_version, "timeout_ms": 30_000, **more,
                      "items": [common | item for item in items]})
    turn._deadline = float("inf")
    while not turn.is_done:
        if turn.needs_loop():
            asyncio.run(turn.run_async())
        else:
            turn.run_plain()
    return json.loads(turn.encoded())["results"]


def defaults(fields):
    return {name: field["default"] if "default" in field else ZEROS[field["type"]]
            for name, field in fields.items() if not field.get("required")}


class Shard:
    def __init__(self, app):
        self.app = app
        self.now_ms = 1000
        self.states = {}
        self.timers = {}
        self.inbox = deque()
        self.events = []
        self.numbers = itertools.count()

    def deploy(self, app):
        self.app = app

    def call(self, kind, key, name, **params):
        """Returns the result, without running what follows from it."""
        is_query = self.app._types[kind].handlers[name].kind == "query"
        return self.run((kind, key), {"kind": "query" if is_query else "call", "name": name,
                                      "params": params})

    def drain(self, ms=0):
        until = self.now_ms + ms
        while True:
            while self.inbox:
                result = self.run(*self.inbox.popleft())
                assert "error" not in result, result
            due = [(at, name) for name, (at, _) in self.timers.items() if at <= until]
            if not due:
                self.now_ms = until
                return
            at, name = min(due)
            self.now_ms = max(self.now_ms, at)
            self.inbox.append((name[0], self.timers.pop(name)[1]))

    def run(self, actor, item):
        schema = self.app._types[actor[0]].schema()
        item = {"idempotency_key": str(next(self.numbers)), "time_ms": self.now_ms} | item
        if item["kind"] != "response":
            item["params"] = defaults(schema["handlers"][item["name"]]["params"]) | item["params"]
        result, = run_turn(self.app, actor[0], self.states.get(actor, defaults(schema["fields"])),
                           [item], key=actor[1], now_ms=self.now_ms)
        if "retry_ms" in result:
            self.timers[actor, "retry"] = (self.now_ms + result["retry_ms"],
                                           item | {"attempt": item.get("attempt", 1) + 1})
            return result
        if "state" in result:
            self.states[actor] = result["state"]
        assert len(json.dumps(result.get("actions"))) < 4 << 20
        for action in result.get("actions", ()):
            self.act(actor, action)
        if item["kind"] == "request":
            outcome = ({"error": {"code": "refused", "message": result["reject"]}}
                       if "reject" in result else {"value": result.get("value")})
            self.inbox.append(((item["sender"]["type"], item["sender"]["key"]), {
                "kind": "response", "name": item["name"], "tag": item["tag"], **outcome,
                "sender": {"type": actor[0], "key": actor[1]}}))
        return result

    def act(self, actor, action):
        match action["do"]:
            case "send" | "request":
                self.inbox.append(((action["type"], action["key"]), action | {
                    "kind": "request" if "tag" in action else "message",
                    "sender": {"type": actor[0], "key": actor[1]}}))
            case "set_timer":
                at = action.get("at_ms", self.now_ms + action.get("after_ms", 0))
                self.timers[actor, action["timer"]] = at, {"kind": "timer", "params": {}} | action
            case "cancel_timer":
                self.timers.pop((actor, action["timer"]), None)
            case "publish":
                self.events.append(action["event"])
            case "destroy":
                del self.states[actor]
