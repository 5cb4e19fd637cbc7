"""The light, paced clients of recovery_walks.py, which record a history. Each target has an HTTP
client, each list group also a native client with sessions, and one client takes Nacos locks."""

import base64
import contextlib
import itertools
import json
import pathlib
import random
import re
import subprocess
import sys
import threading

import http_client
from cluster import GRPC_OFFSET, KV
from load import Threads
from programs import program
from recovery_history import ACKNOWLEDGED, NOT_APPLIED, UNKNOWN, Number, Read, Write

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "clients" / "plain"))
from link import Link  # noqa: E402

APP, KIND, LEDGER, LOCKS = "books", "tenant", "ledger", "nacos_lock"
TENANTS = (f"{KIND}:a", f"{KIND}:b")
LISTS = (LEDGER, *TENANTS)
JOURNALS = {f"{APP}/journal/c": f"{APP}:0", f"{APP}/journal/a": f"{APP}:1"}  # with their shards
TARGETS = (KV, *LISTS, *JOURNALS)
TOKEN = re.compile(rb"<(w\d+-\d+)>")  # the first number is the target's position in TARGETS
PAUSE_S = 0.1
TIMEOUT = "timeout_ms=1000"
SOCKET_TIMEOUT_S = 5
OUTCOME_UNKNOWN = 32  # the only error code after which a command may have been applied
SESSION_EXPIRED = 75
# How likely a client is to open a new session: after a success, and after an error.
OFTEN, SELDOM = 0.3, 0.05


def tokens_in(data):
    return tuple(token.decode() for token in TOKEN.findall(data))


def target_of(token):
    return TARGETS[int(token[1:].partition("-")[0])]


def request(node, method, target, body=None, headers=None):
    with contextlib.closing(node.client(SOCKET_TIMEOUT_S)) as client:
        return client.request(method, target, body, headers)


def send_write(node, target, token, key):
    """Returns the response, and for a success the reply and the number that it issued."""
    headers = {"Idempotency-Key": key} if key else {}
    if target == KV:
        answer = request(node, "PUT", f"/kv/v1/w/{token}?{TIMEOUT}", f"<{token}>", headers)
        return answer, answer.status == 200 and (str(answer.version()), answer.version())
    if target in JOURNALS:
        answer = request(node, "POST", f"/actors/v1/{target}/append?{TIMEOUT}",
                         json.dumps({"token": token}),
                         {"Content-Type": "application/json", **headers})
        return answer, answer.status == 200 and (answer.json(), None)
    answer = request(node, "POST", f"/admin/v1/groups/{target}/command?{TIMEOUT}", token)
    return answer, answer.status == 200 and (answer.body.decode(),
                                             int(answer.headers["Troupe-Index"]))


def send_read(node, target):
    """The tokens, or None."""
    if target == KV:
        return read_keys(node)
    if target in JOURNALS:
        answer = request(node, "POST", f"/actors/v1/{target}/tokens?{TIMEOUT}", "{}",
                         {"Content-Type": "application/json"})
        return tokens_in(answer.json().encode()) if answer.status == 200 else None
    answer = request(node, "GET", f"/admin/v1/groups/{target}/query?text=&{TIMEOUT}")
    return tokens_in(answer.body) if answer.status == 200 else None


def read_keys(node):
    values, start = b"", "w/"
    while start:
        answer = request(node, "GET", f"/kv/v1?prefix=w/&from={start}&limit=1000&{TIMEOUT}")
        if answer.status != 200:
            return None
        page = answer.json()
        values += b"".join(base64.b64decode(item["value"]) for item in page["items"])
        start = page["next"]
    return tokens_in(values)


class Clients:
    """Runs from construction until close(). Construct it on the main thread, because the native
    clients exit with the thread that started them."""

    def __init__(self, nodes, history, now, seed, has_nacos):
        self.nodes, self.history, self.now, self.seed = nodes, history, now, seed
        self.counter = itertools.count(1)
        self.sessions = {}
        peers = ",".join(node.peer_address for node in nodes)
        self.native = {group: subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", program("history_server"), "client", peers],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, errors="replace")
            for group in LISTS}
        self.jobs = [*((self.use_http, target) for target in TARGETS),
                     *((self.use_session, group) for group in LISTS),
                     *([(self.use_lock, LOCKS)] if has_nacos else [])]
        self.successes = [0] * len(self.jobs)
        self.last_error = {}
        self.turns = [threading.Lock() for _ in self.jobs]
        self.may_run = threading.Event()
        self.may_run.set()
        self.threads = Threads(len(self.jobs), self._work)

    def close(self):
        try:
            self.threads.stop()
        finally:
            for process in self.native.values():
                process.kill()
                process.communicate()

    def pause(self):
        """Returns when no request is in flight."""
        self.may_run.clear()
        for turn in self.turns:
            with turn:
                pass

    def resume(self):
        self.may_run.set()

    def behind(self, wanted):
        """The clients that have had fewer successes than `wanted`, with their last errors."""
        if self.threads.failure:
            raise self.threads.failure
        return [f"{job.__name__} {target}: {self.last_error.get(target)}"
                for (job, target), count, least in zip(self.jobs, self.successes, wanted)
                if count < least]

    def _work(self, number, stopped):
        """Mostly stays with a node that serves it, so that one that is down slows it little."""
        job, target = self.jobs[number]
        choice = random.Random(f"{self.seed} {number}")
        node = choice.choice(self.nodes)
        while not stopped.wait(choice.uniform(0.5, 1.5) * PAUSE_S):
            with self.turns[number]:
                if not self.may_run.is_set():
                    continue
                is_served = job(node, target, choice)
            self.successes[number] += is_served
            if not is_served or choice.random() < 0.1:
                node = choice.choice([other for other in self.nodes if other is not node])

    def new_token(self, target):
        return f"w{TARGETS.index(target)}-{next(self.counter)}"

    def write(self, node, target, token, key=None):
        """Returns the record. A command with a key may replay a number, so it records none."""
        begin = self.now()
        answer, success = send_write(node, target, token, key)
        end = self.now()
        if success:
            outcome, (reply, number) = ACKNOWLEDGED, success
            if number and not key:
                self.history.append(Number(target, "version", number, begin, end))
        else:
            outcome = UNKNOWN if answer.outcome() == http_client.UNKNOWN else NOT_APPLIED
            reply = f"node {node.id}: {answer.status} {answer.body.decode(errors='replace')}"
            self.last_error[target] = reply
        self.history.append(record := Write(target, token, begin, end, outcome, reply))
        return record

    def read(self, node, target):
        begin = self.now()
        tokens = send_read(node, target)
        if tokens is not None:
            self.history.append(Read(target, begin, self.now(), tokens,
                                     f"a read at node {node.id}", is_ordered=target != KV))
        return tokens is not None

    def use_http(self, node, target, choice):
        token = self.new_token(target)
        key = token if target not in LISTS and choice.random() < 0.3 else None
        outcome = self.write(node, target, token, key).outcome
        if key:
            self.write(choice.choice(self.nodes) if outcome == UNKNOWN else node, target, token,
                       key)
        return (choice.random() < 0.5 or self.read(node, target)) and outcome == ACKNOWLEDGED

    def _ask(self, group, line):
        process = self.native[group]
        begin = self.now()
        print(line, file=process.stdin, flush=True)
        response = process.stdout.readline()
        assert response, f"the native client of {group} exited with {process.wait()}"
        code, number, text = response.rstrip("\n").split(" ", 2)
        if int(code):
            text = self.last_error[group] = f"in a session: error {code} {text}"
        return int(code), int(number), text, begin, self.now()

    def use_session(self, _, group, choice):
        """Keeps a session after an error unless it has expired, so that sessions outlive rescues
        and restores."""
        if not self.sessions.get(group) or choice.random() < self.sessions[group]:
            code, number, _, begin, end = self._ask(group, f"open {group}")
            if code:
                self.sessions[group] = self.sessions.get(group) and SELDOM
                return False
            self.history.append(Number(group, "session ID", number, begin, end, rises=False))
            self.sessions[group] = OFTEN
        token = self.new_token(group)
        code, number, text, begin, end = self._ask(group, f"append {group} {token}")
        outcome = {0: ACKNOWLEDGED, OUTCOME_UNKNOWN: UNKNOWN}.get(code, NOT_APPLIED)
        self.history.append(Write(group, token, begin, end, outcome, text))
        if code == 0:
            self.history.append(Number(group, "version", number, begin, end))
        self.sessions[group] = {0: OFTEN, SESSION_EXPIRED: None}.get(code, SELDOM)
        return code == 0

    def use_lock(self, node, group, _):
        lock = {"key": f"lock-{next(self.counter)}", "lockType": "NACOS_LOCK", "expiredTime": 1000}
        begin = self.now()
        try:
            with contextlib.closing(Link(node.http_host, node.http_port + GRPC_OFFSET, 1)) as link:
                link.set_up({"clientVersion": "test"})
                reply = link.ask("LockOperationRequest",
                                 {"lockOperationEnum": "ACQUIRE", "lockInstance": lock})[1]
        except OSError as failed:
            reply = {"error": str(failed)}
        if "fence" not in reply:
            self.last_error[group] = reply
            return False
        self.history.append(Number(group, "fencing token", reply["fence"], begin, self.now()))
        return True
