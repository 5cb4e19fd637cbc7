"""One connection to a node's peer port, from docs/specification/wire-format.md."""

import collections
import ctypes
import socket
import struct

from waiting import PATIENCE_S

HELLO, REQUESTS = 1, 4
PROPOSE, QUERY, QUERY_LOCAL, SNAPSHOT, PROPOSE_SESSION = 1, 2, 3, 7, 8
OK, NO_LEADER, OVERLOADED, UNKNOWN_GROUP, INVALID_ARGUMENT, REFUSED = 0, 1, 3, 64, 67, 69
# The code of a reply that did not come, because the node closed the connection.
CLOSED = -1

Reply = collections.namedtuple("Reply", "code message index data")

_xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
_xxh3.restype, _xxh3.argtypes = ctypes.c_uint64, (ctypes.c_char_p, ctypes.c_size_t)


def pack(*values):
    """The msgpack of each value, one after the other."""
    def one(value):
        if value is None or isinstance(value, bool):
            return {None: b"\xc0", False: b"\xc2", True: b"\xc3"}[value]
        if isinstance(value, int):
            return bytes([value]) if value < 128 else struct.pack(">BQ", 0xcf, value)
        if isinstance(value, list):
            return bytes([0x90 + len(value)]) + pack(*value)
        mark, data = (0xda, value.encode()) if isinstance(value, str) else (0xc5, value)
        return struct.pack(">BH", mark, len(data)) + data
    return b"".join(map(one, values))


def unpack(stream):
    """The next value of a binary stream. Texts stay bytes."""
    def number(size):
        return int.from_bytes(stream.read(size), "big")
    mark = number(1)
    if mark < 0x80:
        return mark
    if 0x90 <= mark < 0xa0:
        return [unpack(stream) for _ in range(mark - 0x90)]
    if 0xa0 <= mark < 0xc0:
        return stream.read(mark - 0xa0)
    if 0xcc <= mark <= 0xcf:
        return number(1 << (mark - 0xcc))
    return stream.read(number({0xc4: 1, 0xc5: 2, 0xc6: 4, 0xd9: 1, 0xda: 2, 0xdb: 4}[mark]))


class NativeLink:
    """`secret` is the user's password, or a token if there is no user. With `node_id`, the hello is
    that of a node. `tls` is an ssl.SSLContext. `rejection` is None, or the Reply that has rejected
    the hello."""

    def __init__(self, node, user="", secret="", node_id=0, tls=None):
        self.socket = socket.create_connection((node.peer_host, node.peer_port), PATIENCE_S)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname=node.peer_host)
        self.stream = self.socket.makefile("rb")
        self.last_id = 0
        sender = (["troupe", node_id, node.id, 1, "127.0.0.1:1", 1, 8] if node_id
                  else ["", 0, 0, 0, "", 0, 0])
        self.send(HELLO, pack([3, *sender, 0, 0, *([user, secret] if secret else [])]))
        code, message, *_ = self.receive() or (CLOSED, b"")
        self.rejection = Reply(code, message, 0, b"") if code != OK else None

    def send(self, kind, body):
        head = struct.pack(">2sBBI", b"Tr", 1, kind, len(body))
        try:
            self.socket.sendall(head + struct.pack(">Q", _xxh3(head + body, 8 + len(body))) + body)
        except ConnectionError:
            pass  # receive() reports it

    def receive(self):
        """The value in the next frame that has one, or None at the end of the connection."""
        try:
            while head := self.stream.read(16):
                if any(head[4:8]):
                    return unpack(self.stream)
        except ConnectionError:
            pass
        return None

    def begin(self, kind, group, data=b"", timeout_ms=PATIENCE_S * 500):
        """Sends a request. Only one may be in flight."""
        self.last_id += 1
        self.send(REQUESTS, pack([self.last_id, kind, group, timeout_ms, False, None, data]))

    def reply(self):
        _, code, message, _, index, _, data = self.receive() or (0, CLOSED, b"", b"", 0, 0, b"")
        return Reply(code, message, index, data)

    def ask(self, *request, **how):
        self.begin(*request, **how)
        return self.reply()

    def close(self):
        self.stream.close()
        self.socket.close()
