"""The stream that carries a client's watches, against scripted nodes and in the simulation."""

import asyncio
import json
import os

import pytest
from aiohttp import web

import troupe
from test_batches import line, results
from test_exchanges import node, run

UNAVAILABLE = {"code": "no_leader", "message": "", "retriable": True}


def page(cursor, *values):
    return {"cursor": cursor, "events": [{"cursor": cursor, "value": each} for each in values]}


async def lines_of(request):
    return [json.loads(each) for each in (await request.read()).splitlines()]


def test_an_unavailable_shard_is_polled_while_the_stream_goes_on():
    streams, failed_polls = [], asyncio.Queue()

    async def respond(request):
        lines = await lines_of(request)
        if lines[0]["watch"] == "stream":
            streams.append(response := web.StreamResponse())
            await response.prepare(request)
            await response.write(b"{}\n" + line(0, 200, page("a1")) + line(1, 200, page("b1"))
                                 + line(1, 503, UNAVAILABLE))
            await asyncio.Event().wait()
        if lines[0]["cursor"] == "b1":
            failed_polls.put_nowait(None)
            return results(line(0, 503, UNAVAILABLE))
        return results(line(0, 200, page("a0")), line(1, 200, page("b0")))

    async def scenario():
        async with node(respond, takes_batches=True) as endpoints:
            async with troupe.AsyncClient(endpoints=endpoints[1]) as client:
                healthy, failing = (asyncio.ensure_future(anext(client.ref("a/T", key).watch()))
                                    for key in "ab")
                for _ in range(3):
                    await failed_polls.get()
                await streams[0].write(line(0, 200, page("a2", 7)))
                assert ((await healthy).value, len(streams), failing.cancel()) == (7, 1, True)

    run(scenario())


@pytest.mark.parametrize("rejected", ["poll", "stream"])
def test_a_watch_uses_its_own_route_where_its_lines_are_rejected(rejected):
    async def respond(request):
        if request.method == "GET":
            return web.json_response(page("c2", request.query["cursor"]))
        [sent] = await lines_of(request)
        return results(line(0, 400) if sent["watch"] == rejected else line(0, 200, page("c1")))

    async def scenario():
        async with node(respond, takes_batches=True) as endpoints:
            async with troupe.AsyncClient(endpoints=endpoints[1]) as client:
                return (await anext(client.ref("a/T", "k").watch("c1"))).value

    assert run(scenario()) == "c1"


app = troupe.App("feeds", shards=4)


@app.actor(event=str)
class Feed:
    @troupe.api
    def post(self, c: troupe.Context, text: str) -> None:
        c.publish(text)


@pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
def test_watches_share_one_request_while_they_change_lag_and_lose_their_node(troupe_simulation):
    sim = troupe_simulation(app)
    keys = [".", *"abcdefg"]
    token = sim.client.issue_token("ann", troupe.Permission(Feed, "watch", keys=keys)).token
    ann = sim.client.with_token(token)
    watches = {}

    def post(key, text):
        sim.client.ref(Feed, key).call(Feed.post, text)

    def post_to_all(text):
        for key in watches:
            post(key, text)
        assert [next(each).value for each in watches.values()] == [text] * len(watches)

    for key in keys:
        watches[key] = ann.ref(Feed, key).watch("0-0-0")
        post_to_all(f"with {key}")
    post_to_all("all")
    assert len(sim._world._streams) == 1

    slow = watches.pop("a")
    watches.pop("b").close()
    texts = [f"{number:050000}" for number in range(10)]
    for text in texts:
        post("a", text)
    [stream] = ann._client._streams.open
    assert not any(b"/a/" in each.members for each in stream.subscriptions)
    with pytest.raises(troupe.Error, match="forbidden"):
        next(ann.ref(Feed, "other").watch())
    for number in (1, 2, 3):
        sim.kill_node(number)
        post_to_all(f"without {number}")
        sim.start_node(number)
    assert [next(slow).value for _ in texts] == texts
