"""The commands of the server's wheel. Each replaces Python with the program of the same name."""

import os
import signal
import sys


def _execute(name: str) -> None:
    # Python ignores these signals, and the program would inherit that.
    for number in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(number, signal.SIG_DFL)
    program = os.path.join(os.path.dirname(__file__), "bin", name)
    os.execv(program, [program, *sys.argv[1:]])


def trouped() -> None:
    _execute("trouped")


def troupectl() -> None:
    _execute("troupectl")


def troupe_simulator() -> None:
    _execute("troupe-simulator")
