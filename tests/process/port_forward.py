"""A node's HTTP port under another number, as with ssh -L or kubectl port-forward."""

import contextlib
import select
import socket
import socketserver
import threading


@contextlib.contextmanager
def port_forward(node):
    """Yields the address. troupectl does not reach the other loopback nodes from there."""

    class Relay(socketserver.BaseRequestHandler):
        def handle(self):
            with contextlib.suppress(OSError), \
                    socket.create_connection((node.http_host, node.http_port)) as inner:
                other = {inner: self.request, self.request: inner}
                while True:
                    source = select.select(list(other), [], [])[0][0]
                    if not (data := source.recv(1 << 16)):
                        return
                    other[source].sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield f"127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()
