"""Plants one bug at a time in the examples, and shows how soon the explorer finds it:

    python sdk/python/tests/planted_bugs.py            # all bugs, or those whose numbers follow
    python sdk/python/tests/planted_bugs.py correct    # 1,000 seeds of each unchanged example
"""

import contextlib
import importlib.util
import os
import pathlib
import re
import sys
import tempfile
import time
from typing import NamedTuple

from troupe.testing import Failure, explore

EXAMPLES = pathlib.Path(__file__).resolve().parents[3] / "examples/python"
TESTS = {"shop": "try_orders", "theatre": "try_holds", "trips": "try_trips"}
CHARGE = 'await w.step("charge", agency, "charge", bill).undo(agency, "refund", bill)'
PARTS = 'f"flight for {guest}", f"hotel for {guest}"'


class Bug(NamedTuple):
    example: str
    name: str
    correct: str = ""
    planted: str = ""


BUGS = [
    Bug("shop", "a payment leaves the expiry timer set", 'c.cancel_timer("payment")', "pass"),
    Bug("shop", "an expired order keeps its stock",
        "c.send(Stock, self.item, Stock.restock, self.count)", "pass"),
    Bug("shop", "a pending order can be paid", 'self.phase != "reserved"',
        'self.phase not in ("pending", "reserved")'),
    Bug("shop", "a reservation tests only that something is left", "count > self.free",
        "self.free <= 0"),
    Bug("shop", "a receipt gets a new UUID as its key", "c.idempotency_key",
        '__import__("uuid").uuid4()'),
    Bug("theatre", "a released seat keeps its guest", "c.destroy()", "pass"),
    Bug("trips", "the idempotency key includes the attempt's number", "troupe.attempt().key",
        'f"{troupe.attempt().key}-{troupe.attempt().number}"'),
    Bug("trips", "the undo step is registered after the await",
        'await w.step("reserve", agency, "reserve", what).undo(',
        'await (step := w.step("reserve", agency, "reserve", what))\n        step.undo('),
    Bug("trips", "a declined charge is caught, so nothing is undone",
        f"    {CHARGE}\n",
        f'    try:\n        {CHARGE}\n    except troupe.StepFailed:\n        return "declined"\n'),
    Bug("trips", "the reservations loop over a set", f"({PARTS})", f"{{{PARTS}}}"),
    Bug("trips", "a charge with an unknown outcome is not refunded",
        '.undo(agency, "refund", bill)', ""),
]


@contextlib.contextmanager
def imported(path: pathlib.Path):
    spec = importlib.util.spec_from_file_location(path.stem, path)
    module = sys.modules[path.stem] = importlib.util.module_from_spec(spec)
    try:
        spec.loader.exec_module(module)
        yield module
    finally:
        del sys.modules[path.stem]


def report_of(bug: Bug, seeds: int = 1000) -> str:
    """Empty if the explorer finds nothing."""
    source = (EXAMPLES / f"{bug.example}.py").read_text(encoding="utf-8")
    assert bug.correct in source, f"the example no longer has {bug.correct}"
    with tempfile.TemporaryDirectory() as folder:
        path = pathlib.Path(folder, f"{bug.example}.py")
        path.write_text(source.replace(bug.correct, bug.planted), encoding="utf-8")
        with imported(path) as example, imported(EXAMPLES / f"{bug.example}_test.py") as tests:
            try:
                explore(bug.example, example.app, getattr(tests, TESTS[bug.example]), seeds=seeds,
                        directory=folder)
            except Failure as failure:
                return str(failure)
    return ""


def main(arguments: list[str]) -> int:
    is_correct = arguments[:1] == ["correct"]
    chosen = ([Bug(each, "unchanged") for each in arguments[1:] or TESTS] if is_correct
              else [BUGS[int(each) - 1] for each in arguments] or BUGS)
    surprises = 0
    for bug in chosen:
        began, began_cpu = time.monotonic(), sum(os.times()[:4])
        report = report_of(bug)
        print(f"{bug.example}: {bug.name}: {time.monotonic() - began:.1f} s, "
              f"{sum(os.times()[:4]) - began_cpu:.1f} s of CPU")
        print(re.sub(r"(?m)^", "    ", report or "nothing found"), flush=True)
        surprises += bool(report) == is_correct
    return min(surprises, 1)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
