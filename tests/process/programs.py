"""Where the programs under test are."""

import os
import pathlib
import re
import subprocess
import tarfile
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ.get("TROUPE_BUILD", ROOT / "build" / "release"))
# Nodes upgrade one at a time from the first of these releases, and reject those of the second.
PREVIOUS_RELEASE = "fef180a7"
REJECTED_RELEASE = "7da14bb1"


def released_files(pattern):
    """The matching files of all releases: in the folder that TROUPE_RELEASED names, or in a folder
    `released` beside this checkout or one level down."""
    chosen = os.environ.get("TROUPE_RELEASED")
    folders = [pathlib.Path(chosen)] if chosen else [
        ROOT.parent / "released", *ROOT.parent.glob("*/released")]
    return sorted(path for folder in folders for path in folder.glob(pattern))


def released_programs():
    return released_files("*/*program*.tar.xz")


def released_program(test, commit, name="trouped", archive="programs.tar.xz"):
    """A program of a release, until `test` ends. Skips the test if it is missing or cannot run
    here, or fails it with TROUPE_NEEDS_RELEASES, which ./test all sets."""
    give_up = test.fail if os.environ.get("TROUPE_NEEDS_RELEASES") else test.skipTest
    found = released_files(f"{commit}/{archive}")
    if not found:
        give_up(f"needs {commit}/{archive} in the folder that TROUPE_RELEASED names."
                " CONTRIBUTING.md says how to build it")
    folder = test.enterContext(tempfile.TemporaryDirectory(prefix=f"troupe-{commit}-"))
    with tarfile.open(found[0]) as programs:
        programs.extract(name, folder)
    path = pathlib.Path(folder, name)
    started = subprocess.run([path, "--help"], capture_output=True, text=True, check=False)
    if missing := re.search(r"while loading shared libraries: ([^:]+)", started.stderr):
        give_up(f"release {commit} was built for a system with {missing[1]}")
    return path


def program(name):
    """The path of a built program; TROUPED, TROUPECTL, … name another one."""
    chosen = os.environ.get(name.upper())
    if chosen:
        return chosen
    for folder in ("apps", "tests", "tests/linearizability", "bench"):
        path = BUILD / folder / name
        if path.is_file():
            return str(path)
    raise AssertionError(f"{name} is not built under {BUILD}; run ./run build")
