"""The fixtures. pytest loads this module through the package's entry point."""

import contextlib
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from ._app import App
from .testing import Cluster, Simulation

_TIMELINE_LINES = 60


@pytest.fixture
def troupe_cluster() -> Iterator[Cluster]:
    """Three new nodes. If the test fails, pytest shows the end of every process's output."""
    with Cluster() as cluster:
        yield cluster
        for kind, processes in (("node", cluster.nodes), ("worker", cluster.workers)):
            for index, process in enumerate(processes):
                print(f"--- {kind}s[{index}]", *process.output.splitlines()[-30:], sep="\n")


@pytest.fixture
def troupe_simulation() -> Iterator[Callable[..., Simulation]]:
    """Takes the arguments of `Simulation`. If the test fails, pytest shows the timeline's end."""
    with contextlib.ExitStack() as resources:
        def start(app: App, **options: Any) -> Simulation:
            simulation = resources.enter_context(Simulation(app, **options))
            resources.callback(lambda: print(
                "--- timeline", *simulation._world.timeline.lines(_TIMELINE_LINES), sep="\n"))
            return simulation

        yield start
