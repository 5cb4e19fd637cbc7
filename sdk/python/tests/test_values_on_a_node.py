"""Values pass through a message, state, result, event, signal and step on a real node."""

import asyncio
import contextlib
import dataclasses
import http.server
import json
import math
import os
import threading
import urllib.request
from datetime import timedelta

import hypothesis
import openai
import pydantic
import pytest
from hypothesis import strategies as st
from openai.types.chat import ChatCompletion

import troupe
from test_values import SETTINGS, TYPES, Message, Movie
from troupe._values.codecs import Mismatch
from troupe.testing import Cluster, wait_until

pytestmark = pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")

COMPLETION = {
    "id": "c1", "object": "chat.completion", "created": 1767225600, "model": "mock", "region": "eu",
    "usage": {"prompt_tokens": 3, "completion_tokens": 2, "total_tokens": 5, "cost": 0.25},
    "choices": [{"index": 0, "finish_reason": "tool_calls", "logprobs": None, "message": {
        "role": "assistant", "content": None, "tool_calls": [
            {"id": "t1", "type": "function", "function": {"name": "find", "arguments": "{}"}}]}}]}


class Patch(pydantic.BaseModel):
    name: str | None = None
    email: str | None = None
    tax: float = 10.5
    tags: list[str] = []


@pytest.fixture(scope="module")
def cluster():
    with Cluster(nodes=1) as started:
        yield started


@contextlib.contextmanager
def serving(cluster, app):
    app.schema()  # Many types take seconds of CPU time, which must not count towards the wait.
    loop = asyncio.new_event_loop()
    task = loop.create_task(app.serve(endpoints=cluster.endpoints))
    thread = threading.Thread(target=lambda: loop.run_until_complete(asyncio.wait([task])))
    thread.start()
    try:
        wait_until(lambda: task.done() and task.result() or app.name in get(cluster, "")["apps"])
        yield
    finally:
        loop.call_soon_threadsafe(task.cancel)
        thread.join()
        loop.close()


def get(cluster, path, body=None):
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(f"http://{cluster.endpoints[0]}/actors/v1{path}", body, 60) as response:
        return json.load(response)


def declare(app, name, hint, in_step=lambda value: value):
    """Returns a function that gives a value as it comes back from each place."""
    signal = dataclasses.make_dataclass(f"{name}Signal", [("value", hint)])

    @app.actor(name=name, event=hint)
    class Keeper:
        kept: list[hint] = []

        @troupe.api
        def put(self, c: troupe.Context, value: hint) -> hint:
            self.kept = [value]
            c.publish(value)
            return value

        @troupe.query
        def get(self, c: troupe.Context) -> list[hint]:
            return self.kept

    @app.workflow(name=f"{name}_flow", signals=[signal])
    async def flow(w: troupe.Workflow, value: hint) -> list[hint]:
        def step() -> hint:
            return in_step(value)

        return [value, await w.step("step", step), (await w.signal(signal)).value,
                await w.call(Keeper, w.key, Keeper.put, value)]

    def send(client, value):
        key = os.urandom(8).hex()
        keeper, run = client.ref(Keeper, key), client.workflow(flow, key)
        cursor = keeper.read(Keeper.get).cursor
        found = {"result": keeper.call(Keeper.put, value), "state": keeper.call(Keeper.get)[0],
                 "event": next(iter(keeper.watch(cursor))).value}
        run.start(value)
        run.signal(signal(value))
        places = ("input", "step", "signal", "call")
        return found | dict(zip(places, run.result(timedelta(seconds=60)), strict=True))

    return send


def test_generated_values_come_back_equal_or_are_rejected_by_name(cluster):
    app, kinds, outcomes = troupe.App("generated"), {}, []

    @hypothesis.settings(SETTINGS, max_examples=60)
    @hypothesis.given(TYPES)
    def collect(typed):
        kinds.setdefault(repr(typed[0]), typed)

    collect()
    senders = [(declare(app, f"T{number}", hint), values)
               for number, (hint, values) in enumerate(kinds.values())]

    @hypothesis.settings(SETTINGS, max_examples=5)
    @hypothesis.given(data=st.data())
    def check(send, values, data):
        value = data.draw(values)
        try:
            found = send(cluster.client, value)
        except Mismatch as error:
            assert error.path.startswith("put.value")
            return
        assert found == dict.fromkeys(found, value)
        outcomes.append(value)

    with serving(cluster, app):
        for send, values in senders:
            check(send, values)
    assert len(outcomes) > 2 * len(senders) > 40


def test_infinity_comes_back(cluster):
    app = troupe.App("floats")
    send = declare(app, "Floats", float | None)
    with serving(cluster, app):
        assert set(send(cluster.client, -math.inf).values()) == {-math.inf}


def test_a_partial_update_keeps_which_fields_were_set(cluster):
    app = troupe.App("patches")
    send = declare(app, "Patches", Patch)
    with serving(cluster, app):
        for given in ({}, {"email": None}, {"name": "a", "tax": 10.5}, Patch().model_dump()):
            for place, patch in send(cluster.client, Patch(**given)).items():
                assert (place, patch.model_dump(exclude_unset=True)) == (place, given)
        # Plain HTTP has all fields in responses, but can leave some out of a request.
        whole = get(cluster, "/patches/Patches/plain/put", b'{"value":{"email":null}}')
        assert whole == Patch().model_dump()
        assert cluster.client.ref("patches/Patches", "plain").call("get") == [whole]
        (_, state), = cluster.client.states(app._types["Patches"].cls, prefix="plain")
        assert state.kept[0].model_fields_set == {"email"}


def test_a_response_of_openai_comes_back_unchanged(cluster):
    class Mock(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(json.dumps(COMPLETION).encode())

    def complete(_=None):
        with openai.OpenAI(api_key="none", base_url=f"http://127.0.0.1:{mock.server_port}",
                           http_client=openai.DefaultHttpxClient(trust_env=False)) as client:
            return client.chat.completions.create(model="mock", messages=[])

    app = troupe.App("agent")
    send = declare(app, "Chat", ChatCompletion, complete)
    with http.server.HTTPServer(("127.0.0.1", 0), Mock) as mock, serving(cluster, app):
        threading.Thread(target=mock.serve_forever, daemon=True).start()
        for completion in send(cluster.client, complete()).values():
            assert (type(completion), completion.to_dict()) == (ChatCompletion, COMPLETION)
        mock.shutdown()


def test_openapi_describes_the_values_that_the_cluster_has_no_type_for(cluster):
    app = troupe.App("described")
    send = declare(app, "Films", Movie | Message | None)
    with serving(cluster, app):
        send(cluster.client, None)
        schemas = get(cluster, "/described/openapi.json")["components"]["schemas"]
    assert schemas["Films.put"]["properties"]["value"]["anyOf"][1] == {
        "$ref": "#/components/schemas/Films.put-value-Message"}
    assert schemas["Films.put-value-Movie"]["required"] == ["title"]
