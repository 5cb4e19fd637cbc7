"""Runs troupectl for recovery_operator.py: disturbs a command, and repeats it until it ends."""

import contextlib
import subprocess
import time
from typing import NamedTuple

from ctl import start_ctl
from waiting import PATIENCE_S, wait_until

REQUEST_TIMEOUT_S = "5"
REPEAT_S = 0.2
USAGE_ERROR = 2
RESTORE_STATES = ("receiving", "checking", "restoring")
DISTURBANCES = (None, "interrupt", "kill", "cut off")


class Result(NamedTuple):
    code: int
    text: str


def feed(process, data, is_last=False):
    """Writes to the standard input of a command, which may have ended."""
    with contextlib.suppress(BrokenPipeError):
        process.stdin.write(data)
        process.stdin.flush()
    if is_last:
        with contextlib.suppress(BrokenPipeError):
            process.stdin.close()
        process.stdin = None


class Commands:
    def __init__(self, cluster, log):
        self.cluster, self.log = cluster, log
        self.typical_s = 0.2  # how long the first backup took, as a measure of the machine

    def once(self, *words, at=None, meanwhile=None, known=None):
        """`at` lists the endpoints. `meanwhile` gets the running process. An attempt with the
        `known` result is not logged."""
        endpoints = ",".join(node.http_address for node in at or self.cluster.running())
        if not known:
            self.log(" ".join(["troupectl", *map(str, words)])
                     + (f", first at node {at[0].id}" if at else ""))
        with start_ctl(endpoints, "--timeout", REQUEST_TIMEOUT_S, *map(str, words),
                       stdin=subprocess.PIPE, stderr=subprocess.STDOUT,
                       cwd=self.cluster.directory) as process:
            try:
                if meanwhile:
                    meanwhile(process)
                output = process.communicate(timeout=2 * PATIENCE_S)[0]
            finally:
                process.kill()
        result = Result(process.returncode, output.decode(errors="replace").strip())
        if result != known:
            last_line = result.text.rpartition("\n")[2]
            self.log(f"  {'repeated, ' if known else ''}exit code {result.code}: {last_line}")
        assert result.code != USAGE_ERROR, result.text
        return result

    def repeat(self, *words, is_final=lambda result: False, first_words=None, **how):
        """Until it succeeds or `is_final`. `first_words` and `how` are for the first attempt."""
        result = self.once(*first_words or words, **how)
        deadline = time.monotonic() + PATIENCE_S
        while result.code != 0 and not is_final(result):
            assert time.monotonic() < deadline, (
                f"repeating does not finish {' '.join(map(str, words))}: {result.text}")
            time.sleep(REPEAT_S)
            result = self.once(*words, known=result)
        return result

    def wait_restoring(self, process, states=RESTORE_STATES):
        """Until a node is in one of these states, or the command has ended."""
        def has_begun():
            return process.poll() is not None or any(
                (node.get_json("/health/restore") or {}).get("state") in states
                for node in self.cluster.running())

        wait_until(has_begun, "the restore begins or ends")

    def run_for(self, process, seconds):
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(seconds)

    def disturbance(self, choice, victims=None, kinds=DISTURBANCES, is_restore=False):
        """A function for `meanwhile`, which strikes at a random moment of the command."""
        kind, victim = choice.choice(kinds), choice.choice(victims or self.cluster.nodes)
        fraction, outage_s = choice.random() ** 2, choice.uniform(0.2, 2)
        states = choice.choice([RESTORE_STATES, ("restoring",)])

        def disturb(process):
            if not kind:
                return
            if is_restore:
                self.wait_restoring(process, states)
            self.run_for(process, fraction * self.typical_s)
            if process.poll() is not None:
                return
            if kind == "interrupt":
                self.log("  interrupt the command")
                process.kill()
                return
            self.log(f"  {kind} node {victim.id} for up to {outage_s:.1f} s")
            (self.cluster.kill if kind == "kill" else self.cluster.cut_off)(victim)
            self.run_for(process, outage_s)
            self.cluster.bring_back(victim)

        return disturb
