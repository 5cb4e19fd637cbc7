"""isolation: keeps other projects' servers in a network namespace that has only loopback."""

import os
import socket
import sys


def is_isolated() -> bool:
    return [name for _, name in socket.if_nameindex()] == ["lo"]


def run_isolated(*more_arguments: str) -> None:
    """Replaces this process with the same command in such a namespace."""
    os.execvp("unshare", ["unshare", "--map-root-user", "--net", "sh", "-c",
                          'ip link set lo up && exec "$@"', "sh", sys.executable, *sys.argv,
                          *more_arguments])
