"""What has happened in a simulation, as lines for a reader."""

from collections import Counter, deque
from collections.abc import Callable, Iterator
from datetime import timedelta
from typing import Any, NamedTuple

from pydantic_core import to_json

from ..._errors import DETAILS
from ..._workflow.live.journal import Record, is_deadline
from ..._workflow.live.undo import STOPPING_WAIT

_VALUE_LENGTH_MAX = 160
_LINES_MAX = 100_000
_RECENT_LINES = 200
_NOTHING: tuple[object, ...] = (None, {}, [])


class Line(NamedTuple):
    time_ms: int
    actor: str
    name: str
    detail: Callable[[], str]  # Most lines are never read.
    kind: str
    outcome: str


class Timeline:
    def __init__(self, time_ms: Callable[[], int]) -> None:
        self.sends_attempts = False  # To the explorer.
        self.sends_details = False
        self.is_closed = False  # It sends no further lines.
        self.ends: set[object] = set()  # Those that it shows, of runs that may be replayed.
        self._time_ms = time_ms
        self._start_ms = time_ms()
        self._lines: deque[Line] = deque(maxlen=_LINES_MAX)
        self._unsent: list[Line] = []

    def add(self, actor: str, name: str, detail: Callable[[], str], kind: str = "",
            outcome: str = "") -> None:
        line = Line(self._time_ms(), actor, name, detail, kind, outcome)
        self._lines.append(line)
        if not self.is_closed and (self.sends_details or kind and self.sends_attempts):
            self._unsent.append(line)

    def note(self, text: str) -> None:
        self.add("", "", lambda: text)

    def take_unsent(self) -> list[dict[str, str]]:
        lines, self._unsent = self._unsent, []
        return [{"actor": line.actor, "name": line.name, "kind": line.kind, "outcome": line.outcome,
                 "detail": line.detail() if self.sends_details else ""} for line in lines]

    def most_frequent(self) -> str:
        counts = Counter(f"{line.name} of {line.actor}"
                         for line in list(self._lines)[-_RECENT_LINES:] if line.actor)
        return counts.most_common(1)[0][0] if counts else ""

    def lines(self, last: int = _LINES_MAX) -> list[str]:
        def text(line: Line) -> str:
            seconds, ms = divmod(line.time_ms - self._start_ms, 1000)
            clock = f"{seconds // 3600}:{seconds // 60 % 60:02}:{seconds % 60:02}.{ms:03}"
            whole = "  ".join(filter(None, (clock, line.actor, line.name, line.detail())))
            return "".join(each if each.isprintable() else "?" for each in whole)

        return [text(line) for line in list(self._lines)[-last:]]


def shortened(text: str) -> str:
    text = text.encode(errors="replace").decode()
    return text if len(text) <= _VALUE_LENGTH_MAX else f"{text[:_VALUE_LENGTH_MAX]}..."


def json_text(value: Any) -> str:
    return shortened(to_json(value).decode())


def with_value(text: str, value: Any) -> str:
    return text if value in _NOTHING else f"{text} {json_text(value)}"


def duration_text(ms: int) -> str:
    for unit, name in ((timedelta(days=1), "d"), (timedelta(hours=1), "h"),
                       (timedelta(minutes=1), "min"), (timedelta(seconds=1), "s")):
        if (count := timedelta(milliseconds=ms) / unit) >= 1:
            return f"{int(count * 10) / 10:g} {name}"
    return f"{ms} ms"


def _changes(path: str, before: Any, after: Any) -> Iterator[str]:
    if isinstance(before, dict) and isinstance(after, dict):
        for name in sorted(before.keys() | after.keys()):
            yield from _changes(f"{path}.{name}" if path else name, before.get(name),
                                after.get(name))
    elif before != after:
        yield f"{path}: {json_text(before)} -> {json_text(after)}"


def _action_text(action: dict[str, Any], now_ms: int) -> str:
    message = with_value(action.get("name", ""), action.get("params"))
    match action["do"]:
        case "send" | "request":
            delay = f" in {duration_text(action['delay_ms'])}" if "delay_ms" in action else ""
            return f"sends {message} to {action['type']}/{action['key']}{delay}"
        case "set_timer":
            when = (f"at {action['cron']}" if "cron" in action
                    else f"every {duration_text(action['every_ms'])}" if "every_ms" in action
                    else f"in {_delay_text(action, now_ms)}")
            return f"sets timer {action['timer']}: {message} {when}"
        case "cancel_timer":
            return f"cancels timer {action['timer']}"
        case "publish":
            return with_value("publishes", action["event"])
        case "put":
            return f"{action['table']}[{json_text(action['row'])}] = {json_text(action['value'])}"
        case "erase":
            return f"erases {action['table']}[{json_text(action['row'])}]"
        case "clear":
            return f"clears {action['table']}"
    return "is destroyed"


def _delay_text(timer: dict[str, Any], now_ms: int) -> str:
    return duration_text(timer.get("after_ms", max(timer.get("at_ms", 0) - now_ms, 0)))


def handler_text(item: dict[str, Any], before: dict[str, Any], result: dict[str, Any],
                 now_ms: int) -> str:
    parts = []
    if item["kind"] in ("call", "query"):
        parts.append(with_value("called", item["params"]))
    elif item["kind"] == "check":
        parts.append(with_value("validates", item["params"]))
    elif error := item.get("error"):
        parts.append(f"gets an error: {shortened(error['message'])}")
    if "state" in result:
        parts += _changes("", before, result["state"])
    parts += [_action_text(action, now_ms) for action in result.get("actions", ())]
    if result.get("value") is not None:
        parts.append(f"returns {json_text(result['value'])}")
    elif "retry_ms" in result:
        if "error" in result:
            parts.append(f"fails: {shortened(result['error'])}")
        parts.append(f"retries in {duration_text(result['retry_ms'])}")
    elif "reject" in result:
        parts.append(f"rejects: {shortened(result['reject'])}")
    elif "error" in result:
        parts.append(f"fails: {shortened(result['error'])}")
    return "; ".join(parts)


def record_text(record: Record, now_ms: int) -> str:
    """Of a record that a run's function has caused. An effect has lines for its attempts."""
    error = record.get("error", "").partition(DETAILS)[0]
    match record["kind"], record.get("do") or record.get("phase") or record.get("state"):
        case "step", "call" | "send" | "child":
            verb = {"call": "calls", "send": "sends", "child": "starts"}[record["do"]]
            target = f"{record['type']}/{record['key']}"
            if "child" in record:
                return f"asks {target} to undo itself"
            if record["do"] == "child":
                return with_value(f"{verb} {target}", record["params"])
            return f"{verb} {with_value(record['name'], record.get('params'))} to {target}"
        case "step", "sleep" if record["name"] == STOPPING_WAIT:
            return "waits until its steps and children have stopped"
        case "give_up", _:
            return f"gives up on step {', '.join(map(str, record['steps']))}"
        case "step", "sleep":
            verb = "sets a deadline in" if is_deadline(record) else "sleeps for"
            return f"{verb} {_delay_text(record, now_ms)}"
        case "step", "signal":
            return f"waits for {record['name']}"
        case "result", "uncertain":
            return f"step {record['step']} is uncertain: {shortened(error)}"
        case "end", "completed":
            return with_value("completes", record["value"]).replace(" ", " with ", 1)
        case "end", "failed":
            return f"fails: {shortened(error)}"
        case "end", _:
            return f"is stuck: {error}"
        case "progress", _:
            return f"sets its progress to {json_text(record['value'])}"
        case "restart", _:
            return with_value("restarts", record["input"])
    return ""
