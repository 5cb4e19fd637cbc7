"""A TCP proxy in front of both ports of a node. It records what a client sends, moves the client to
another node, and simulates network failures."""

import contextlib
import re
import socket
import threading

from cluster import GRPC_OFFSET, LOOPBACK, free_port


def shut(*sockets):
    for each in sockets:
        with contextlib.suppress(OSError):
            each.shutdown(socket.SHUT_RDWR)


def in_background(function, *arguments):
    thread = threading.Thread(target=function, args=arguments, daemon=True)
    thread.start()
    return thread


class Proxy:
    """with Proxy(node) as proxy: clients connect to proxy.address instead of the node."""

    def __init__(self, node):
        self.node = node
        self.port = free_port()
        self.address = f"{LOOPBACK}:{self.port}"
        self.attempts = 0  # to connect to the gRPC port
        self.open = {0: set(), GRPC_OFFSET: set()}  # clients' sockets, by the port's offset
        self.paths = []  # of HTTP requests
        self.passing = threading.Event()  # while clear, nothing passes, not even a close
        self.passing.set()
        self.listeners = []

    def __enter__(self):
        for offset in self.open:
            self.listeners.append(socket.create_server((LOOPBACK, self.port + offset)))
            in_background(self._accept, self.listeners[-1], offset)
        return self

    def __exit__(self, *_):
        self.passing.set()
        shut(*self.listeners, *self.open[0], *self.open[GRPC_OFFSET])

    def move_to(self, node):
        """Breaks the gRPC connections; new ones go to this node."""
        self.node = node
        shut(*self.open[GRPC_OFFSET])

    def _accept(self, listener, offset):
        with listener, contextlib.suppress(OSError):
            while True:
                client, _ = listener.accept()
                if offset:
                    self.attempts += 1
                in_background(self._serve, client, offset)

    def _serve(self, client, offset):
        self.open[offset].add(client)
        self.passing.wait()
        address = (LOOPBACK, self.node.http_port + offset)
        with client, contextlib.suppress(OSError), socket.create_connection(address) as server:
            back = in_background(self._copy, server, client, False)
            self._copy(client, server, offset == 0)
            back.join()
        self.open[offset].remove(client)

    def _copy(self, source, target, has_requests):
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(65536):
                if has_requests and (request := re.match(rb"[A-Z]+ (/[^ ?]*)", data)):
                    self.paths.append(request[1].decode())
                self.passing.wait()
                target.sendall(data)
        self.passing.wait()
        shut(source, target)
