"""The fixture `troupe_cluster`. pytest loads this module through the package's entry point."""

from collections.abc import Iterator

import pytest

from .testing import Cluster


@pytest.fixture
def troupe_cluster() -> Iterator[Cluster]:
    """Three new nodes. If the test fails, pytest shows the end of every process's output."""
    with Cluster() as cluster:
        yield cluster
        for kind, processes in (("node", cluster.nodes), ("worker", cluster.workers)):
            for index, process in enumerate(processes):
                print(f"--- {kind}s[{index}]", *process.output.splitlines()[-30:], sep="\n")
