"""Linter wrappers. Each takes the project root and file paths, and returns the findings as text,
empty if there are none."""

import concurrent.futures
import os
import pathlib
import re
import shutil
import subprocess

import compile_flags
import units

NPM = pathlib.Path(__file__).resolve().parent / "npm"
PYTHON_TOOLS = NPM.parents[2] / "build/lint/venv/bin"  # lint.sh installs them
LINE_CHARACTERS_MAX = 100
# clang-tidy over CAF or Beast takes a processor and up to 2 GiB.
CLANG_TIDY_AT_A_TIME = 2
COMPILE_ERROR = re.compile(r"^(\S+?):\d+:\d+: error: .*\[clang-diagnostic-error", re.M)


def run(root: pathlib.Path, command: list[str]) -> tuple[int, str]:
    done = subprocess.run(command, cwd=root, text=True, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return done.returncode, done.stdout


def findings(root: pathlib.Path, command: list[str]) -> str:
    """The findings of a tool that exits with 0 when it has none."""
    code, output = run(root, command)
    return output or f"{command[0]} exited with {code}\n" if code else ""


def flake8(root: pathlib.Path, files: list[str]) -> str:
    return findings(root, [f"{PYTHON_TOOLS}/flake8", "--isolated",
                           f"--max-line-length={LINE_CHARACTERS_MAX}", *files])


def mypy(root: pathlib.Path, files: list[str]) -> str:
    """Imported exempt modules are read but not checked. Each folder is a separate run, because
    folders may have modules of the same name."""
    folders: dict[str, list[str]] = {}
    for path in files:
        folders.setdefault(os.path.dirname(path), []).append(path)
    return "".join(findings(root, [f"{PYTHON_TOOLS}/mypy", "--config-file=",
                                   "--cache-dir=build/lint/mypy",
                                   "--disallow-untyped-defs", "--follow-imports=silent",
                                   "--ignore-missing-imports", "--scripts-are-modules",
                                   "--no-namespace-packages",  # cluster/ would hide cluster.py
                                   "--no-error-summary", *together])
                   for together in folders.values())


def shellcheck(root: pathlib.Path, files: list[str]) -> str:
    return findings(root, ["shellcheck", "--format=gcc", "--severity=info",
                           "--external-sources", *files])


def installed_headers(root: pathlib.Path) -> pathlib.Path:
    """Where examples find <troupe/...>, as in an installed package."""
    where = root / "build/lint/include"
    where.mkdir(parents=True, exist_ok=True)
    if not (where / "troupe").is_symlink():
        (where / "troupe").symlink_to(root)
    return where


def clang_tidy(root: pathlib.Path, files: list[str]) -> str:
    known = compile_flags.database(root, root / "build/release")
    include = installed_headers(root)
    with concurrent.futures.ThreadPoolExecutor(CLANG_TIDY_AT_A_TIME) as several:
        return "".join(several.map(lambda unit: clang_tidy_unit(root, unit, known, include),
                                   units.plan(root, files)))


def clang_tidy_unit(root: pathlib.Path, unit: units.Unit,
                    known: dict[str, compile_flags.Flags], include: pathlib.Path) -> str:
    """Files that do not compile together, such as two with the same function name, are split."""
    paths = unit.paths
    source = root / "build/lint" / f"{paths[0].replace('/', '_')}_{len(paths)}.cpp"
    source.write_text("".join(f'#include "{root / path}"\n' for path in paths), encoding="utf-8")
    flags = dict.fromkeys(flag for path in paths for flag in compile_flags.flags_of(path, known))
    judged = "|".join(re.escape(path) for path in unit.judged)
    checks = "-bugprone-suspicious-include"
    if paths[0].startswith("tests/"):
        checks += ",-bugprone-exception-escape"  # an exception ends the test, which is right
        checks += ",-bugprone-chained-comparison"  # how Catch takes an assertion apart
    code, output = run(root, ["clang-tidy-22", "--quiet", "--warnings-as-errors=*",
                              f"--checks={checks}",
                              f"--header-filter=^{re.escape(str(root))}/({judged})$", str(source),
                              "--", *flags, "-Wall", "-Wextra", f"-I{root}", f"-I{include}",
                              "-ferror-limit=0", compile_flags.standard_library()])
    if "[clang-diagnostic-error" in output and len(paths) > 1:
        with_errors = {os.path.relpath(root / file, root) for file in COMPILE_ERROR.findall(output)}
        return "".join(clang_tidy_unit(root, part, known, include)
                       for part in units.split(unit, with_errors))
    found = re.sub(r"^\d+ (?:warning|error).* generated\.\n", "", output, flags=re.M)
    return found or f"clang-tidy-22 exited with {code}\n" if code else ""


def npm_packages(root: pathlib.Path) -> pathlib.Path:
    """The folder with the packages of the lock file, and no others."""
    where = root / "build/lint/npm"
    where.mkdir(parents=True, exist_ok=True)
    lock = (NPM / "package-lock.json").read_text(encoding="utf-8")
    stamp = where / "installed-lock.json"
    if not stamp.exists() or stamp.read_text(encoding="utf-8") != lock:
        for name in ("package.json", "package-lock.json"):
            shutil.copy(NPM / name, where / name)
        subprocess.run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"], cwd=where,
                       check=True, stdout=subprocess.DEVNULL)
        stamp.write_text(lock, encoding="utf-8")
    shutil.copy(NPM / "eslint.config.mjs", where / "eslint.config.mjs")
    return where


def eslint(root: pathlib.Path, files: list[str]) -> str:
    where = npm_packages(root)
    return findings(root, [f"{where}/node_modules/.bin/eslint", "--max-warnings=0",
                           f"--config={where}/eslint.config.mjs", *files])


def typescript(root: pathlib.Path, files: list[str]) -> str:
    """Imported exempt modules are read but not checked."""
    where = npm_packages(root)
    _, output = run(root, [f"{where}/node_modules/.bin/tsc", "--noEmit", "--allowJs", "--checkJs",
                           "--strict", "--target", "es2025", "--module", "es2022",
                           "--lib", "es2025,dom", *files])
    # A finding starts with its location; indented lines continue it.
    found = re.findall(r"^\S.*\n(?:[ \t]+.*\n)*", output, re.M)
    return "".join(one for one in found
                   if one.split("(")[0] in files or not re.match(r"\S+\(\d+,\d+\)", one))
