"""Finds the files on which the result of a part of ./test ci depends. Needs no build.

A part depends on the product's sources, on its row in `row`, and on every file that those tests
import, include or name. A file outside `SEPARATE` is an input of every part, so a new folder causes
too many repeats rather than too few.
"""

import ast
import fnmatch
import functools
import posixpath
import re
from collections.abc import Iterable

import select_tests

# In a pattern, * also matches slashes.
SEPARATE = ("tests/*/*", "tests/relevant.txt", "docs/*", "sdk/*", "examples/*", "bench/*",
            "deploy/*", "*.md", ".ci/*", ".github/*", "scripts/lint/*", "scripts/site/*",
            "scripts/package/*", "scripts/*.py", "scripts/tiers.sh", "scripts/records.sh")
# Inputs of every part although they match SEPARATE. troupectl contains the starter projects.
SHARED = ("examples/starter/*", "*/CMakeLists.txt", "tests/process/run.py", "tests/process/*.c")
# A folder stands for its other files, so that a corrected test repeats only the part that runs it.
TESTS = ("*_test.*", "*/test_*.py", "*.test.ts", "*_fuzz.cpp", "tests/*.md")
# ./test ci writes this file after it has passed.
PASSED = ".ci/passed"

# The inputs of a unit test suite, if they are not just the folder of its name.
SUITES = {
    "bench": ["tests/bench/*.?pp", "bench/"],
    "corpus": ["tests/fuzz/*"],
    "durable_compiler": ["tests/*/compile_*_test.py", "tests/durable/typed/declarations.hpp"],
    "durable_processes": ["tests/durable/processes/*", "tests/process/sharded_bank.cpp",
                          "examples/shop/"],
    "pages": ["tests/docs/program_pages_test.py", "docs/", "bench/"],
    "routes": ["tests/process/http_limits_test.py", "tests/process/watchers_test.py"],
    "script": ["tests/raft/"],
    "simulation_cluster": ["tests/cluster/simulation/*"],
    "simulation_copies": ["tests/nacos/copies/"],
    "simulation_raft": ["tests/simulation/*"],
}
PYTHON_SDK = ["sdk/python/", "tests/sdk/*.txt", "tests/sdk/wheels.py"]
SDKS = {"python": [*PYTHON_SDK, "examples/python/"], "typescript": ["sdk/typescript/"]}
# The inputs of an SDK's check besides the SDK, if they are not just tests/sdk/CHECK_test.py.
SDK_CHECKS = {
    "python apps": ["examples/python/*"],
    "python examples": ["examples/python/*"],
    "python tests": ["sdk/python/*", "docs/reference/python.md"],
    "python conformance": ["tests/sdk/conformance.py"],
    "python packaging": ["tests/sdk/install_test.py"],
    "python agent": ["examples/agent/*"],
    "typescript apps": ["sdk/typescript/test/cluster/cluster.test.ts"],
    "typescript tests": ["sdk/typescript/*"],
    "typescript conformance": ["tests/sdk/conformance.py"],
    "typescript board": ["examples/board/*"],
    "typescript resharding": ["tests/sdk/resharding_test.py", *PYTHON_SDK],
}
# What an installation contains, and what the commands of the manual can reach.
INSTALLED = ["docs/", "sdk/", "examples/", "deploy/", "scripts/package/", "scripts/demo_shop.py",
             "scripts/site/generated_pages.py", "README*.md", "CHANGELOG.md", "SECURITY.md"]


def row(part: list[str]) -> list[str]:
    """Patterns, files and folders. A part without a row depends on every file."""
    match part:
        case ["process", "manual"]:
            return ["tests/process/manual_test.py", *INSTALLED, *PYTHON_SDK,
                    *select_tests.servers().values()]
        case ["process", "records" | "results" as name]:
            return [f"tests/process/{name}_test.py", "scripts/"]
        case ["process", name]:
            return [f"tests/process/{name}_test.py"]
        case ["unit" | "asan", *_, suite]:
            name = suite.removesuffix(":")
            return [*SUITES.get(name, [f"tests/{name.replace('_', '/')}/*"]), "tests/sanitizers/"]
        case ["sdk", "lint"]:
            return ["sdk/*", "examples/python/*", *PYTHON_SDK]
        case ["sdk", language, check]:
            own = SDK_CHECKS.get(f"{language} {check}", [f"tests/sdk/{check}_test.py"])
            return [*own, *SDKS[language], "examples/shop/", "tests/sdk/*.json"]
        case ["generated", *_]:
            return ["tests/generated/", "sdk/", *PYTHON_SDK]
        case ["clients", *_]:
            return ["tests/clients/*"]
        case ["install"]:
            return ["tests/install/install_test.sh", "tests/install/server_packages_test.sh",
                    "examples/*.?pp", *INSTALLED]
        case ["fuzz", *_]:
            return ["tests/fuzz/*"]
        case ["linters"]:
            return ["tests/lint/*", "scripts/lint/"]
        case ["lint", *_, "--in", component]:
            return [f"{component}/*.?pp", "scripts/lint/", PASSED]
        case ["site"]:
            return [*INSTALLED, "*.md", "scripts/site/", "tests/docs/site_*"]
    return ["*"]


def matching(paths: Iterable[str], patterns: Iterable[str]) -> set[str]:
    expression = re.compile("|".join(map(fnmatch.translate, patterns)))
    return set(filter(expression.match, paths))


class Tree:
    def __init__(self, paths: Iterable[str]) -> None:
        self.paths = set(paths)
        self.common = (self.paths - matching(self.paths, SEPARATE)) | matching(self.paths, SHARED)
        self.in_folder: dict[str, set[str]] = {}
        for path in self.paths - matching(self.paths, TESTS):
            folder = path
            while folder := posixpath.dirname(folder):
                self.in_folder.setdefault(folder, set()).add(path)

    def named(self, name: str) -> set[str]:
        if "*" in name:
            return matching(self.paths, [name]) - {PASSED}
        return {name} & self.paths or self.in_folder.get(name.rstrip("/"), set())

    def inputs(self, part: list[str]) -> set[str]:
        found: set[str] = set()
        new = {path for name in row(part) for path in self.named(name)}
        while new:
            found |= new
            new = {path for user in new - self.common for name in references(user)
                   for path in self.named(name)} - found
        return found | self.common


def code_of(path: str) -> str:
    """Without comments and import paths, which name files that the test does not read. In Python,
    strings get single quotes, and the names in `folder / "a" / "b"` are joined."""
    text = select_tests.text_of(path)
    if path.endswith(".sh"):
        return re.sub(r"(?m)^ *#.*", "", text)
    try:
        module = ast.parse(text)
    except SyntaxError:  # The test will report it.
        return text
    for node in ast.walk(module):
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
            node.value.value = None
    return re.sub(r"sys\.path\..*", "", ast.unparse(module)).replace("' / '", "/")


def module_file(name: str, folder: str) -> str:
    bases = ("tests/process", folder, *select_tests.MODULE_FOLDERS)
    paths = (f"{base}/{name}.py" for base in bases)
    return next((path for path in paths if (select_tests.ROOT / path).exists()), "")


@functools.cache
def references(path: str) -> set[str]:
    """The files and folders that this file may use. Most of the candidates do not exist."""
    folder = posixpath.dirname(path)
    if path.endswith((".cpp", ".hpp")):
        headers = re.findall(r'^#include "(.+)"', select_tests.text_of(path), re.M)
        return {*headers, *(f"{folder}/{name}" for name in headers), f"{path[:-4]}.cpp"}
    if not (path.startswith("tests/") and path.endswith((".py", ".sh"))):
        return set()
    code = code_of(path)
    joined = re.findall(r"(?:/ |ROOT\.glob\()'([\w./*-]+)'", code)
    return {
        *(module_file(name, folder) for name in re.findall(r"\b(?:from|import) (\w+)", code)),
        *(f"{base}{name}" for name in joined for base in ("", "tests/", f"{folder}/")),
        *re.findall(r"\b(?:tests|docs|sdk|examples|bench|deploy|scripts)/[\w./-]*\w", code),
        *(source for name, source in select_tests.servers().items() if f"'{name}'" in code),
        *(["bench/"] if "'troupe-bench" in code else []),
    }
