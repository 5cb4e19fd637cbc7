"""A cluster with workers in virtual time, as a test uses it."""

import atexit
import contextlib
import math
import warnings
from collections.abc import Callable
from datetime import datetime, timedelta
from typing import Any, Self, TypeVar

from ..._app import App
from ..._client.asynchronous import AsyncClient
from ..._client.blocking import Client
from ..._definitions.actors import type_of
from ..._definitions.context import checked_key
from ..._values.codecs import from_time_ms, milliseconds, text, time_ms
from ..._worker.served_types import ServedTypes
from ..._workflow.live.records import recorded_name
from .clients import SimulatedAsyncClient, SimulatedClient
from .faults import Fault
from .loops import outside_any_loop, without_logging
from .programs import Named
from .simulator import Simulator
from .stage import Stage
from .waits import Waits
from .workers import SimulatedWorker
from .world import World

A = TypeVar("A")
BUSY_MAX = timedelta(minutes=20)
_PATIENCE_MS = 30_000  # For an election or a registration.


class Simulation:
    """Real nodes in virtual time, with a worker of `app` in this thread. Use it in `with`.

    Time passes only during the calls of this object and of its clients. The same `seed` gives the
    same history. `now` is the time at which it starts, by default the start of 2030. A failed
    assertion in a handler or step fails the test. The nodes run in `simulator`, or the program that
    the variable TROUPE_SIMULATOR names, or the troupe-simulator beside the server.

    Plain functions run one at a time, so one that waits for another must be `async`. While a
    handler or step waits for real I/O, virtual time stops for up to 2 s, and then passes as real
    time does. A wait fails once the app has been busy for `busy_max` of virtual time, or 24 times
    as long with a timeout or in `advance`. A jump to a timer counts as about 3 s.

    With `check_replays`, each workflow is replayed with the wall clocks shifted by about 400 days,
    except one that was bound earlier, as by `from time import time`. The test fails if:

    - the replay has other steps or another result, or a step or undo step captures other data;
    - a function of yours calls a clock. Libraries, properties and constructors may;
    - a step changes an argument and returns nothing, because the workflow would never see that;
    - a step is used as a condition but never awaited, as in `if w.step(...):`.

    Code that may be correct gets a warning, such as a captured variable that is assigned before the
    step's first attempt, or a difference inside a library's object."""

    client: Client
    async_client: AsyncClient

    def __init__(self, app: App, *, seed: int = 1, nodes: int = 3, now: datetime | None = None,
                 keep_runs: bool = False, check_replays: bool = True,
                 busy_max: timedelta = BUSY_MAX, simulator: Named = None) -> None:
        start = {"seed": seed, "nodes": nodes, **({"time_ms": time_ms(now)} if now else {})}
        self._simulator = Simulator(simulator)
        atexit.register(self.close)
        try:
            self._open(app, World(self._simulator, start), check_replays, busy_max)
            self.start_worker(keep_runs=keep_runs)
        except BaseException:
            self.close()
            raise

    def _open(self, app: App, world: World, check_replays: bool, busy_max: timedelta) -> None:
        self._app = app
        self._world = world
        self._stage = Stage(world, {} if check_replays else None)
        self._workers: list[SimulatedWorker] = []
        self._faulty_steps: set[str] = set()
        self._broken_nodes: dict[tuple[int, str], None] = {}
        self._waits = Waits(world, milliseconds(busy_max), self._describe_faults)
        self.async_client = client = SimulatedAsyncClient(world, self._waits)
        self.client = SimulatedClient(client)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        atexit.unregister(self.close)
        try:
            self._close_world()
        finally:
            self._simulator.close()
        if hasattr(self, "_faulty_steps"):
            missed = sorted(self._faulty_steps - self._stage.faults.attempted)
            self._faulty_steps.clear()
            if missed:
                warnings.warn(f"the simulation has reached no step named {', '.join(missed)}, so "
                              "its fault had no effect", stacklevel=2)
            while self._stage.warnings:  # pytest hides the log of a test that passes.
                with contextlib.suppress(UserWarning):  # The code may be correct, even with -W.
                    warnings.warn(self._stage.warnings.popitem()[0], stacklevel=2)

    def _close_world(self) -> None:
        if hasattr(self, "_workers"):
            with without_logging(), outside_any_loop():
                for worker in self._workers:
                    worker._abandon()
                self._workers.clear()
                while self._stage.checks:
                    self._stage.checks.popitem()[1].close()
                self._world.close()

    # Time.

    @property
    def now(self) -> datetime:
        """The cluster's time, in UTC."""
        return from_time_ms(self._world.time_ms)

    def advance(self, duration: timedelta, *, settle: bool = True) -> None:
        """Lets this much time pass. With `settle`, the work that is then due also finishes, which
        takes a further 0.1 to 1 s."""
        if milliseconds(duration) < 0:
            raise ValueError(f"time cannot go back, so the duration cannot be {duration}")
        self._world.block_on(self._waits.advance(milliseconds(duration)))
        if settle:
            self._world.block_on(self._waits.settle())

    def _poll(self, condition: Callable[[], object]) -> None:
        deadline_ms = self._world.now_ms + _PATIENCE_MS
        self._world.run_until(lambda: condition() or self._world.now_ms >= deadline_ms)

    # What has happened.

    def actors(self, actor: type[A]) -> dict[str, A]:
        """A copy of each stored actor of this type, by its key."""
        return dict(self.client.states(actor))

    def state(self, actor: type[A], key: str) -> A:
        """A copy of the actor. One that is not stored has its defaults."""
        for found, state in self.client.states(actor, prefix=checked_key(key)):
            if found == key:
                return state
        declared = type_of(actor)
        new: A = declared.load(declared._known.zeros(declared.state))
        return new

    @property
    def timeline(self) -> list[str]:
        """A line for each handler, attempt of a step, decision of a workflow and fault."""
        return self._world.timeline.lines()

    # Steps.

    def stub(self, name: str, function: Callable[..., Any]) -> None:
        """Runs `function` in place of the steps with this name, with the same arguments. The undo
        step of "reserve" is named "undo reserve"."""
        if not callable(function):
            raise TypeError(f"a stub must be a function, not {function!r:.60}")
        self._stage.faults.stubs[recorded_name(text(name))] = function

    def fail_step(self, name: str, error: BaseException | None = None, *,
                  times: int | None = 1) -> None:
        """The next attempts of steps with this name raise `error` without running; with
        `times=None`, all do. It replaces earlier faults of that name, so `times=0` ends them."""
        if not isinstance(error, BaseException | None):
            raise TypeError(f"the error must be an exception object, not {error!r:.60}")
        self._stage.faults.clear(name)
        self._add_fault(name, "error", math.inf if times is None else times, error)

    def repeat_step(self, name: str, *, times: int = 1) -> None:
        """The next attempts of steps with this name run, but their results are lost, as in a crash.
        So each step runs again with the same key, unless it has `at_most_once`."""
        self._add_fault(name, "twice", times)

    def _add_fault(self, name: str, kind: str, times: float,
                   error: BaseException | None = None) -> None:
        if times < 0:
            raise ValueError(f"times cannot be {times}")
        if times:
            self._stage.faults.add(text(name), Fault(kind, times, error, follows_step=False))
            self._faulty_steps.add(name)

    # Workers.

    @property
    def workers(self) -> list[SimulatedWorker]:
        """Those that are running or paused, the oldest first."""
        return [worker for worker in self._workers if worker.is_running]

    def start_worker(self, app: App | None = None, *, keep_runs: bool = False,
                     types: ServedTypes | None = None) -> SimulatedWorker:
        """Starts a worker of this version, by default the one that was last started. Returns when
        it has registered. Raises Error if the cluster rejects the app."""
        worker = self._add_worker(app or self._app, keep_runs, types)
        self._poll(lambda: worker._worker._registration or not worker.is_running)
        self._world.block_on(self._waits.settle())
        self._app = worker.app
        return worker

    def _add_worker(self, app: App, keep_runs: bool,
                    types: ServedTypes | None = None) -> SimulatedWorker:
        if app.shard_per_tenant:
            raise ValueError(f"the app {app.name} has shard_per_tenant, which the simulation does "
                             "not support; test it with troupe.testing.Cluster")
        self._workers.append(
            SimulatedWorker(self._stage, app, len(self._workers) + 1, keep_runs, types))
        return self._workers[-1]

    def _unpaused_workers(self) -> list[SimulatedWorker]:
        return [worker for worker in self.workers if not worker._host.is_paused]

    def _oldest_worker(self) -> SimulatedWorker:
        if workers := self._unpaused_workers():
            return workers[0]
        raise RuntimeError("no worker is running; call start_worker")

    def kill_worker(self, *, replace: bool = True) -> None:
        """Kills the oldest worker that is not paused. With `replace`, another one of its version
        starts, as under a supervisor."""
        worker = self._oldest_worker()
        worker.kill()
        if replace:
            self._add_worker(worker.app, worker._keep_runs, worker._types)

    def pause_worker(self) -> SimulatedWorker:
        """Pauses the oldest worker that is not paused, and returns it for `resume`."""
        worker = self._oldest_worker()
        worker.pause()
        return worker

    # Nodes count from 1.

    def leader(self, shard: int = 0) -> int:
        """The node that leads this shard of the app. Waits for an election."""
        if not 0 <= shard < self._app.shards:
            raise ValueError(f"the shard must be from 0 to {self._app.shards - 1}, not {shard}")

        def find() -> int:
            command = {"do": "leader", "app": self._app.name, "shard": shard}
            return int(self._world.simulator.ask(command)["node"])

        if not find():
            self._poll(find)
        if node := find():
            return node
        raise RuntimeError("; ".join([f"shard {shard} has no leader", *self._describe_faults()]))

    def kill_leader(self, shard: int = 0) -> int:
        """Kills the shard's leader, and returns its number for `start_node`."""
        self.kill_node(node := self.leader(shard))
        return node

    def kill_node(self, node: int) -> None:
        self._change_node(node, "kill", "is killed")
        self._broken_nodes[node, "down"] = None

    def start_node(self, node: int) -> None:
        """Starts a killed node with its data."""
        self._change_node(node, "start", "starts")
        self._broken_nodes.pop((node, "down"), None)

    def isolate_node(self, node: int) -> None:
        """Partitions it from the other nodes. Clients and workers still reach it."""
        self._change_node(node, "isolate", "is isolated")
        self._broken_nodes[node, "isolated"] = None

    def reconnect_node(self, node: int) -> None:
        self._change_node(node, "reconnect", "is reconnected")
        self._broken_nodes.pop((node, "isolated"), None)

    def _change_node(self, node: int, action: str, note: str) -> None:
        self._world.simulator.ask({"do": "node", "node": node, "action": action})
        self._world.timeline.note(f"node {node} {note}")

    def _describe_faults(self) -> list[str]:
        return ([f"node {node} is {how}" for node, how in self._broken_nodes]
                + ([] if self._unpaused_workers() else ["no worker is running"])
                + [f"{actor} retries {handler}, which raises {problem}"
                   for actor, (handler, problem) in list(self._stage.throwing.items())[:3]])
