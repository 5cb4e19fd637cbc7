"""Where the programs under test are."""

import os
import pathlib
import re
import subprocess
import tarfile
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ.get("TROUPE_BUILD", ROOT / "build" / "release"))


def released_programs():
    """The archives with programs of released versions, if there are any: in the folder that
    TROUPE_RELEASED names, or in a folder `released` beside this checkout or one level down.
    TROUPE_RELEASED may also name a folder with the unpacked programs of one release."""
    chosen = os.environ.get("TROUPE_RELEASED")
    if chosen and pathlib.Path(chosen, "trouped").is_file():
        return [pathlib.Path(chosen)]
    folders = [pathlib.Path(chosen)] if chosen else [
        ROOT.parent / "released", *ROOT.parent.glob("*/released")]
    return sorted(path for folder in folders for path in folder.glob("*/programs.tar.xz"))


def unpacked_server(test, release):
    if release.is_dir():
        return release / "trouped"
    folder = test.enterContext(tempfile.TemporaryDirectory(prefix=f"troupe-{release.parent.name}-"))
    with tarfile.open(release) as programs:
        programs.extractall(folder)
    return next(pathlib.Path(folder).rglob("trouped"))


def released_servers(test, commit=""):
    """The trouped of each release whose path contains `commit`, until `test` ends. If there is
    none, or one cannot run here, that part of the test is reported as skipped. It fails instead
    with TROUPE_NEEDS_RELEASES, which ./test all sets."""
    def skip(release, reason):
        with test.subTest(released=release):
            if os.environ.get("TROUPE_NEEDS_RELEASES"):
                test.fail(reason)
            test.skipTest(reason)

    releases = [each for each in released_programs() if commit in str(each)]
    if not releases:
        skip(commit or "any", "needs a released trouped; name its folder in TROUPE_RELEASED."
                              " CONTRIBUTING.md says how to build one")
    servers = []
    for release in releases:
        server = unpacked_server(test, release)
        started = subprocess.run([server, "--help"], capture_output=True, text=True, check=False)
        if missing := re.search(r"while loading shared libraries: ([^:]+)", started.stderr):
            skip(release.parent.name, f"that release was built for a system with {missing[1]}")
        else:
            servers.append(server)
    return servers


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
