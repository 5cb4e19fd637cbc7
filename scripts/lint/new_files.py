"""Finds the files to lint: sources that exempt.txt does not list. Does not need git, so it also
works in a source archive."""

import os
import pathlib
import re

HERE = pathlib.Path(__file__).resolve().parent
EXEMPT = "scripts/lint/exempt.txt"
KINDS = {".cpp": "c++", ".hpp": "c++", ".py": "python", ".js": "javascript", ".mjs": "javascript",
         ".sh": "shell"}
# The shebang line of a file without a suffix.
INTERPRETER = re.compile(rb"#!.*\b(?:(python)3?|(?:ba|da)?sh)\b")
NOT_SOURCES = {"build", "node_modules", "__pycache__"}
# Skipped, so that ESLint is not installed only to check its own configuration.
SETTINGS = "scripts/lint/npm/eslint.config.mjs"


def kind_of(path: pathlib.Path) -> str | None:
    if path.suffix:
        return KINDS.get(path.suffix)
    with path.open("rb") as file:
        found = INTERPRETER.match(file.readline(100))
    if not found:
        return None
    return "python" if found[1] else "shell"


def all_files(root: pathlib.Path) -> dict[str, str]:
    """{path: kind} for every file that some tool can check."""
    found: dict[str, str] = {}
    for folder, folders, names in os.walk(root):
        folders[:] = [name for name in folders
                      if name not in NOT_SOURCES and (name == ".ci" or not name.startswith("."))]
        for name in names:
            path = pathlib.Path(folder, name)
            kind = kind_of(path) if path.is_file() else None
            if kind:
                found[path.relative_to(root).as_posix()] = kind
    found.pop(SETTINGS, None)
    return found


def exempt(root: pathlib.Path) -> set[str]:
    lines = (root / EXEMPT).read_text(encoding="utf-8").splitlines()
    return {line for line in lines if line and not line.startswith("#")}


def new_files(root: pathlib.Path) -> dict[str, list[str]]:
    """{kind: paths}, without kinds that have none."""
    listed = exempt(root)
    found: dict[str, list[str]] = {}
    for path, kind in sorted(all_files(root).items()):
        if path not in listed:
            found.setdefault(kind, []).append(path)
    return found


def gone(root: pathlib.Path) -> list[str]:
    """Exempt paths that do not exist. A moved file must be listed under its new path."""
    return sorted(path for path in exempt(root) if not (root / path).is_file())
