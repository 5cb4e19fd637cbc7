"""The accounts of sharded_bank.cpp, for tests of backup, restore and rescue."""

import contextlib
import json
import subprocess

from http_client import DONE, NOT_DONE
from programs import program
from waiting import wait_until

ACCOUNTS = [f"a{number}" for number in range(24)]


def call(node, account, handler, **message):
    """Repeats only a request that was not applied."""

    def attempt():
        with contextlib.closing(node.client()) as client:
            answer = client.request("POST", f"/actors/v1/bank/account/{account}/{handler}",
                                    json.dumps(message), {"Content-Type": "application/json"})
        assert answer.outcome() == DONE or answer.retriable(), (answer.status, answer.body)
        return answer.outcome() != NOT_DONE and answer

    return wait_until(attempt, f"{handler} of {account}").json()


def open_accounts(node, amount=100):
    """Returns the bank's total."""
    for account in ACCOUNTS:
        call(node, account, "deposit", amount=amount)
    return amount * len(ACCOUNTS)


def transfer_between_all(node):
    """Returns the number of transfers."""
    pairs = [(one, other) for one in ACCOUNTS[:10] for other in ACCOUNTS[:10] if one != other]
    for one, other in pairs:
        call(node, one, "transfer", to=other, amount=1)
    return len(pairs)


def status(node):
    return wait_until(lambda: node.get_json("/admin/v1/apps"), "the app's status")["apps"][0]


def audit(node):
    """The sums over all accounts, once no message is queued."""

    def is_idle():
        shown = status(node)
        return not shown["problem"] and shown["outgoing"] == shown["messages"] == 0

    wait_until(is_idle, "all messages delivered", poll_s=0.1)
    statements = [call(node, account, "audit") for account in ACCOUNTS]
    return {field: sum(each[field] for each in statements) for field in statements[0]}


@contextlib.contextmanager
def transfers(cluster):
    """Clients move money between the accounts meanwhile. Yields a list, which afterwards has a
    line for each failed call and one with the number of transfers."""
    addresses = ",".join(node.peer_address for node in cluster.running())
    with subprocess.Popen([program("sharded_bank"), "load", addresses, str(len(ACCOUNTS)), "8"],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as load:
        try:
            assert load.stdout.readline() == b"running\n"
            lines = []
            yield lines
            lines += load.communicate(timeout=90)[0].decode().splitlines()
        finally:
            load.kill()
