"""A node's HTTP port under another number, as with ssh -L or kubectl port-forward."""

import contextlib
import select
import socket
import socketserver
import threading


@contextlib.contextmanager
def port_forward(node, cut_at=None, on_cut=lambda: True):
    """Yields the address. troupectl does not reach the other loopback nodes from there.

    A response is cut off before the last byte of `cut_at`. If `on_cut` then returns false, the
    connection stays open."""

    class Relay(socketserver.BaseRequestHandler):
        def handle(self):
            with contextlib.suppress(OSError), \
                    socket.create_connection((node.http_host, node.http_port)) as inner:
                other = {inner: self.request, self.request: inner}
                tail = b""
                while True:
                    source = select.select(list(other), [], [])[0][0]
                    if not (data := source.recv(1 << 16)):
                        return
                    if cut_at and source is inner:
                        if (at := (tail + data).find(cut_at)) >= 0:
                            self.request.sendall(data[:at + len(cut_at) - 1 - len(tail)])
                            if not on_cut():
                                self.request.recv(1)
                            return
                        tail = (tail + data)[-len(cut_at):]
                    other[source].sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield f"127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()
