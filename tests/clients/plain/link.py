"""One Nacos gRPC connection over a plain socket, with just enough HTTP/2 and protobuf for small
messages."""

import functools
import json
import socket
import struct

DATA, HEADERS, SETTINGS, PING, WINDOW_UPDATE = 0, 1, 4, 6, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
WINDOW = 1 << 30  # opened once: no test or benchmark reads more over one connection


def number(n):
    out = b""
    while n > 127:
        out += bytes([n & 127 | 128])
        n >>= 7
    return out + bytes([n])


def field(at, value):
    return number(at << 3 | 2) + number(len(value)) + value


def fields(data):
    """The fields of a message that has only strings, bytes and messages."""
    at = 0
    while at < len(data):
        key = data[at]
        at += 1
        size = shift = 0
        while True:
            byte = data[at]
            at += 1
            size |= (byte & 127) << shift
            shift += 7
            if byte < 128:
                break
        yield key >> 3, data[at:at + size]
        at += size


def written(kind, body, client_ip="", headers=None):
    metadata = field(3, kind.encode())
    for name, value in (headers or {}).items():
        metadata += field(7, field(1, name.encode()) + field(2, value.encode()))
    if client_ip:
        metadata += field(8, client_ip.encode())
    payload = field(2, metadata) + field(3, field(2, json.dumps(body).encode()))
    return b"\0" + len(payload).to_bytes(4, "big") + payload


def read(payload):
    parts = dict(fields(payload))
    return dict(fields(parts[2]))[3].decode(), json.loads(dict(fields(parts[3]))[2])


def frame(kind, flags, call, payload):
    return struct.pack(">IBI", len(payload) << 8 | kind, flags, call) + payload


@functools.cache
def header_block(path):
    headers = ((":method", "POST"), (":scheme", "http"), (":path", path), (":authority", "nacos"),
               ("content-type", "application/grpc"), ("te", "trailers"))
    return b"".join(b"\0" + bytes([len(name)]) + name.encode() + bytes([len(value)])
                    + value.encode() for name, value in headers)


class Link:
    def __init__(self, host, port, patience_s=15):
        self.socket = socket.create_connection((host, port), patience_s)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
                            + frame(SETTINGS, 0, 0, struct.pack(">HI", 4, WINDOW))
                            + frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", WINDOW)))
        self.arrived = b""
        self.calls = {}
        self.last_call = -1
        self.stream = None

    def send(self, kind, flags, call, payload):
        self.socket.sendall(frame(kind, flags, call, payload))

    def open(self, path, flags, message):
        """Opens a call with its first message."""
        self.last_call += 2
        self.socket.sendall(frame(HEADERS, END_HEADERS, self.last_call, header_block(path))
                            + frame(DATA, flags, self.last_call, message))
        self.calls[self.last_call] = b""
        return self.last_call

    def fill(self):
        more = self.socket.recv(65536)
        if not more:
            raise ConnectionError("the node has closed the connection")
        self.arrived += more

    def has_frame(self):
        return len(self.arrived) >= 9 + self.frame_bytes()

    def receive(self):
        """One frame."""
        while not self.has_frame():
            self.fill()
        end = 9 + self.frame_bytes()
        kind, flags = self.arrived[3], self.arrived[4]
        call, = struct.unpack(">I", self.arrived[5:9])
        payload, self.arrived = self.arrived[9:end], self.arrived[end:]
        if kind in (SETTINGS, PING) and not flags & ACK:
            self.send(kind, ACK, 0, payload if kind == PING else b"")
        if kind == DATA:
            self.calls[call] += payload

    def frame_bytes(self):
        return int.from_bytes(self.arrived[:3], "big")

    def next(self, call):
        """The next message of a call."""
        while True:
            data = self.calls[call]
            end = 5 + int.from_bytes(data[1:5], "big")
            if len(data) >= max(end, 6):
                self.calls[call] = data[end:]
                return read(data[5:end])
            self.receive()

    def set_up(self, body, client_ip=""):
        self.stream = self.open("/BiRequestStream/requestBiStream", 0,
                                written("ConnectionSetupRequest", body, client_ip))

    def begin(self, kind, body, headers=None):
        """Sends a request, and returns the call that will carry the response."""
        return self.open("/Request/request", END_STREAM, written(kind, body, headers=headers))

    def ask(self, kind, body, headers=None):
        """Returns the type and body of the response."""
        return self.next(self.begin(kind, body, headers))

    def hear(self):
        """Acknowledges the next push, and returns its type and body."""
        kind, body = self.next(self.stream)
        answer = {"resultCode": 200, "requestId": body["requestId"]}
        self.send(DATA, 0, self.stream, written(kind.replace("Request", "Response"), answer))
        return kind, body

    def has_message(self, call):
        """Whether next() would not wait."""
        data = self.calls[call]
        return len(data) > 5 and len(data) >= 5 + int.from_bytes(data[1:5], "big")

    def close(self):
        self.socket.close()
