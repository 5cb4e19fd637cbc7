"""The clients and the operator of a trial. Independent of the language.

Each task is a generator. It yields an action for the stage, and gets its `value` or `error`.
"""

import json
from collections.abc import Generator

from history import RECOVERY_MS, Command, History, waits_of
from programs import FLOWS, LONG_WAIT_MS, MINUTE_MS, SESSION, TIMER_MS

Task = Generator[dict, dict, object]
ROUTES = {"retry": "retry-runs", "terminate": "terminate-runs", "delete": "delete-runs",
          "pause": "pause-actor", "retry now": "retry-now-runs"}
PAGES = [404, 502, 302, 503, 405, 504]
PAUSE_MS = 20_000  # During a plan, the simulator cannot skip it.
LONG_PAUSE_MS = 2 * MINUTE_MS  # Longer than a worker owns a run.
OUTAGE_MS = 13 * 60 * MINUTE_MS  # Longer than the default retry period.
QUIET_MS = 62 * MINUTE_MS  # Longer than all short sleeps, deadlines and retries of a program.
REPAIRS_MAX = 30


class Unavailable(Exception):
    """A request has failed although the cluster is healthy."""


def call(kind: str, key: str, name: str, **body: object) -> dict:
    return {"do": "call", "type": kind, "key": key, "name": name, "body": body}


def admin(route: str, method: str = "POST", **query: object) -> dict:
    return {"do": "admin", "method": method, "route": route, "query": query,
            "key": query.get("key", "")}


def required(action: dict) -> Task:
    result = yield action
    if "error" in result:
        raise Unavailable(f"{action} gives {result}")
    return result["value"]


def statement_of(step: dict) -> str:
    """The statement's ID for an effect or call in a journal."""
    arguments = json.loads(step["arguments"] or "null")
    if not isinstance(arguments, dict):  # A worker's effect has the ID as its name.
        return step["name"].removeprefix("agent.tool.").replace("cleanup", "undo")
    if step["kind"] == "effect":
        return arguments["step"]
    return arguments.get("id", "").partition(" ")[2]  # A query has none.


class Users:
    def __init__(self, history: History) -> None:
        self.history = history
        self.version = 1
        self.is_switching = False
        self.starts = dict.fromkeys(FLOWS, 0)
        self.long_wait_ms = LONG_WAIT_MS * history.program.get("waits_long", False)

    def opening(self) -> Task:
        program = self.history.program
        # The explorer's worker keeps its runs, and serves all types.
        if "upgrade" in program["commands"] or program["splits_types"]:
            yield {"do": "kill workers"}
            yield {"do": "start worker", "version": 1}
            yield {"do": "wait", "ms": 100}
        for line in program["script"]:
            yield from self.perform(*line.rsplit(" ", 1), LONG_PAUSE_MS)

    def perform(self, name: str, flow: str, pause_ms: int = PAUSE_MS) -> Task:
        """Acts on the latest run of this flow, or on the cart with the same name."""
        self.starts[flow] += name in ("start", "start and signal")
        run = f"{flow}{self.starts[flow]}"
        number = len(self.history.commands)
        given = {"flow": {"name": flow}} | self.payload()
        match name:
            case "start":
                yield from self.send(name, call("job", run, name, **given))
            case "start and signal":
                yield from self.start_and_signal(run, given)
            case "start again":
                if any(not each.error and each.replied <= self.history.now
                       for each in self.history.sent("start", run=run)):
                    yield from self.start_again(run, given | {"id": "other"}, number % 2 == 1)
            case "reuse key":
                yield from self.reuse_key(f"{SESSION}-{flow}")
            case "timer":
                yield from self.add(flow, handler="later")
            case "cancel timer":
                timer = self.payload()["id"]
                yield from self.add(flow, handler="later")
                yield {"do": "wait", "ms": [100, TIMER_MS - 5, TIMER_MS][number % 3]}
                action = admin("cancel-timer", type="cart", key=flow, timer=timer)
                yield from self.send(name, action, {"id": timer})
            case "cancel effect":
                effects = yield from self.listed("effects")
                for effect in [each for each in effects if each["value"]][:1]:
                    yield from self.send(name, admin("cancel-effect", id=effect["id"]), effect)
            case "purge" if number % 2:
                yield from self.add(flow, handler="later")
                yield from self.purge("cart", flow)
            case "purge":
                yield from self.perform("start", flow)
                yield from self.purge("ledger", "ledger")
            case "purge run":
                yield from self.purge("job", run)
            case "retry letters" | "drop letters":
                yield from self.resolve_letters(name.split()[0])
            case "reshard" | "erase" | "rescue" | "pause node" | "pin":
                yield from required({"do": name})
                yield from self.add(flow, handler="ok")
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
                yield {"do": "wait", "ms": OUTAGE_MS + self.long_wait_ms}
                yield {"do": "start worker", "version": self.version}
                self.history.crashes.append(self.history.now)
            case "pause":
                yield from self.control("pause", run)
                yield {"do": "wait", "ms": pause_ms}
                yield from self.find_waiting_runs()
                yield from self.insist(admin("resume-actor", type="job", key=run))
            case "retry":  # The first is for failing steps, and the second for a failed run.
                yield from self.control("retry now", run)
                yield from self.control(name, run)
            case "pause type":
                yield from self.pause_all(pause_ms, type="job" if number % 3 else "ledger")
            case "pause app":
                yield from self.pause_all(pause_ms)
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
        if "retry letters" in history.program["commands"] and (
                yield from self.resolve_letters("retry")):
            yield {"do": "wait", "ms": RECOVERY_MS}  # The plan may still delay a handler.
        for _ in range(REPAIRS_MAX):
            repairs = [(name, run) for run in history.statuses for name in self.remedy(run)]
            if not repairs and not self.may_have_long_waits():
                break
            for name, run in repairs:
                yield from self.control(name, run)
            yield from self.look()
        for run in history.statuses:
            steps = (yield from required(call("job", run, "steps")))["steps"]
            history.uncertain += [(run, statement_of(each)) for each in steps
                                  if (each["kind"], each["state"]) == ("effect", "uncertain")]
        for kind, key in [("ledger", "ledger"), *(("cart", flow) for flow in FLOWS)]:
            history.actors[key] = yield from required(call(kind, key, "show"))
        history.dead_letters = (yield from required(admin("dead-letters", "GET")))["items"]

    def start_and_signal(self, run: str, given: dict) -> Task:
        """The history gets a start and a signal with the same outcome."""
        start = Command("start", run, given, self.history.now)
        self.history.commands.append(start)
        action = call("job", run, "go", **self.payload()) | {"input": given}
        signal = yield from self.send("signal", action, {"starts": True})
        start.error, start.replied = signal.error, signal.replied

    def start_again(self, run: str, other: dict, signals: bool) -> Task:
        """Another input is rejected, also if it comes with a signal."""
        with_signal = call("job", run, "go", **self.payload()) | {"input": other}
        yield from self.send("start again",
                             with_signal if signals else call("job", run, "start", **other))

    def reuse_key(self, run: str) -> Task:
        """Starts a session with its signal, and repeats that request once the session is over."""
        before = (yield call("job", run, "status")).get("value")
        subject = {"read": self.history.now, "phase": before and before["phase"]}
        payload = self.payload()
        action = call("job", run, "go", **payload) | {
            "input": {"flow": {"name": SESSION}} | payload, "reuse": payload["id"]}
        first = yield from self.send("reuse key", action, subject)
        yield {"do": "wait", "ms": 1500}
        if not first.error:
            again = yield from self.send("repeat reuse", action, {"value": first.value})
            again.subject["status"] = (yield call("job", run, "status")).get("value")

    def listed(self, route: str) -> Task:
        return (yield admin(route, "GET")).get("value", {"items": []})["items"]

    def resolve_letters(self, route: str) -> Task:
        letters = yield from self.listed("dead-letters")
        self.history.listed_letters += letters
        for each in letters:
            yield from self.send(route + " letter", admin(route, id=each["id"]), each)
        return letters

    def purge(self, kind: str, key: str) -> Task:
        """Work collects in the inbox during the pause."""
        yield from self.send("pause", admin("pause-actor", type=kind, key=key))
        yield {"do": "wait", "ms": TIMER_MS + 500}
        yield from self.send("purge", admin("purge-actor", type=kind, key=key))
        yield from self.insist(admin("resume-actor", type=kind, key=key))

    def pause_all(self, pause_ms: int, **scope: str) -> Task:
        """Of one type, or of the app."""
        yield from self.send("pause all", admin("pause", **scope), scope)
        yield {"do": "wait", "ms": pause_ms}
        resume = Command("resume all", "", {}, self.history.now, subject=scope)
        self.history.commands.append(resume)
        yield from self.insist(admin("resume", **scope))
        resume.replied = self.history.now

    def look(self) -> Task:
        yield {"do": "wait", "ms": QUIET_MS + self.long_wait_ms}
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
        """A run that two resumes have not changed is cancelled, and after that given up. Only a
        shield is a reason to terminate it."""
        statuses = self.history.statuses[run]
        if "." not in run and any(self.is_stuck_in_a_shield(each) for each in self.history.statuses
                                  if each.partition(".")[0] == run):
            return ["terminate"]
        if statuses[-1]["phase"] == "stuck":
            looks = statuses.count(statuses[-1])
            return ["resume"] * (looks < 3) + ["cancel"] * (looks == 3)
        return ["signal"] * ("signal" in waits_of(statuses[-1]))

    def is_stuck_in_a_shield(self, run: str) -> bool:
        """Although it has been cancelled, and then resumed."""
        history, statuses = self.history, self.history.statuses[run]
        last, started = statuses[-1], history.noted("started", run)
        return (last["phase"] == "stuck" and last["cancel_requested"] and statuses.count(last) > 2
                and not history.undoing(run)
                and any(history.blocks(each.step, "shielded") for each in started))

    def may_have_long_waits(self) -> bool:
        """One may have begun since the last look did, and then has not ended yet."""
        history = self.history
        times = [each.began for each in history.attempts] + [each.time for each in history.notes]
        since = history.now - self.long_wait_ms - QUIET_MS
        return self.long_wait_ms > 0 and max(times, default=0) >= since

    def payload(self) -> dict:
        """A unique ID. Only version 2 has the field `extra`."""
        unique = f"m{len(self.history.commands)}"
        return {"id": unique} | ({"extra": unique} if self.version == 2 else {})

    def add(self, cart: str, handler: str, **how: object) -> Task:
        action = call("cart", cart, "add", id=self.payload()["id"], handler=handler)
        yield from self.send("add", action | how)

    def activate(self, version: int) -> Task:
        """Without a pin, a worker of version 1 can start only while that is active."""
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
            if self.history.program["removes_type"]:  # Going back restores it.
                yield from self.insist(call("spare", "spare", "show"))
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
            action = admin(ROUTES[name], type="job", key=run)
        elif name == "signal":
            action = call("job", run, "go", **self.payload())
        else:
            action = call("job", run, name)
        preview = (yield from self.preview(run)) if name in ("resume", "retry") else None
        yield from self.send(name, action, preview)

    def preview(self, run: str) -> Task:
        """The steps that have ended, and that the status does not name for a repair."""
        read = self.history.now
        page = (yield call("job", run, "steps")).get("value")
        status = (yield call("job", run, "status")).get("value")
        if not page or not status or status["phase"] not in ("stuck", "failed"):
            return None
        named = {each["number"] for each in status["waiting_for"]}
        steps = {statement_of(each): each for each in page["steps"]
                 if each["kind"] in ("effect", "call")}
        return {"read": read, "unnamed": [name for name, each in steps.items() if not (
            each["state"] == "pending" or each["number"] in named)]}

    def send(self, name: str, action: dict, subject: dict | None = None) -> Task:
        command = Command(name, action["key"], action.get("body", {}), self.history.now,
                          action=action, subject=subject or {})
        self.history.commands.append(command)
        result = yield action
        command.error, command.value = result.get("error"), result.get("value")
        command.replied = self.history.now
        return command
