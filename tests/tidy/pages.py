#!/usr/bin/env python3
"""The documentation against the tree: prints each test or script that a page cites and that is not
there, and each actor that architecture.md does not list. Links and paths are looked at by
tests/docs/references.py.

pages.py [ROOT] exits with 1 if it finds something.
"""

import pathlib
import re
import sys

TEST = re.compile(r'([a-z0-9_]+_test)(?: \([^)]*\))?: ("[^"]+"(?:,? (?:and )?"[^"]+")*)')
SCRIPT = re.compile(r"trap_\d\d_\w+")
LITERALS = re.compile(r'"\s*\n\s*"')
SPAWN = re.compile(r"^\S+ (?:\w+::)*spawn_\w+\(", re.M)


def pages(root):
    found = [path for path in root.rglob("*.md")
             if not {"build", "node_modules", ".git"} & set(path.relative_to(root).parts)]
    # Its text is part of docs/internals/benchmarks.md.
    return sorted(path for path in found if path.parent != root / "bench" / "report")


def tests(root, text):
    """Cited by file and claim; a script by its name."""
    for name, claims in TEST.findall(text):
        said = ""
        for file in (root / "tests").rglob(f"{name}.*"):
            code = file.read_text(encoding="utf-8")
            # A long name in C++ is several literals; in Python it is the function's.
            said += code.replace("_", " ") if file.suffix == ".py" else LITERALS.sub("", code)
        for claim in re.findall(r'"([^"]+)"', claims):
            if claim not in said:
                yield f'{name} has no "{claim}"'
    for script in SCRIPT.findall(text):
        if not (root / "tests/raft/scripts" / f"{script}.txt").exists():
            yield f"there is no script {script}"


def actors(root):
    """Every file that spawns an actor is listed in the table of actors."""
    text = (root / "docs/internals/architecture.md").read_text(encoding="utf-8")
    for folder in ("actors", "groups", "nacos"):
        for file in sorted((root / folder).rglob("*.cpp")):
            if SPAWN.search(file.read_text(encoding="utf-8")) and file.name not in text:
                yield f"the actor of {file.relative_to(root)} is not listed"


def main():
    root = pathlib.Path(sys.argv[1] if len(sys.argv) > 1 else
                        pathlib.Path(__file__).parents[2]).resolve()
    wrong = [f"docs/internals/architecture.md: {what}" for what in actors(root)]
    for path in pages(root):
        text = path.read_text(encoding="utf-8")
        wrong += [f"{path.relative_to(root)}: {what}" for what in tests(root, text)]
    print("\n".join(wrong or ["the pages fit the tree"]))
    sys.exit(bool(wrong))


if __name__ == "__main__":
    main()
