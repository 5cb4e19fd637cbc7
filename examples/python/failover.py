"""Calls counter.py on three real nodes, kills its leader and then its worker, and draws the run.

    python examples/python/failover.py docs/images    # the tutorial's picture
"""

import sys
import time
from dataclasses import dataclass, field
from pathlib import Path

import counter
from counter import Counter
from troupe.testing import Cluster

CALL_INTERVAL_S = 0.02
LEFT, RIGHT, TOP, BOTTOM = 56, 740, 84, 196
TITLE = "{calls} calls of add(1), and the count is {count}: none lost, none counted twice"
KILLS = ("kill -9 the leader", "kill -9 the worker")


@dataclass
class Recording:
    """Times are in seconds from the start."""

    responses: list[tuple[float, int]] = field(default_factory=list)
    pauses: list[tuple[float, float]] = field(default_factory=list)  # from a kill to a response


def record(calls_between_kills: int) -> Recording:
    run = Recording()
    with Cluster() as cluster:
        worker = cluster.start_worker(counter.__file__)
        cluster.client.ref(Counter, "warm-up").call(Counter.add)
        visits = cluster.client.ref(Counter, "visits")
        start = time.monotonic()

        def call() -> None:
            for _ in range(calls_between_kills):
                count = visits.call(Counter.add)
                run.responses.append((time.monotonic() - start, count))
                time.sleep(CALL_INTERVAL_S)

        call()
        for fault in cluster.leader("tally").kill, worker.restart:
            killed = time.monotonic() - start
            fault()
            call()
            run.pauses.append((killed, run.responses[-calls_between_kills][0]))
    if [count for _, count in run.responses] != list(range(1, len(run.responses) + 1)):
        raise AssertionError(f"a call was lost or repeated: {run.responses}")
    return run


def draw(run: Recording) -> str:
    end, count = run.responses[-1]

    def x(seconds: float) -> int:
        return round(LEFT + (RIGHT - LEFT) * seconds / end)

    def y(value: int) -> int:
        return round(BOTTOM - (BOTTOM - TOP) * value / count)

    def text(left: int, top: int, words: object, anchor: str = "middle", style: str = "") -> str:
        return f'<text x="{left}" y="{top}" text-anchor="{anchor}" style="{style}">{words}</text>'

    parts = ['<rect width="760" height="226" rx="8" fill="#f6f7f9"/>',
             text(LEFT, 26, TITLE.format(calls=len(run.responses), count=count), "start",
                  "font-weight:bold;fill:#1b2030")]
    for kill, (begin, until) in zip(KILLS, run.pauses):
        middle = x((begin + until) / 2)
        parts += [f'<path d="M{x(begin)} {TOP}H{x(until)}V{BOTTOM}H{x(begin)}" fill="#f6c4c4"/>',
                  text(middle, TOP - 26, kill, style="fill:#b3201f"),
                  text(middle, TOP - 8, f"paused for {until - begin:.2f} s")]
    steps = "".join(f"H{x(seconds)}V{y(value)}" for seconds, value in run.responses)
    parts += [f'<path d="M{LEFT} {TOP}V{BOTTOM}H{RIGHT}" fill="none" stroke="#9aa4b8"/>',
              f'<path d="M{LEFT} {BOTTOM}{steps}" fill="none" stroke="#3457d5" stroke-width="2"/>',
              *(text(LEFT - 8, y(value) + 4, value, "end") for value in (0, count)),
              *(text(x(second), BOTTOM + 18, f"{second} s") for second in range(int(end) + 1))]
    return "\n".join(['<svg xmlns="http://www.w3.org/2000/svg" width="760" height="226" '
                      'viewBox="0 0 760 226" font-family="sans-serif" font-size="13" '
                      'fill="#5b6478">', *parts, "</svg>\n"])


if __name__ == "__main__":
    recording = record(calls_between_kills=70)
    Path(sys.argv[1], "failover.svg").write_text(draw(recording), encoding="utf-8")
