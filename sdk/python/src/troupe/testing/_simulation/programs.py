"""Finds the server's programs."""

import importlib.util
import os
import shutil
from pathlib import Path

Named = str | os.PathLike[str] | None


def find_server(named: Named) -> str:
    if program := shutil.which(named or "trouped"):
        return str(program)
    if named:
        raise FileNotFoundError(f"the server {named} was not found or is not executable; "
                                "set TROUPED, or the argument trouped, to its path")
    package = importlib.util.find_spec("troupe_server")
    if package and package.origin:
        return str(Path(package.origin).parent / "bin" / "trouped")
    raise FileNotFoundError("trouped was not found; install the wheel troupe_server-*.whl, which "
                            "./run package builds, or set TROUPED to the server's path")


def find_simulator(named: Named) -> str:
    advice = "set TROUPE_SIMULATOR, or the argument simulator, to its path"
    if named := named or os.environ.get("TROUPE_SIMULATOR"):
        places = [os.fspath(named)]
    else:
        try:
            server = Path(find_server(os.environ.get("TROUPED")))
        except FileNotFoundError as error:
            raise FileNotFoundError(f"troupe-simulator comes with the server, but {error}; or "
                                    f"{advice}") from None
        # A package may have a command that is not a link to the program.
        places = [str(each.with_name("troupe-simulator")) for each in (server.resolve(), server)]
    for place in places:
        if program := shutil.which(place):
            return program
    raise FileNotFoundError(f"the simulator {places[0]} was not found or is not executable; "
                            f"{advice}")
