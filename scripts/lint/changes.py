"""Finds the files that have changed since the last release, which passed the linters."""

import pathlib
import subprocess

import new_files

RELEASE = "scripts/lint/release.txt"
# A change to one of these can cause a finding in any file.
SETTINGS = {".clang-tidy", "scripts/lint/suppressed_warnings.txt", "scripts/lint/tools.py"}


def git(root: pathlib.Path, *arguments: str) -> str:
    return subprocess.run(["git", *arguments], cwd=root, check=True, capture_output=True,
                          text=True).stdout


def since_release(root: pathlib.Path) -> set[str] | None:
    """Includes uncommitted files, and those that were exempt then. None means any file: the
    settings have changed, or the release is not in the history, as in an archive."""
    try:
        commit = (root / RELEASE).read_text(encoding="utf-8").split()[-1]
        listed = git(root, "diff", "-z", "--name-only", "--relative", commit, "--")
        listed += git(root, "ls-files", "-z", "--others", "--exclude-standard")
        exempt = git(root, "show", f"{commit}:./{new_files.EXEMPT}")
    except (OSError, subprocess.CalledProcessError):
        return None
    changed = set(listed.split("\0")[:-1])
    return None if changed & SETTINGS else changed | set(exempt.splitlines())
