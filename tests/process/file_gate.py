"""Pauses a node's threads at their file operations, one at a time (file_gate.c)."""

import collections
import contextlib
import pathlib
import queue
import socket
import subprocess
import threading

from waiting import POLL_S, wait_until

Operation = collections.namedtuple("Operation", "thread name callers path")


def library_of(name, directory):
    """Compiles NAME.c of this folder, for LD_PRELOAD."""
    library = directory / f"{name}.so"
    if not library.exists():
        source = pathlib.Path(__file__).with_name(f"{name}.c")
        subprocess.run(["gcc", "-shared", "-fPIC", "-o", library, source], check=True)
    return str(library)


def prepare(node):
    """Call before the node starts. It is not paused until a Gate is entered."""
    library = library_of("file_gate", node.directory)
    node.data = node.data.resolve()
    node.prefix = ["env", f"LD_PRELOAD={library}", f"GATE_FILES={node.data}/",
                   f"GATE_SOCKET={node.data}.gate"]


class Gate:
    """Holds the operations that `is_held` selects, once per call site."""

    def __init__(self, node, is_held):
        self.node = node
        self.is_held = is_held
        self.waiting = queue.Queue()
        self.passed = []
        self.listener = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self.thread = threading.Thread(target=self.accept)

    def __enter__(self):
        self.listener.bind(f"{self.node.data}.gate")
        self.listener.listen()
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.thread.join()
        self.listener.close()
        while not self.waiting.empty():
            self.waiting.get()[1].close()

    def accept(self):
        known = set()
        with contextlib.suppress(OSError):  # the listener is shut down
            while True:
                connection, _ = self.listener.accept()
                *place, path = connection.recv(4096).decode().split(" ", 3)
                operation = Operation(*place, path.removeprefix(f"{self.node.data}/"))
                if tuple(place) not in known and self.is_held(operation):
                    known.add(tuple(place))
                    self.waiting.put((operation, connection))
                else:
                    connection.close()

    def step_until(self, is_over, meanwhile):
        """Calls `meanwhile(operation)` for each held operation, then releases it."""
        def step():
            try:
                operation, connection = self.waiting.get(timeout=POLL_S)
            except queue.Empty:
                return is_over()
            with connection:
                meanwhile(operation)
            self.passed.append(operation)
            return False

        wait_until(step, "the end of the file operations", poll_s=0)

    def names(self, folder, thread=None):
        """The names of the operations that were held."""
        return {one.name for one in self.passed
                if one.path.startswith(folder) and thread in (None, one.thread)}
