"""Deadlines for a busy machine: the time that a node waits for a CPU does not count."""

import pathlib
import time

from waiting import POLL_S

NS_PER_S = 1e9


def waited_s(pid):
    """The longest time that any thread of the process was runnable but not running."""
    longest = 0
    try:
        for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
            longest = max(longest, int((thread / "schedstat").read_text().split()[1]))
    except OSError:  # the process or one of its threads has exited
        pass
    return longest / NS_PER_S


class Deadline:
    """`seconds` from now, extended by the time that one of the `nodes` waits for a CPU."""

    def __init__(self, seconds, nodes):
        self.seconds = seconds
        self.begin = time.monotonic()
        self.waited = {node.process.pid: waited_s(node.process.pid)
                       for node in nodes if node.is_running()}

    def is_over(self):
        withheld = max((waited_s(pid) - before for pid, before in self.waited.items()), default=0)
        return time.monotonic() > self.begin + self.seconds + withheld

    def wait_until(self, condition, describe):
        while not condition():
            if self.is_over():
                raise AssertionError(f"not within {self.seconds} s: {describe()}")
            time.sleep(POLL_S)
