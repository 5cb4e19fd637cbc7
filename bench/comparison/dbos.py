"""dbos: a replicated PostgreSQL, and the Python processes that run DBOS workflows on it."""

import os
import pathlib
from collections.abc import Sequence

from comparison import chain_load, databases, options, peer_programs

SDK = "dbos==3.9.0"
LOAD = options.ROOT / "bench" / "dbos" / "chain.py"
PROCESSES = min(os.cpu_count() or 1, 4)  # each can use one core


def require(installation: pathlib.Path, may_install: bool) -> None:
    peer_programs.require_python(installation, SDK, may_install)


class Dbos(databases.Postgres):
    """`prefix` precedes the command of each Python process."""

    def __init__(self, installation: pathlib.Path, postgres: pathlib.Path, directory: pathlib.Path,
                 prefix: Sequence[str] = ()) -> None:
        super().__init__(postgres, directory, keys=0)
        self.app_command = [*prefix, installation / "bin" / "python", LOAD, self.endpoints[0]]
        self.apps: list[chain_load.Process] = []

    def wait_ready(self) -> None:
        super().wait_ready()
        for number in range(PROCESSES):
            app = self.processes[f"app {number}"] = chain_load.Process(self.app_command)
            self.apps.append(app)
            app.run_ms(1)  # The first process creates the tables.

    def runs(self, clients_each: int, seconds: float, steps: int) -> dict[str, float]:
        for app in self.apps:
            app.begin(clients_each, seconds, steps)
        found = [app.results() for app in self.apps]
        return {key: sum(one[key] for one in found) for key in ("requests", "per_second")}

    def stop(self) -> None:
        for app in self.apps:
            app.kill()
            app.wait()
        super().stop()
