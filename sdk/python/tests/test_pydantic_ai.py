"""Agents of Pydantic AI in workflows. The simulation replays each of them after every step."""
# flake8: noqa: E402

import asyncio
import contextlib
import gc
import json
import os
import subprocess
import sys
import threading
import uuid
import weakref
from collections import UserDict
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

import pytest

pytest.importorskip("pydantic_ai", reason="it needs the SDK's extra pydantic-ai")

import pydantic
import pydantic_ai as ai
from pydantic_ai import workspaces
from pydantic_ai.capabilities import HandleDeferredToolCalls, ModelFallback
from pydantic_ai.models.fallback import FallbackModel
from pydantic_ai.models.function import FunctionModel
from pydantic_ai.models.test import TestModel
from pydantic_ai.toolsets import DynamicToolset

import agent_app
import troupe
from troupe.pydantic_ai import TroupeDurability
from troupe.testing import Failure, explore, wait_until

HOUR = timedelta(hours=1)


@dataclass
class Go:
    pass


def scripted(*responses):
    """Gives each response only once: a text, an exception, or a list of tools with arguments."""
    left = list(responses)

    async def respond(messages, info):
        assert left, "a request was repeated"
        if isinstance(response := left.pop(0), Exception):
            raise response
        return ai.ModelResponse([ai.TextPart(response)] if isinstance(response, str)
                                else [ai.ToolCallPart(*call) for call in response])

    return FunctionModel(respond)


def durable(model, *tools, name="a", capabilities=(), options={}, **more):
    return ai.Agent(model, name=name, tools=tools, **more,
                    capabilities=[*capabilities, TroupeDurability(**options)])


def app_of(body):
    """For an agent, the result has the whole history, so a replay must repeat all of that."""
    app = troupe.App("agents")

    @app.workflow(signals=[Go])
    async def ask(w: troupe.Workflow) -> Any:
        result = await (body.run("go") if isinstance(body, ai.Agent) else body(w))
        if isinstance(result, ai.AgentRunResult):
            return {"output": str(result.output), "requests": result.usage.requests,
                    "history": result.all_messages_json().decode()}
        return result

    return app, ask


@pytest.fixture
def start(troupe_simulation):
    def start(body, **options):
        app, ask = app_of(body)
        start.sim = troupe_simulation(app, nodes=1, **options)
        run = start.sim.client.workflow(ask, "k")
        run.start()
        return run

    start.sim = None
    yield start
    assert not (start.sim and start.sim._stage.warnings)


def steps(sim):
    return sim.client.ref("agents/ask", "k").call("steps")["steps"]


def names(sim):
    return [step["name"] for step in steps(sim)]


def ending(sim, run):
    sim.advance(HOUR)
    return f"{run.status().phase}: {run.status().error}"


async def double(n: int) -> int:
    return 2 * n


def test_troupe_needs_no_extra_and_the_integration_names_it():
    code = ("import sys; sys.modules['pydantic_ai'] = None; import troupe.testing; print('ok'); "
            "import troupe.pydantic_ai")
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True)
    assert done.stdout == "ok\n" and "[pydantic-ai]" in done.stderr


def test_outside_a_workflow_the_agent_is_plain():
    agent = durable(scripted([("double", {"n": 2})], "done", ai.ModelHTTPError(503, "m")), double)
    assert asyncio.run(agent.run("go")).output == "done"
    with pytest.raises(ai.ModelHTTPError) as raised:
        asyncio.run(agent.run("go"))
    assert type(raised.value) is ai.ModelHTTPError


def test_plain_functions_retries_and_structured_output_replay_exactly(start):
    class Order(pydantic.BaseModel):
        n: int
        id: uuid.UUID = pydantic.Field(default_factory=uuid.uuid4)

    class Total(pydantic.BaseModel):
        n: int

    def place(ctx: ai.RunContext[int], order: Order) -> Total:
        assert asyncio._get_running_loop() is None  # It must not block the worker's loop.
        if order.n < 0:
            raise ai.ModelRetry("too few")
        return Total(n=order.n * ctx.deps)

    agent = durable(scripted([("place", {"n": -1})], [("place", {"n": 2})],
                             [("final_result", {"n": "x"})], [("final_result", {"n": 6})]),
                    place, output_type=Total, instructions=lambda ctx: f"step {ctx.run_step}")
    result = start(lambda w: agent.run(["go", ai.BinaryImage(b"\xff", media_type="image/png"),
                                        ai.CachePoint()], deps=3)).result()
    assert result["output"] == "n=6" and '"content":{"n":6}' in result["history"]
    assert names(start.sim) == ["a.model", "a.tool.place"] * 2 + ["a.model"] * 2


@pytest.mark.parametrize("value", [10**30 + 1, {"$troupe.class": "x"}, {"b": 1.0, "a": None}])
def test_any_json_passes_through_a_tool(start, value):
    async def echo(value: Any) -> Any:
        return value

    result = start(durable(scripted([("echo", {"value": value})], "done"), echo)).result()
    assert repr(json.loads(result["history"])[2]["parts"][0]["content"]) == repr(value)


class Aliased(pydantic.BaseModel):
    order_id: str = pydantic.Field("17", serialization_alias="orderId")


@pytest.mark.parametrize("value", [
    Aliased(), {"orders": [Aliased()]}, ai.ToolReturn(Aliased(), metadata=Aliased()),
    [Aliased(), ai.ImageUrl("https://example.org/a.png"),
     ai.BinaryImage(b"\xff", media_type="image/png")]])
def test_the_model_reads_a_result_as_it_does_outside_a_workflow(start, value: object) -> None:
    async def find() -> Any:
        return value

    async def echo(messages: list[ai.ModelMessage], info: object) -> ai.ModelResponse:
        part = messages[-1].parts[0]
        return ai.ModelResponse([ai.TextPart(f"{part.model_response_str()} {len(part.files)}")
                                 if isinstance(part, ai.ToolReturnPart)
                                 else ai.ToolCallPart("find")])

    agent = durable(FunctionModel(echo), find)
    result = start(agent).result()
    assert "orderId" in result["output"] == asyncio.run(agent.run("go")).output
    assert json.loads(result["history"])[2]["parts"][0]["metadata"] in (None, {"order_id": "17"})


@pytest.mark.parametrize("is_caught", [True, False])
@pytest.mark.parametrize("error, output", [
    (workspaces.WorkspaceTimeoutError("no", stdout="begun"), "begun"),
    (workspaces.WorkspaceOutputLimitError("no", limit=1, stdout="x" * 100_000), "x" * 4096),
    (workspaces.WorkspaceReadOnlyError("no"), None),
    (workspaces.WorkspaceUnavailableError("no"), None)], ids=lambda each: type(each).__name__)
def test_an_expected_error_of_a_workspace_fails_its_step_once(
        start, error: Exception, output: str | None, is_caught: bool) -> None:
    attempts = []

    async def build() -> None:
        attempts.append(1)
        raise error

    async def body(w: troupe.Workflow) -> object:
        try:
            return await durable(TestModel(), build).run("go")
        except type(error) if is_caught else () as caught:
            return [str(caught), getattr(caught, "stdout", None)]

    run = start(body)
    assert ending(start.sim, run) == ("completed: " if is_caught else "failed: no")
    assert len(attempts) == 1 and (not is_caught or run.result() == ["no", output])


def test_parallel_calls_have_their_own_keys_which_their_retries_keep(start):
    attempts = []

    async def pay(items: list[int]) -> int:
        attempts.append(troupe.attempt().key)
        await asyncio.sleep(items.pop())
        return 1 // (troupe.attempt().number - 1)

    start(durable(scripted([("pay", {"items": [3]})] * 2, "done"), pay)).result()
    assert len(set(attempts[:2])) == 2 and sorted(attempts[2:]) == sorted(attempts[:2])


@pytest.mark.parametrize("options, expected, count", [
    ({}, "stuck: StepUncertain", 3), ({"retries": 1}, "stuck: StepUncertain", 2),
    ({"rejects": [KeyError]}, "failed: 'card'", 1),
    ({"retry": 1}, "has no option 'retry'; its options are retries, retry_delay_min", 0),
    ({"retry_delay_min": HOUR}, "retry_delay_min is 1:00:00 and retry_delay_max is 0:10:00", 0),
    (False, "of the tool 'pay': expected a dict", 0)])
def test_a_tool_overrides_the_options_of_all_tools(start, options, expected, count):
    attempts = []

    async def pay() -> None:
        attempts.append(1)
        raise KeyError("card")

    run = start(durable(TestModel(), ai.Tool(pay, metadata={"troupe": options}),
                        options={"tool_options": {"retries": 2}}))
    assert expected in ending(start.sim, run) and len(attempts) == count


def test_a_result_without_json_is_not_retried(start):
    async def connect() -> Any:
        return object()

    with pytest.raises(BaseException, match="cannot be stored as JSON"):
        start(durable(TestModel(), connect)).result()


def test_transient_errors_are_retried_after_the_pause_that_the_provider_asks_for(start):
    run = start(durable(scripted(ai.ModelHTTPError(503, "m"), ai.ModelAPIError("m", "reset"),
                                 ai.ModelHTTPError(429, "m", retry_after=300), "done")))
    start.sim.advance(timedelta(seconds=290))
    assert run.status().phase == "running"
    assert run.result()["output"] == "done" and names(start.sim) == ["a.model"]


@pytest.mark.parametrize("status, category, size", [
    (400, None, 1), (400, None, 100_000), (401, ai.ModelAuthenticationError, 1),
    (429, ai.ModelQuotaExceededError, 1)])
def test_a_permanent_error_reaches_the_workflow_with_its_class(start, status, category, size):
    agent = durable(scripted(ai.ModelHTTPError.for_category(
        category, status_code=status, model_name="m", body="x" * size)))

    async def body(w):
        try:
            await agent.run("go")
        except category or ai.ModelHTTPError as error:
            return [error.status_code, error.body]

    assert start(body).result() == [status, "x" if size == 1 else None]


def test_a_run_fails_if_all_fallback_models_reject_it(start):
    run = start(durable(FallbackModel(*(scripted(ai.ModelHTTPError(401, n)) for n in "ab"))))
    assert ending(start.sim, run).startswith("failed: status_code: 401")


def test_a_fallback_capability_gets_a_transient_error_at_once(start):
    spare = scripted("spare")
    agent = durable(scripted(ai.ModelHTTPError(503, "m")), capabilities=[ModelFallback(spare)],
                    options={"models": {"spare": spare}})
    assert start(agent).result()["output"] == "spare"


def test_a_fallback_capability_gets_an_unsupported_setting(start) -> None:
    class Limited(TestModel):
        unsupported_settings = frozenset({"stop_sequences"})

    spare = scripted("spare")
    agent = durable(Limited(), options={"models": {"spare": spare}},
                    capabilities=[ModelFallback(spare, fallback_on=[ai.UnsupportedSettingWarning])],
                    model_settings={"stop_sequences": ["x"]})
    assert start(agent).result()["output"] == "spare"


def test_a_stream_that_breaks_is_retried_or_rejected_like_a_request(start):
    async def stream(messages, info):
        yield f"attempt {troupe.attempt().number}"
        raise ai.ModelHTTPError(503 if troupe.attempt().number == 1 else 400, "m")

    async def body(w):
        try:
            async with durable(FunctionModel(stream_function=stream)).run_stream("go") as result:
                await result.get_output()
        except ai.ModelHTTPError as error:
            return error.conversation.messages[-1].text

    assert start(body).result() == "attempt 2"


def test_a_registered_model_replaces_the_one_of_that_name(start):
    durability = TroupeDurability()
    agent = ai.Agent("unknown:model", name="a", capabilities=[durability])
    durability.register_model("unknown:model", scripted("done"))
    assert start(agent).result()["output"] == "done"


def test_a_usage_limit_fails_the_run(start):
    agent = durable(TestModel(), double)
    run = start(lambda w: agent.run("go", usage_limits=ai.UsageLimits(request_limit=1)))
    assert ending(start.sim, run).startswith("failed: The next request would exceed")


@pytest.mark.parametrize("options, step", [({}, "a.tool.ask"), ({"durable": False}, "b.model")])
def test_an_agent_inside_a_tool_counts_once(start, options, step):
    inner = durable(scripted("inner"), name="b")

    async def ask(ctx: ai.RunContext[None]) -> str:
        return (await inner.run("help", usage=ctx.usage)).output

    assert start(durable(TestModel(), ai.Tool(ask, **options))).result()["requests"] == 3
    assert names(start.sim) == ["a.model", step, "a.model"]


def test_dynamic_and_mcp_toolsets_are_opened_and_closed_in_steps(start):
    from fastmcp import FastMCP
    from pydantic_ai.mcp import MCPToolset

    class Connected(ai.FunctionToolset):
        async def __aexit__(self, *_):
            troupe.attempt()

    toolsets = [MCPToolset(FastMCP(tools=[double]), id="m"), DynamicToolset(
        lambda ctx: Connected([ai.Tool(double, name="twice")]), per_run_step=False, id="d")]
    result = start(durable(TestModel(), toolsets=toolsets)).result()
    assert json.loads(result["output"]) == {"double": 0, "twice": 0}
    assert {"a.tool.double", "a.tool.twice"} < set(names(start.sim))


def test_a_stream_reaches_the_handler_once_and_the_workflow_in_every_replay(start):
    deltas = []

    async def handle(ctx, events):
        deltas.extend([each.delta.content_delta async for each in events
                       if isinstance(each, ai.PartDeltaEvent)])

    agent = durable(TestModel(custom_output_text="a b c"), double,
                    options={"event_stream_handler": handle})

    async def body(w):
        async with agent.run_stream("go") as stream:
            texts = [text async for text in stream.stream_text()]
        return [texts[-1], stream.all_messages_json().decode()]

    assert start(body).result()[0] == "".join(deltas) == "a b c"


def test_a_workflow_leaves_a_stream_early_with_aclosing(start):
    agent = durable(TestModel(custom_output_text="a b c"))

    async def body(w):
        async with agent.run_stream("go") as stream:
            async with contextlib.aclosing(stream.stream_text()) as texts:
                async for text in texts:
                    break
        await w.sleep(HOUR)
        return text

    assert start(body).result() == "a b c"


def test_run_sync_makes_the_run_stuck_with_the_advice_to_await(start):
    run = start(lambda w: durable(TestModel()).run_sync("go"))
    assert "await the async form" in ending(start.sim, run)


@pytest.mark.parametrize("has_other_table", [False, True])
def test_a_handler_waits_for_a_signal_and_a_dropped_run_frees_its_memory(
        start, monkeypatch, has_other_table):
    if has_other_table:  # In AnyIO 4.7, it is a mapping but no WeakKeyDictionary.
        table = UserDict()
        table.data = weakref.WeakKeyDictionary()
        monkeypatch.setattr("anyio._backends._asyncio._task_states", table)

    class Deps:
        pass

    async def approve(ctx, requests):
        alive.add(ctx.deps)
        await troupe.current_workflow().signal(Go)
        return requests.build_results(approve_all=True)

    alive = weakref.WeakSet()
    agent = durable(TestModel(), ai.Tool(double, requires_approval=True),
                    capabilities=[HandleDeferredToolCalls(approve)])
    run = start(lambda w: agent.run("go", deps=Deps()), check_replays=False)
    assert ending(start.sim, run) == "running: "
    run.signal(Go())
    assert run.result()["output"] == '{"double":0}'
    start.sim.advance(HOUR)
    start.sim._world.timeline._lines.clear()  # They refer to the steps.
    gc.collect()
    assert not list(alive)


def test_a_late_turn_records_no_more_than_an_early_one(start):
    agent = durable(scripted(*["a" * 100] * 6))

    async def body(w):
        history = []
        for _ in range(6):
            history = (await agent.run("q" * 100, message_history=history)).all_messages()

    start(body).result()
    sizes = [len(json.dumps(step)) for step in steps(start.sim)]
    assert 200 < sizes[-1] < sizes[0] + 20


def test_a_history_outlasts_a_restart(troupe_simulation):
    app, agent = troupe.App("agents"), durable(scripted("one", "two"))

    @app.workflow
    async def chat(w: troupe.Workflow, messages: list[ai.ModelMessage]) -> int:
        result = await agent.run("go", message_history=messages)
        if not messages:
            w.restart(result.all_messages())
        return len({each.run_id for each in result.all_messages()})

    run = troupe_simulation(app, nodes=1).client.workflow(chat, "k")
    run.start([])
    assert run.result() == 2


@pytest.mark.parametrize("is_tool", [False, True])
@pytest.mark.parametrize("how", ["cancel", "wait_for", "timeout"])
def test_giving_up_aborts_a_model_request_but_not_a_tool(start, is_tool, how):
    finished = []

    async def slow(*_: Any) -> None:
        await asyncio.sleep(50)
        finished.append(True)

    agent = durable(TestModel(), slow) if is_tool else durable(FunctionModel(slow))

    async def give_up(w: troupe.Workflow) -> None:
        try:
            await (agent.run("go", timeout=10) if how == "timeout"
                   else asyncio.wait_for(agent.run("go"), 10))
        except TimeoutError:
            raise troupe.StepFailed("too slow") from None

    run = start(agent if how == "cancel" else give_up)
    start.sim.advance(timedelta(seconds=5))
    if how == "cancel":
        run.cancel()
    assert ending(start.sim, run).startswith("failed") and bool(finished) == is_tool


@dataclass
class Cart:
    items: list[str] = field(default_factory=list)


async def add(ctx: ai.RunContext[Cart]) -> None:
    ctx.deps.items.append("nut")


@pytest.mark.parametrize("body, problem", [
    (lambda w: durable(TestModel(), add).run("go", deps=Cart()), "another value of deps"),
    (lambda w: durable(TestModel()).run(str(uuid.uuid4())), "draws a random value"),
    (durable(TestModel(), instructions=lambda: str(datetime.now())), "value of instructions"),
    (lambda w: asyncio.gather(*map(durable(TestModel()).run, {"x", "y"})), "other arguments")])
@pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")  # Of the diverged replay.
def test_the_simulation_still_finds_the_users_mistakes(start, body, problem):
    with pytest.raises(Failure, match=problem):
        start(body).result()


@pytest.mark.parametrize("body, problem", [
    (durable(TestModel(), max_concurrency=1), "has max_concurrency"),
    (lambda w: durable(TestModel()).run("go", toolsets=[ai.FunctionToolset([double])]),
     "cannot be added at runtime")])
def test_what_cannot_be_replayed_is_rejected(start, body, problem):
    run = start(body)
    assert problem in ending(start.sim, run) and not names(start.sim)


def test_the_explorer_finds_no_fault_in_an_agent(tmp_path):
    app, ask = app_of(durable(TestModel(), double, ai.Tool(double, name="twice")))

    def trial(t):
        t.may_call(ask, ["a", "b"], "start")
        t.may_call(ask, ["a"], "cancel")
        t.may_fail("a.model")
        t.may_fail("a.tool.double")
        t.run()

    explore("agents", app, trial, seeds=5, directory=tmp_path)


class Provider(BaseHTTPRequestHandler):
    """Asks for two payments, holds the second one's first attempt, and then returns one 401."""

    def do_GET(self):
        self.server.payments.append(self.path)
        if len(self.server.payments) == 2:
            self.rfile.read()  # Until the worker is killed.
        else:
            self.respond(200, "paid")

    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.turns.append(turn := len(request["messages"]) // 2)
        call = {"id": f"c{turn}", "type": "function",
                "function": {"name": "pay", "arguments": json.dumps({"name": f"n{turn}"})}}
        message = {"tool_calls": [call]} if turn < 2 else {"content": "done"}
        self.respond(401 if len(self.server.turns) == 3 else 200, {
            "id": "r", "object": "chat.completion", "created": 1, "model": "mock", "choices": [
                {"index": 0, "finish_reason": "stop",
                 "message": {"role": "assistant", **message}}]})

    def respond(self, status, body):
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())


@pytest.fixture
def provider():
    with ThreadingHTTPServer(("127.0.0.1", 0), Provider) as server:
        server.turns, server.payments = [], []
        threading.Thread(target=server.serve_forever).start()
        yield server
        server.shutdown()


def test_a_killed_worker_and_a_repair_repeat_no_finished_step(provider, troupe_cluster):
    worker = troupe_cluster.start_worker(agent_app.__file__, env={
        "OPENAI_BASE_URL": f"http://127.0.0.1:{provider.server_port}", "OPENAI_API_KEY": "none",
        "no_proxy": "*"})
    run = troupe_cluster.client.workflow(agent_app.ask, "k")
    run.start()
    wait_until(lambda: len(provider.payments) == 2 or run.status().error)
    worker.restart()
    with pytest.raises(troupe.Error, match="401"):
        run.result(timedelta(seconds=90))
    subprocess.run([os.environ["TROUPECTL"], "workflow", "retry", "agents", "ask", "k"], check=True,
                   env={"TROUPE_ENDPOINTS": ",".join(troupe_cluster.endpoints)})
    assert run.result(timedelta(seconds=90)) == "done"
    first, held, repeated = provider.payments
    assert first != held == repeated

    forgotten = troupe_cluster.client.workflow(agent_app.ask, "without the capability")
    forgotten.start(is_attached=False)
    assert "can await only its own steps" in wait_until(lambda: forgotten.status().error)
    assert provider.turns == [0, 1, 2, 2]
