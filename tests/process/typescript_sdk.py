"""Builds the TypeScript SDK, and installs its packed archive without the npm registry.

typescript_sdk.py DIRECTORY installs it there, for the tutorial's test. That has no network, so
the SDK must have been built before.
"""

import fcntl
import functools
import pathlib
import subprocess
import sys

from programs import ROOT

SDK = ROOT / "sdk" / "typescript"


def run(command, directory=SDK, **options):
    """Returns the output. A failure shows it."""
    done = subprocess.run(command, cwd=directory, text=True, check=False, timeout=600,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **options)
    if done.returncode != 0:
        raise AssertionError(f"{' '.join(command)} exited with {done.returncode}:\n{done.stdout}")
    return done.stdout


@functools.cache
def built():
    """Test files run side by side, so one builds while the others wait."""
    lock_file = SDK / "package-lock.json"
    installed = SDK / "node_modules" / ".package-lock.json"
    with lock_file.open() as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not installed.exists() or installed.stat().st_mtime < lock_file.stat().st_mtime:
            run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"])
        run(["npm", "run", "build"])
    return SDK


def install(project):
    """Makes a project with the archive of `npm pack`, and the SDK's own Zod and TypeScript."""
    (project / "package.json").write_text('{"type": "module"}\n')
    archive = run(["npm", "pack", "--silent", "--ignore-scripts", str(SDK)], project).strip()
    linked = [str(SDK / "node_modules" / name) for name in ("zod", "typescript", "@types/node")]
    run(["npm", "install", "--offline", "--ignore-scripts", "--no-audit",
         f"./{archive}", *linked], project)


if __name__ == "__main__":
    install(pathlib.Path(sys.argv[1]).resolve())
