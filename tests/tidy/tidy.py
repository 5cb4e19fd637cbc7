#!/usr/bin/env python3
"""The house style as a test: prints what breaks it.

tidy.py [ROOT] ends with 1 when something breaks a rule that exceptions.txt does not excuse.
"""

import collections
import pathlib
import re
import sys
from collections.abc import Iterator

HERE = pathlib.Path(__file__).resolve().parent
# A folder includes only what stands left of it, and itself.
ARROW = ["raft", "codec", "persistence", "actors", "groups", "cluster", "node", "durable",
         "backup", "processors", "http", "server", "nacos", "apps"]
# The public headers in troupe/. Each counts as part of the lowest folder that uses it.
PUBLIC = {"error": "codec", "processor": "persistence", "group": "actors", "session": "groups",
          "client": "groups", "node": "node", "test_replica": "groups", "caf": "node",
          "testing": "durable", "test_cluster": "durable", "simulation": "durable",
          "processes": "durable", "explore": "durable", "actors_of": "durable",
          "actor": "durable", "app": "durable", "call": "durable", "context": "durable",
          "fields": "durable", "outcome": "durable", "ref": "durable", "workflow": "durable",
          "check_runs": "durable", "kinds": "groups", "recovery": "backup",
          "kv": "processors", "status": "actors", "tls": "actors", "quota": "codec",
          "builtin": "processors", "module": "server", "server": "server", "nacos": "nacos"}
NODE_INTERNAL_HEADERS_MAX = 14
FOLDERS = ARROW + ["troupe", "examples", "bench", "tests", "scripts", "cmake", "web"]
CPP = {".hpp", ".cpp"}
CODE = CPP | {".py", ".sh"}
GENERATED = {"__pycache__", ".venv", "build", "node_modules"}
TEXT = CODE | {".cmake", ".js", ".css", ".html", ".table"}
LINE_CHARACTERS_MAX = 100
INCLUDE = re.compile(r'^\s*#\s*include\s*([<"])([^">]+)[">]')
PURE = ("raft/", "cluster/placement/")
IMPURE = re.compile(r'#\s*include\s*[<"](caf|rocksdb|msgpack|spdlog|thread|mutex|random|chrono)')
# The name of a test: the first literals that a macro of Catch is given, behind a fixture's class.
TEST_NAME = re.compile(r'\b(?:TEMPLATE_\w*)?(?:TEST_CASE|SCENARIO)\w*\s*\([^()"{};]*'
                       r'((?:"(?:\\.|[^"\\\n])*"\s*)+)')
# What a node is told, or a user pastes, and a node connects to: a port of this machine.
CONNECTED = re.compile(r"(bench|examples|scripts|run|tests/(http|process))(/|$)"
                       r"|tests/nacos/(http/|[^/]*$)")
# The first of four numbers, of which Python or C++ may put in the later ones.
ADDRESS = re.compile(r'(?:(?<=%[\dA-F]{2})|(?<![\d.]))(\d{1,3})'
                     r'(?:\.(?:\d{1,3}|\{[^}]+\})){2}\.[\d{"]')
# The table of features and the enum itself are the only places with level numbers.
LEVEL_TABLES = ("codec/feature.hpp", "codec/group_level.")
LEVEL_NUMBER = re.compile(
    r"\b(?:group|feature)_level(?:::(?:level_[1-9]|second|third)|[({][1-9])|\bhas_level_\d"
    r"|\b(?:\w+_)?level(?:_|_max|_min)?(?:\(\))?\)? (?:[<>]=?|[=!]=) [1-9]"
    r"|\b[1-9]U? (?:[<>]=?|[=!]=) (?:[\w()]+(?:\.|->))*level_?\b")
DRAWERS = {"util", "utils", "common", "helper", "helpers", "manager", "impl", "misc"}

Broken = collections.namedtuple("Broken", "rule path line what")


class File:
    def __init__(self, root, path):
        self.path = path.relative_to(root).as_posix()
        self.folder = self.path.split("/")[0]
        self.name = path.name
        self.stem = path.stem
        self.suffix = path.suffix
        self.text = path.read_text(encoding="utf-8")
        self.lines = self.text.splitlines()


def is_text(path):
    """By its suffix; a program has none and says who runs it."""
    if not path.is_file():
        return False
    return path.suffix in TEXT or not path.suffix and path.read_bytes().startswith(b"#!")


def files(root):
    for folder in FOLDERS:
        yield from (File(root, path) for path in sorted((root / folder).rglob("*"))
                    if GENERATED.isdisjoint(path.relative_to(root).parts) and is_text(path))
    yield from (File(root, path) for path in sorted(root.glob("*")) if is_text(path))


def each_include(file):
    """(line number, bracket, path) of each include."""
    for number, line in enumerate(file.lines, 1):
        found = INCLUDE.match(line)
        if found:
            yield number, found[1], found[2]


def layer(path):
    """The folder of ARROW that a file belongs to, or None."""
    folder, _, rest = path.partition("/")
    if folder == "troupe":
        return PUBLIC.get(rest.removesuffix(".hpp"))
    return folder if folder in ARROW else None


def arrow(file):
    """An include may point to the left only."""
    own = layer(file.path)
    if file.suffix not in CPP or not own:
        return
    for number, bracket, included in each_include(file):
        target = layer(included)
        if target and ARROW.index(target) > ARROW.index(own):
            yield Broken("arrow", file.path, number, f"{own} must not include {included}")
        if bracket == '"' and "/" not in included:
            yield Broken("arrow", file.path, number, f'"{included}" names no folder')


def public_only(file):
    """troupe/ holds only the public headers, and examples include no others."""
    if file.suffix in CPP and file.folder == "troupe" and not layer(file.path):
        yield Broken("public", file.path, 1, "is not listed in PUBLIC of tidy.py")
    if file.suffix not in CPP or file.folder != "examples":
        return
    for number, _, included in each_include(file):
        if layer(included.removeprefix("troupe/")):
            yield Broken("public", file.path, number, f"{included} is internal")


def purity(file):
    """The core and the placement rules use no library, clock, thread or randomness."""
    if not file.path.startswith(PURE):
        return
    for number, line in enumerate(file.lines, 1):
        if IMPURE.search(line):
            yield Broken("purity", file.path, number, line.strip())
    for number, _, included in each_include(file):
        if layer(included) not in (None, "raft", "codec") and not included.startswith(PURE):
            yield Broken("purity", file.path, number, f"must not include {included}")


def lines(file):
    for number, line in enumerate(file.lines, 1):
        if "\t" in line:
            yield Broken("tab", file.path, number, "has a tab")
        if line != line.rstrip() and file.suffix != ".table":  # an answer may end so
            yield Broken("blank", file.path, number, "ends with blanks")
        if file.suffix in CODE and len(line) > LINE_CHARACTERS_MAX:
            yield Broken("line", file.path, number, f"{len(line)} characters")


def ending(file):
    if file.text and not file.text.endswith("\n"):
        yield Broken("blank", file.path, len(file.lines), "does not end with a newline")


def name(file):
    if DRAWERS & set(re.split(r"[._-]", file.stem.lower())):
        yield Broken("name", file.path, 1, "names a drawer, not a thing")


def opening(file):
    if file.suffix == ".hpp" and not (file.lines and file.lines[0].startswith("// ")):
        yield Broken("opening", file.path, 1, "must open with its role and its ignorance")


def test_names(file):
    """Catch hands names to CMake as a list: a semicolon makes two of one, which run nothing and
    pass, a bracket joins all that follow, a backslash escapes what stands behind it."""
    if file.suffix not in CPP or file.folder != "tests":
        return
    for found in TEST_NAME.finditer(file.text):
        signs = sorted(set(found[1]) & set("[];\\"))
        if signs:
            line = file.text.count("\n", 0, found.start(1)) + 1
            yield Broken("test-name", file.path, line, f"has {' '.join(signs)}, a sign of CMake's")


def addresses(file):
    """Nodes probe the instances that they are told of: those of others are not ours to knock at."""
    if not CONNECTED.match(file.path):
        return
    for number, line in enumerate(file.lines, 1):
        for found in ADDRESS.finditer(line):
            if found[1] not in ("0", "127"):
                yield Broken("address", file.path, number, f"{found[0]}… is no loopback address")


def level_numbers(file: File) -> Iterator[Broken]:
    """Code asks for a named feature, and never compares level numbers."""
    if file.suffix not in CPP or file.folder == "tests" or file.path.startswith(LEVEL_TABLES):
        return
    for number, line in enumerate(file.lines, 1):
        found = LEVEL_NUMBER.search(line.partition("//")[0])
        if found:
            yield Broken("level", file.path, number,
                         f"has {found[0]}; ask for a feature of codec/feature.hpp")


def parts_of_include(path: str, included: str) -> tuple[str, str]:
    """The two entries of the deepest common folder: a subfolder ends with a slash, and a module's
    header and source count as one."""
    own, other = (name.rsplit(".", 1)[0].split("/") for name in (path, included))
    depth = 1 + sum(own[:end] == other[:end] for end in range(1, min(len(own), len(other))))
    return ("/".join(own[:depth]) + "/" * (len(own) > depth),
            "/".join(other[:depth]) + "/" * (len(other) > depth))


def cycles(all_files: list[File]) -> Iterator[Broken]:
    """No chain of includes leaves a subfolder and returns to it."""
    edges: dict[str, dict[str, tuple[str, int]]] = collections.defaultdict(dict)
    for file in all_files:
        for number, _, included in each_include(file) if file.folder in ARROW else ():
            own, other = parts_of_include(file.path, included)
            if own != other and included.startswith(file.folder + "/"):
                edges[own].setdefault(other, (file.path, number))
    for start in sorted(part for part in edges if part.endswith("/")):
        chains = [[start]]
        reached = set()
        for chain in chains:  # grows breadth first, so the shortest cycle is found
            if start in edges[chain[-1]]:
                path, number = edges[chain[-1]][start]
                yield Broken("cycle", path, number, " -> ".join([*chain, start]))
                break
            chains += [[*chain, part] for part in edges[chain[-1]] if part not in reached]
            reached.update(edges[chain[-1]])


def public_reach(all_files: list[File]) -> Iterator[Broken]:
    """A header that a public one includes, directly or not, is installed and compiled by users."""
    headers = {file.path: file for file in all_files if file.suffix == ".hpp"}
    for path in (path for path in headers if path.startswith("troupe/")):
        reached = [path]
        for header in reached:  # grows
            reached += {included for _, _, included in each_include(headers[header])
                        if included in headers and included not in reached}
        internal = [header for header in reached if not header.startswith("troupe/")]
        if "raft/core.hpp" in internal:
            yield Broken("reach", path, 1, "reaches raft/core.hpp; raft/status.hpp has its values")
        if path == "troupe/node.hpp" and len(internal) > NODE_INTERNAL_HEADERS_MAX:
            yield Broken("reach", path, 1, f"reaches over {NODE_INTERNAL_HEADERS_MAX} internal "
                                           f"headers: {' '.join(sorted(internal))}")


RULES = (arrow, public_only, purity, lines, ending, name, opening, test_names, addresses,
         level_numbers)


def exceptions():
    """{(rule, path): reason}; a line is `rule path reason…`."""
    found = {}
    for line in (HERE / "exceptions.txt").read_text(encoding="utf-8").splitlines():
        if line.strip() and not line.startswith("#"):
            rule, path, reason = line.split(maxsplit=2)
            found[rule, path] = reason
    return found


def check(all_files):
    """What is broken and not excused; an exception that excuses nothing is broken, too."""
    excused = exceptions()
    unused = set(excused)
    for file in all_files:
        for rule in RULES:
            for broken in rule(file):
                unused.discard((broken.rule, broken.path))
                if (broken.rule, broken.path) not in excused:
                    yield broken
    yield from cycles(all_files)
    yield from public_reach(all_files)
    for rule, path in sorted(unused):
        yield Broken("exception", "tests/tidy/exceptions.txt", 0, f"{rule} {path} excuses nothing")


def main():
    root = pathlib.Path(sys.argv[1]).resolve() if len(sys.argv) > 1 else HERE.parents[1]
    all_files = list(files(root))
    broken = list(check(all_files))
    for rule, path, line, what in broken:
        print(f"{path}:{line}: {rule}: {what}")
    return 1 if broken else 0


if __name__ == "__main__":
    sys.exit(main())
