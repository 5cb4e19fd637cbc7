"""A server may be started by a script that does not `exec` it. A signal to that script misses the
server. A process group would reach it, but Ctrl-C would then leave the nodes running."""

import contextlib
import os
from pathlib import Path


def signal_wrapped_server(pid: int, number: int) -> bool:
    """Signals the deepest descendant of `pid` that was given a node's arguments, if any."""
    child_of = {}
    for folder in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):  # The process has ended.
            if b"\0--node-id\0" in (folder / "cmdline").read_bytes():
                parent = (folder / "stat").read_bytes().rpartition(b")")[2].split()[1]
                child_of[int(parent)] = int(folder.name)
    server = pid
    while server in child_of:
        server = child_of.pop(server)
    if server != pid:
        with contextlib.suppress(ProcessLookupError):
            os.kill(server, number)
    return server != pid
