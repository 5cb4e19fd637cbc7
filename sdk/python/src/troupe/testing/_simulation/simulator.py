"""The child process that runs the nodes: one line of JSON in each direction for each command."""

import contextlib
import subprocess
from typing import Any

from pydantic_core import from_json, to_json

from .programs import Named, find_simulator

_EXIT_SECONDS = 30  # A fork of this process may keep the simulator's input open.


class Simulator:
    def __init__(self, program: Named) -> None:
        # In its own session, so that Ctrl-C in a debugger does not end it.
        self._process = subprocess.Popen([find_simulator(program)], stdin=subprocess.PIPE,
                                         stdout=subprocess.PIPE, start_new_session=True)
        assert self._process.stdin and self._process.stdout
        self._commands, self._replies = self._process.stdin, self._process.stdout

    def ask(self, command: dict[str, Any]) -> dict[str, Any]:
        """Raises ValueError for a command that the simulator rejects."""
        if self._commands.closed:
            raise RuntimeError("the simulation has been closed")
        line = b""
        with contextlib.suppress(BrokenPipeError):
            self._commands.write(to_json(command) + b"\n")
            self._commands.flush()
            line = self._replies.readline()
        if not line.endswith(b"\n"):
            raise RuntimeError(f"the simulator has exited with status {self._process.wait()}")
        reply: dict[str, Any] = from_json(line)
        if "error" in reply:
            raise ValueError(reply["error"])
        return reply

    def close(self) -> None:
        """At the end of its input, the simulator removes its files and exits."""
        self._replies.close()
        with contextlib.suppress(BrokenPipeError):
            self._commands.close()
        with contextlib.suppress(subprocess.TimeoutExpired):
            self._process.wait(_EXIT_SECONDS)
        self._process.kill()
        self._process.wait()
