"""Clusters for tests.

A `Simulation` runs real nodes in virtual time, and `explore` searches many of them for a bug. A
`Cluster` has real processes on this machine's loopback interface. With pytest, use the fixtures
`troupe_simulation` and `troupe_cluster`. `check_runs` tests new code against exported runs.
"""

from ._cluster import Cluster, Process, wait_until
from ._simulation.explorer import CallResult, Trial, explore
from ._simulation.exports import StuckRun, check_runs
from ._simulation.failures import Failure
from ._simulation.simulation import Simulation
from ._simulation.workers import SimulatedWorker

__all__ = ["CallResult", "Cluster", "Failure", "Process", "SimulatedWorker", "Simulation",
           "StuckRun", "Trial", "check_runs", "explore", "wait_until"]
