"""A stage without Troupe's engine: its `w` is plain asyncio, with no journal and no replay.

It shows what a program means as ordinary code. It follows the manual, and has no operator or fault.
"""

import asyncio
import contextlib
import itertools
import math
import selectors
from collections.abc import Awaitable, Callable, Generator
from datetime import timedelta
from functools import partial
from types import SimpleNamespace
from typing import Any, NoReturn

from troupe import Reject, StepFailed, StepTimeout, StepUncertain

from interpreter import Declined, Run, Version, request
from link import link

MESSAGE_SECONDS, QUIET_SECONDS = 0.01, 3600


class Clock(selectors.SelectSelector):
    """Lets the event loop jump to its next timer."""

    now = 0.0

    def select(self, timeout: float | None = None) -> list:
        self.now += timeout
        return []


class Restart(BaseException):
    pass


class HandlerBug(StepFailed):
    """Its argument is the number of steps that the run had when the handler threw."""


class Step:
    def __init__(self, w: "Workflow", work: Callable[["Step"], Awaitable],
                 is_signal: bool = False) -> None:
        w.steps += 1
        self.w, self.work, self.is_signal = w, work, is_signal
        self.may_have_run = self.is_cancelled = self.is_read = False
        self.options: dict = {}
        self.task = None if is_signal else asyncio.ensure_future(work(self))

    def __await__(self) -> Generator:
        yield from self.w.race(self).__await__()
        value = self.task.result()
        self.is_read = True
        return value

    async def within(self, timeout: timedelta) -> object:
        if await self.w.race(self, self.w.sleep(timeout)) is not self:
            raise StepTimeout
        return await self

    def cancel(self) -> None:
        self.is_cancelled = True

    def undo_options(self, **options: object) -> None:
        self.options = options

    def undo(self, action: Callable, *args: object, always: bool = False, **kwargs: object) -> None:
        start = self.w.call if isinstance(action, type) else partial(self.w.step, self.options, "")
        self.w.undos.append((self, always, partial(start, action, *args, **kwargs)))

    def cleanup(self, *args: Any, **kwargs: Any) -> None:
        self.undo(*args, always=True, **kwargs)


async def retry(function: Callable[[], Awaitable], options: dict, step: Step) -> object:
    retries = options.get("retries", 0 if options["at_most_once"] else math.inf)
    for earlier in itertools.count():
        attempt = asyncio.ensure_future(function())
        await asyncio.wait([attempt], timeout=options.get("timeout", timedelta(minutes=1)).seconds)
        error = attempt.exception() if attempt.done() else TimeoutError()
        if isinstance(error, (Reject, *options.get("rejects", ()))):
            raise StepFailed() if isinstance(error, Reject) else error
        step.may_have_run = True
        if not error:
            return attempt.result()
        if earlier >= retries or options["at_most_once"] and not attempt.done():
            raise StepUncertain(step)


class Workflow:
    version = 1
    shielded = contextlib.nullcontext

    def __init__(self, world: SimpleNamespace, key: str, flow: str) -> None:
        self.world, self.key = world, key
        self.status: dict = {"phase": "running"}
        self.steps = 0
        self.undos: list[tuple[Step, bool, Callable[[], Step]]] = []
        self.signals: asyncio.Queue = asyncio.Queue()
        self.task = asyncio.ensure_future(self.execute(flow))
        world.runs[key] = self

    async def execute(self, flow: str) -> list[str]:
        await asyncio.sleep(MESSAGE_SECONDS)
        try:
            result = await Run(self.world.code, self).flow(self.world.program["flows"][flow])
        except Restart as restart:
            await self.finish(has_failed=False)
            return await self.execute(*restart.args)
        except Exception as error:
            await (self.finish(has_failed=True) if self.fails_run(error) else self.stick())
            self.status["phase"] = "failed"
            raise StepFailed from error
        await self.finish(has_failed=False)
        self.status |= {"phase": "completed", "result": result}
        return result

    def fails_run(self, error: Exception) -> bool:
        if isinstance(error, HandlerBug):
            return self.world.program["cancellation"] != "stop" or self.steps > error.args[0]
        if isinstance(error, StepUncertain):
            return any(step is error.args[0] for step, _, _ in self.undos)
        return isinstance(error, (StepFailed, Declined))

    async def finish(self, has_failed: bool) -> None:
        while self.undos:
            step, always, start = self.undos.pop()
            await self.race(step)
            is_due = has_failed or always or step.is_cancelled and not step.is_read
            if is_due and step.may_have_run:
                undo = await self.race(start())
                if isinstance(undo.task.exception(), StepUncertain):
                    await self.stick()

    async def stick(self) -> None:
        self.status["phase"] = "stuck"
        await asyncio.Event().wait()

    # The program calls the rest.

    def options(self, **options: object) -> SimpleNamespace:
        return SimpleNamespace(step=partial(self.step, options))

    def step(self, options: dict, name: str, /, *call: Any, **kwargs: object) -> Step:
        return Step(self, partial(retry, partial(*call, **kwargs), options))

    def call(self, actor: type, key: str, method: object, id: str = "", handler: str = "") -> Step:
        async def handle(step: Step) -> None:
            await asyncio.sleep(MESSAGE_SECONDS)
            if id:
                link.note("", id, "handled")
            if handler in ("reject", "throw"):
                raise StepFailed() if handler == "reject" else HandlerBug(self.steps)
            step.may_have_run = True

        return Step(self, handle)

    def send(self, *message: Any) -> None:
        self.call(*message)

    def sleep(self, time: timedelta) -> Step:
        return Step(self, lambda _: asyncio.sleep(time.total_seconds()))

    def signal(self, kind: type) -> Step:
        return Step(self, lambda _: self.signals.get(), is_signal=True)

    def child(self, workflow: object, key: str, flow: Any) -> Step:
        return Step(self, lambda _: Workflow(self.world, key, flow.name).task)

    def workflow(self, workflow: object, key: str) -> SimpleNamespace:
        async def reach(act: Callable[[Workflow], Awaitable], _: Step) -> object:
            if key not in self.world.runs:
                raise StepFailed
            return await act(self.world.runs[key])

        return SimpleNamespace(
            signal=lambda value: Step(self, partial(reach, lambda run: run.signals.put(value))),
            result=lambda: Step(self, partial(reach, lambda run: run.task)))

    async def race(self, *steps: Step, **named: Step) -> Any:
        if named:
            winner = await self.race(*named.values())
            return next(name for name in named if named[name] is winner), await winner
        for step in steps:
            step.task = step.task or asyncio.ensure_future(step.work(step))
        await asyncio.wait([step.task for step in steps], return_when=asyncio.FIRST_COMPLETED)
        winner = next(step for step in steps if step.task.done())
        for step in steps:
            if step.is_signal and step.task.cancel():  # A loser takes no signal.
                step.task = None
        return winner

    def set_progress(self, progress: str) -> None:
        self.status["progress"] = progress

    def restart(self, flow: Any) -> NoReturn:
        raise Restart(flow.name)


async def perform(program: dict) -> None:
    others = asyncio.all_tasks()
    world = SimpleNamespace(program=program, code=Version(program, 1), runs={})
    world.code.request = request
    for command, *further, flow in map(str.split, program["script"]):
        if command == "start":
            w = Workflow(world, f"{flow}1", flow)
            if "signal" in further:
                w.signals.put_nowait(world.code.signal())
    await asyncio.sleep(QUIET_SECONDS)
    for key, w in world.runs.items():
        link.ask("status", run=key, status=w.status)
    for task in asyncio.all_tasks() - others:
        task.cancel()


clock = Clock()
loop = asyncio.SelectorEventLoop(clock)
loop.time = lambda: clock.now
loop.set_exception_handler(lambda *_: None)  # A program need not read a step's error.
while job := link.read():
    clock.now = 0.0
    link.begin(lambda: 1000 * clock.now)
    loop.run_until_complete(perform(job["program"]))
    link.end("")
