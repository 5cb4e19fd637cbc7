"""Pydantic AI's conformance suite for durable engines.

The suite recovers a finished run from a part of its journal, which no node offers. So this drives
the SDK's engine and attempts directly. test_pydantic_ai.py has the tests with nodes.
"""

import asyncio
import time

import pytest

pytest.importorskip("pydantic_ai", reason="it needs the SDK's extra pydantic-ai")

from pydantic_ai.durable_exec.conformance import DurableEngineSuite, EngineRun  # noqa: E402

import troupe  # noqa: E402
from troupe._workflow.live.executions import Execution  # noqa: E402
from troupe._workflow.live.function import Function  # noqa: E402
from troupe._workflow.live.journal import Journal  # noqa: E402
from troupe.pydantic_ai import TroupeDurability  # noqa: E402
from troupe.testing._simulation.loops import outside_any_loop  # noqa: E402


class Owner:
    """Continues a run from its records, as a worker does."""

    address, traceparent, may_be_lost = ("ask", "k"), None, False

    def __init__(self, workflow, records):
        self.journal = Journal([{"time_ms": self.now_ms(), **record, "number": number}
                                for number, record in enumerate(records, 1)])
        self.function = Function(workflow, "k", 1, "seed", self.journal, self.now_ms)
        self.reports = asyncio.Queue()
        self.started = set()

    def now_ms(self):
        return int(time.time() * 1000)

    def report(self, execution, record):
        self.reports.put_nowait(record)

    def start(self, entry):
        loop = asyncio.get_running_loop()
        if entry.plan:
            entry.execution = Execution(self, entry, entry.plan, 60_000, 0)
            entry.execution.start_task(loop, entry.execution.run_async())
        else:
            sleep = next(each for each in (entry.record, *self.journal.unconfirmed)
                         if each.get("step") == entry.number and "after_ms" in each)
            loop.call_later(sleep["after_ms"] / 1000, self.report, None, lambda journal: (
                entry.result or journal.end(entry, "completed", self.now_ms())))

    async def finish(self):
        with outside_any_loop():
            self.function.replay()
        while not self.function.end:
            for entry in list(self.journal.entries.values()):
                if entry.result:
                    self.function.offer(entry.step)
                elif entry not in self.started:
                    self.started.add(entry)
                    self.start(entry)
            with outside_any_loop():
                is_idle = not self.function.deliver_next() and not self.function.end
            if is_idle:
                (await asyncio.wait_for(self.reports.get(), 60))(self.journal)
        return self.function.end


class Engine:
    name = "Troupe"
    durability = TroupeDurability

    async def run(self, agent, prompt):
        @troupe.App("conformance").workflow
        async def ask(w: troupe.Workflow) -> str:
            return (await agent.run(prompt)).output

        self.workflow, self.journals = ask, []
        return await self.finish([{"kind": "start", "input": {}, "level": 5, "time_ms": 1000}])

    async def recover(self, run, *, after=None):
        records = self.journals[int(run.id)]
        ends = [end for end, each in enumerate(records, 1)
                if each["kind"] == "result" and "text" in each]
        return await self.finish(records[:ends[after - 1]] if after else records)

    async def finish(self, records):
        owner = Owner(self.workflow, records)
        end = await owner.finish()
        self.journals.append(records := records + owner.journal.unconfirmed)
        states = {each["step"]: each["state"] for each in records if each["kind"] == "result"}
        run = EngineRun(str(len(self.journals) - 1), end.get("value") or RuntimeError(end["error"]))
        for each in records:
            if each.get("do") == "effect":
                is_done = states.get(each["step"]) == "completed"
                (run.units if is_done else run.failed).append(each["name"])
        assert run.units, run.output  # Otherwise there would be nothing to recover.
        return run


class TestConformance(DurableEngineSuite):
    @pytest.fixture
    def anyio_backend(self):
        return "asyncio"

    @pytest.fixture
    def engine(self, monkeypatch):
        monkeypatch.setenv("PYDANTIC_AI_REQUIRE_CONFORMANCE_EXTRAS", "1")  # No case is skipped.
        return Engine()
