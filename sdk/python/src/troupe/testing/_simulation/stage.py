"""The state that the workers of one simulation share."""

import contextvars
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from ..._variables import fresh_context
from .faults import Faults
from .replays import ReplayCheck
from .world import World


@dataclass
class Stage:
    world: World
    checks: dict[str, ReplayCheck] | None  # By the seed of each unfinished run.
    warnings: dict[str, None] = field(default_factory=dict)
    faults: Faults = field(default_factory=Faults)
    # By actor, the handler whose last attempt has raised and will be retried, and its error.
    throwing: dict[str, tuple[str, str]] = field(default_factory=dict)
    # Gets an actor's class and key, and a function that loads the state that a handler has stored.
    on_state: Callable[[type, str, Callable[[], Any]], None] = lambda *_: None
    # A plain handler that waits for rows drives the simulation, and so is below later ones on the
    # stack. Beyond a few of them, the others are held back.
    nested: int = 0
    held_back: list[Callable[[], None]] = field(default_factory=list)

    def repeat_later(self, ms: float, run: Callable[[], Any],
                     given: contextvars.Context | None = None) -> None:
        """As a request that is on its way, this outlives its worker. `run` may return an
        awaitable, and handles its own exceptions."""
        world, variables = self.world, given or fresh_context()

        def end(_: object = None) -> None:
            world.holds -= 1

        def begin() -> None:
            if (pending := variables.run(run)) is None:
                end()
            else:
                variables.run(world.test.loop.create_task, pending).add_done_callback(end)

        world.holds += 1
        world.test.loop.call_later(ms / 1000, world.test.jobs.append, begin)
