"""Where the programs under test are."""

import os
import pathlib
import tarfile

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


def released_server(release, folder):
    """The trouped of one of released_programs(); an archive is unpacked into `folder`."""
    if release.is_dir():
        return release / "trouped"
    with tarfile.open(release) as programs:
        programs.extractall(folder)
    return next(pathlib.Path(folder).rglob("trouped"))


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
