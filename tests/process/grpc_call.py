"""Sends a gRPC request with headers and an arbitrary text as its body."""

import contextlib

from grpc_connections_test import connect  # puts link on the path
import link


def call(node, kind, text, headers=None, metadata=None):
    """Returns the response body. `headers` go into the Nacos message, `metadata` into HTTP/2."""
    about = link.field(3, kind.encode())
    for name, value in (headers or {}).items():
        about += link.field(7, link.field(1, name.encode()) + link.field(2, value.encode()))
    payload = link.field(2, about) + link.field(3, link.field(2, text.encode()))
    block = link.header_block("/Request/request")
    for pair in (metadata or {}).items():
        block += b"\0" + b"".join(bytes([len(part)]) + part.encode() for part in pair)
    with contextlib.closing(connect(node)) as client:
        number = client.last_call + 2
        client.calls[number] = b""
        client.send(link.HEADERS, link.END_HEADERS, number, block)
        client.send(link.DATA, link.END_STREAM, number, len(payload).to_bytes(5, "big") + payload)
        return client.next(number)[1]
