"""The clients and the operator of a trial. Independent of the language.

Each task is a generator. It yields an action for the stage, and gets its `value` or `error`.
"""

from collections.abc import Generator

from history import Command, History, waits_of
from programs import FLOWS, MINUTE_MS

Task = Generator[dict, dict, object]
ROUTES = {"retry": "retry-runs", "terminate": "terminate-runs", "delete": "delete-runs",
          "pause": "pause-actor"}
PAGES = [404, 502, 302, 503, 405, 504]
PAUSE_MS = 20_000  # The simulator may not skip time while a run is paused.
OUTAGE_MS = 13 * 60 * MINUTE_MS  # Longer than the default retry period.
QUIET_MS = 62 * MINUTE_MS  # Longer than all sleeps, deadlines and retries of a program.
REPAIRS_MAX = 30


class Unavailable(Exception):
    """A request has failed although the cluster is healthy."""


def call(kind: str, key: str, name: str, **body: object) -> dict:
    return {"do": "call", "type": kind, "key": key, "name": name, "body": body}


def admin(route: str, method: str = "POST", **query: object) -> dict:
    return {"do": "admin", "method": method, "route": route, "query": query}


def required(action: dict) -> Task:
    result = yield action
    if "error" in result:
        raise Unavailable(f"{action} gives {result}")
    return result["value"]


class Users:
    def __init__(self, history: History) -> None:
        self.history = history
        self.version = 1
        self.is_switching = False
        self.starts = dict.fromkeys(FLOWS, 0)

    def opening(self) -> Task:
        if "upgrade" in self.history.program["commands"]:  # The explorer's worker keeps its runs.
            yield {"do": "kill workers"}
            yield {"do": "start worker", "version": 1}
            yield {"do": "wait", "ms": 100}
        for line in self.history.program["script"]:
            yield from self.perform(*line.rsplit(" ", 1))

    def perform(self, name: str, flow: str) -> Task:
        """Acts on the latest run of this flow, or on the cart with the same name."""
        self.starts[flow] += name == "start"
        run = f"{flow}{self.starts[flow]}"
        number = len(self.history.commands)
        match name:
            case "start":
                yield from self.send(name, call("job", run, name, flow=flow, **self.payload()))
            case "add" | "replace":
                yield from self.add(flow, handler="ok" if name == "add" else name)
            case "bad call":
                yield from self.add(flow, handler="reject")
                yield from self.add(flow, handler="throw")
            case "error page":
                yield from self.add(flow, handler="ok", page=PAGES[number % len(PAGES)])
            case "restore":
                yield from self.add(flow, handler="ok")
                yield from self.add(flow, handler="ok", do="call during a restore")
            case "upgrade" | "go back":
                yield from self.activate(2 if name == "upgrade" else 1)
            case "wait":
                yield {"do": "wait", "ms": 1500}
            case "outage":
                self.history.crashes.append(self.history.now)
                yield {"do": "kill workers"}
                yield {"do": "wait", "ms": OUTAGE_MS}
                yield {"do": "start worker", "version": self.version}
                self.history.crashes.append(self.history.now)
            case "pause":
                yield from self.control("pause", run)
                yield {"do": "wait", "ms": PAUSE_MS}
                yield from self.find_waiting_runs()
                yield from self.insist(admin("resume-actor", type="job", key=run))
            case _:
                yield from self.control(name, run)

    def ending(self) -> Task:
        """Repairs the runs as the manual says, and reads what is stored."""
        history = self.history
        if history.sent("upgrade"):
            yield from self.activate(2)
        yield from self.look()
        history.fixed = history.now
        yield {"do": "fix"}
        for _ in range(REPAIRS_MAX):
            repairs = [(name, run) for run in history.statuses for name in self.remedy(run)]
            if not repairs:
                break
            for name, run in repairs:
                yield from self.control(name, run)
            yield from self.look()
        for kind, key in [("ledger", "ledger"), *(("cart", flow) for flow in FLOWS)]:
            history.actors[key] = yield from required(call(kind, key, "show"))
        history.dead_letters = (yield from required(admin("dead-letters", "GET")))["items"]

    def look(self) -> Task:
        yield {"do": "wait", "ms": QUIET_MS}
        history = self.history
        for run in history.runs():
            status = yield from required(call("job", run, "status"))
            attempts = sum(each.run == run for each in history.attempts)
            history.statuses.setdefault(run, []).append(status | {"attempts": attempts})

    def find_waiting_runs(self) -> Task:
        for run in self.history.runs():
            status = (yield call("job", run, "status")).get("value")
            if status and status["phase"] == "running" and "effect" in waits_of(status):
                self.history.waiting.append((run, self.history.now))

    def remedy(self, run: str) -> list[str]:
        """A run that two resumes have not changed is cancelled, and after that given up."""
        statuses = self.history.statuses[run]
        if statuses[-1]["phase"] == "stuck":
            looks = statuses.count(statuses[-1])
            return ["resume"] * (looks < 3) + ["cancel"] * (looks == 3)
        return ["signal"] * ("signal" in waits_of(statuses[-1]))

    def payload(self) -> dict:
        """A unique ID. Only version 2 has the field `extra`."""
        unique = f"m{len(self.history.commands)}"
        return {"id": unique} | ({"extra": unique} if self.version == 2 else {})

    def add(self, cart: str, handler: str, **how: object) -> Task:
        action = call("cart", cart, "add", id=self.payload()["id"], handler=handler)
        yield from self.send("add", action | how)

    def activate(self, version: int) -> Task:
        """Nothing is pinned, so a worker of version 1 can start only while that is active."""
        if version == self.version or self.is_switching:
            return
        self.is_switching = True
        command = Command("upgrade" if version == 2 else "go back", "", {}, self.history.now)
        self.history.commands.append(command)
        if version == 2:
            yield {"do": "start worker", "version": 2}
        yield from self.insist(admin("activate", version=version))
        if version == 1:
            yield {"do": "start worker", "version": 1}
        self.version, self.is_switching, command.replied = version, False, self.history.now

    def insist(self, action: dict) -> Task:
        """For a command that the manual says to repeat after a failure."""
        deadline = self.history.now + 2 * MINUTE_MS
        while "error" in (result := (yield action)):
            if self.history.now > deadline:
                raise Unavailable(f"{action} gives {result}")
            yield {"do": "wait", "ms": 300}

    def control(self, name: str, run: str) -> Task:
        if name in ROUTES:
            action = admin(ROUTES[name], type="job", key=run) | {"key": run}
        elif name == "signal":
            action = call("job", run, "go", **self.payload())
        else:
            action = call("job", run, name)
        yield from self.send(name, action)

    def send(self, name: str, action: dict) -> Task:
        command = Command(name, action.get("key", ""), action.get("body", {}), self.history.now,
                          action=action)
        self.history.commands.append(command)
        command.error = (yield action).get("error")
        command.replied = self.history.now
