"""Runs troupectl."""

import json
import os
import subprocess

from programs import program
from waiting import PATIENCE_S


def ctl(endpoints, *arguments, stdin=b"", timeout=str(PATIENCE_S)):
    """The finished process, with stdout and stderr as bytes."""
    environment = dict(os.environ, TROUPE_ENDPOINTS=endpoints)
    return subprocess.run([program("troupectl"), "--timeout", timeout, *arguments], input=stdin,
                          env=environment, capture_output=True, timeout=2 * PATIENCE_S,
                          check=False)


def start_ctl(endpoints, *arguments, **how):
    """The running process; its output is to be read."""
    environment = dict(os.environ, TROUPE_ENDPOINTS=endpoints)
    return subprocess.Popen([program("troupectl"), *arguments], env=environment,
                            **{"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, **how})


def ctl_json(endpoints, *arguments):
    """What a command prints with --output json; it must succeed."""
    done = ctl(endpoints, "--output", "json", *arguments)
    assert done.returncode == 0, done.stderr.decode()
    return json.loads(done.stdout)
