"""Finds the files that have changed since the last commit on which ./test ci passed.

changes.py prints them, or all files if git does not know that commit.
"""

import pathlib
import subprocess
import sys

import new_files

PASSED = ".ci/passed"
# A change to one of these can cause a finding in any file.
SETTINGS = {".clang-tidy", "scripts/lint/tools.py"}


def git(root: pathlib.Path, *arguments: str) -> str:
    return subprocess.run(["git", *arguments], cwd=root, check=True, capture_output=True,
                          text=True).stdout


def passed_commit(root: pathlib.Path) -> str:
    return (root / PASSED).read_text(encoding="utf-8").split()[-1]


def changed_files(root: pathlib.Path) -> set[str] | None:
    """Includes uncommitted and deleted files, and both paths of a moved one. None means any file:
    the commit is not in the history, as in an archive or a shallow clone."""
    try:
        listed = git(root, "diff", "-z", "--name-only", "--no-renames", "--relative",
                     passed_commit(root), "--")
        listed += git(root, "ls-files", "-z", "--others", "--exclude-standard")
    except (OSError, subprocess.CalledProcessError):
        return None
    return set(listed.split("\0")[:-1])


def files_to_lint(root: pathlib.Path) -> set[str] | None:
    """The changed files, and those that were exempt at that commit. None means any file."""
    changed = changed_files(root)
    if changed is None or changed & SETTINGS:
        return None
    exempt = git(root, "show", f"{passed_commit(root)}:./{new_files.EXEMPT}")
    return changed | set(exempt.splitlines())


def main() -> None:
    root = pathlib.Path(__file__).resolve().parents[2]
    changed = changed_files(root)
    if changed is None:
        print(f"git does not know the commit in {PASSED}, so all files count as changed",
              file=sys.stderr)
        changed = set(new_files.all_files(root))
    sys.stdout.writelines(f"{path}\n" for path in sorted(changed))


if __name__ == "__main__":
    main()
