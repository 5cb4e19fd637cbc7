"""Batches and lanes, against scripted nodes and in the simulation."""

import asyncio
import concurrent.futures
import json
import os
from datetime import timedelta

import pytest
from aiohttp import web

import troupe
from test_exchanges import error, node, run
from troupe._client.lanes import Lanes
from troupe._system import System


def line(index, status, body=None, position=None):
    result = {"index": index, "status": status, "body": body}
    return json.dumps(result | ({"position": position} if position else {})).encode() + b"\n"


def results(*lines):
    return web.Response(body=b"".join(lines))


def scripted(respond, scenario):
    """The client has seen position 7 in the first of two shards. Returns the later batches."""
    batches = []

    async def route(request):
        if request.path != "/actors/v1":
            return web.json_response("alone")
        lines = [json.loads(each) for each in (await request.read()).splitlines()]
        if lines[0]["path"] == "/actors/v1/a/T/../first":
            is_stale = lines[0]["positions"] != [6, 0]
            return results(line(0, 428, None, [0, 2, 6]) if is_stale
                           else line(0, 200, 0, [0, 2, 7]))
        batches.append(lines)
        return await respond(request, lines, len(batches))

    async def main():
        async with node(route, takes_batches=True) as endpoints:
            async with troupe.AsyncClient(endpoints=endpoints[1]) as client:
                await client.ref("a/T", "..").call("first")
                await scenario(lambda key, **options: asyncio.ensure_future(
                    client.ref("a/T", key).options(**options).call("add")))

    run(main())
    return batches


def test_concurrent_calls_share_a_request_and_each_ends_by_itself():
    release = asyncio.Event()

    async def respond(request, lines, number):
        response = web.StreamResponse()
        await response.prepare(request)
        last = line(0, 200, "slow")
        await response.write(line(1, 200, "quick") + b"{]\n"
                             + line(2, 422, {"code": "refused", "message": "no"}) + last[:9])
        await release.wait()
        await response.write(last[9:])
        return response

    async def scenario(add):
        slow, quick, rejected = add("a"), add("b"), add("c", idempotency_key="é")
        cancelled = add("d")
        assert await quick == "quick"
        with pytest.raises(troupe.Error, match="refused: no"):
            await rejected
        cancelled.cancel()
        release.set()
        assert await slow == "slow"

    [lines] = scripted(respond, scenario)
    assert [each.get("positions", each.get("idempotency_key")) for each in lines] == [
        [7, 0], 0, "é", 0]
    assert len({each.get("lane") for each in lines}) == 4


def test_a_lost_attempt_is_repeated_in_its_lane_and_never_with_a_key():
    responses = [web.Response(status=502), error(405, "method_not_allowed"),
                 results(line(0, 501)), results(line(0, 200, "done"))]

    async def respond(request, lines, number):
        return responses[number - 1]

    async def scenario(add):
        assert await add("a") == "done"

    attempts = {(each["lane"], each["sequence"], *each["positions"])
                for [each] in scripted(respond, scenario)}
    assert len(attempts) == 1


@pytest.mark.parametrize("shard, count, may_have_run", [(0, 2, True), (1, 4, True), (1, 2, False)])
def test_after_a_lost_attempt_a_position_is_renewed_only_if_that_one_could_not_run(
        shard, count, may_have_run):
    async def respond(request, lines, number):
        if number == 1:
            return web.Response(status=502)
        if 9 in lines[0]["positions"]:
            return results(line(0, 200, "done"))
        if number == 3:
            return results(line(0, 403, {"code": "forbidden", "message": "ends the retries"}))
        return results(line(0, 428, None, [shard, count, 9]))

    async def scenario(add):
        [outcome] = await asyncio.gather(add("a"), return_exceptions=True)
        assert getattr(outcome, "code", outcome) == ("outcome_unknown" if may_have_run else "done")

    scripted(respond, scenario)


def test_a_call_gets_a_key_if_it_may_outlast_its_lane_or_lanes_are_not_offered():
    async def respond(request, lines, number):
        return results(line(0, 501 if "lane" in lines[0] else 200))

    async def scenario(add):
        await add("a", timeout=timedelta(minutes=10))
        await add("a")

    assert [("lane" in each, "idempotency_key" in each) for [each] in scripted(respond, scenario)
            ] == [(False, True), (True, False), (False, True)]


@pytest.mark.parametrize("is_buffering", [False, True])
def test_batches_shrink_for_a_proxy_that_limits_their_size_or_buffers_them(is_buffering):
    async def respond(request, lines, number):
        if len(lines) > 1 and not is_buffering:
            return web.Response(status=413)
        return results(*(line(index, 200) for index in range(len(lines))),
                       b'{"streamed_ms":600000}\n' * is_buffering)

    async def scenario(add):
        for _ in range(1 + is_buffering):
            await asyncio.gather(add("a"), add("b"))

    assert [len(lines) for lines in scripted(respond, scenario)] == [2, 1, 1]


@pytest.mark.parametrize("status", [200, 301, 400, 403, 404, 431, 502])
def test_calls_use_their_own_route_behind_a_proxy_that_rejects_batches(status):
    async def respond(request):
        if "Idempotency-Key" in request.headers:
            return web.json_response("alone")
        if status == 431:
            return error(status, "too_large")
        return web.Response(status=status, text="<html>\n")

    def call(endpoint):
        with troupe.Client(endpoints=endpoint) as client:
            with concurrent.futures.ThreadPoolExecutor(4) as pool:
                return list(pool.map(lambda key: client.ref("a/T", key).call("add"), "abcd"))

    async def scenario():
        async with node(respond, takes_batches=True) as endpoints:
            return await asyncio.to_thread(call, endpoints[1])

    assert run(scenario()) == ["alone"] * 4


def test_an_old_position_is_not_sent_and_a_forked_or_resumed_process_takes_new_lanes():
    now = [0]
    lanes = Lanes(System(time=lambda: now[0]))
    for shard in (0, 1):
        lanes.observe("a", [shard, 2, 5])
        now[0] += 200
    assert lanes.positions("a") == [0, 5]
    in_flight = lanes.begin()
    lanes.end(lane := lanes.begin())
    if (child := os.fork()) == 0:
        lanes.end(in_flight)
        os._exit(lanes.begin().name in (lane.name, in_flight.name))
    assert os.waitpid(child, 0)[1] == 0
    assert (lanes.begin() is lane, lane.sequence) == (True, 2)
    lanes.end(lane)
    now[0] += 61
    assert lanes.begin().name != lane.name


app = troupe.App("counting", shards=4)


@app.actor
class Counter:
    total: int = 0

    @troupe.api
    async def add(self, c: troupe.Context, ms: int) -> int:
        await asyncio.sleep(ms / 1000)
        self.total += 1
        return self.total


@pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
def test_batched_calls_take_effect_once_while_each_node_is_killed(troupe_simulation):
    sim = troupe_simulation(app)

    async def scenario():
        for total in (1, 2, 3):
            quick, *slow = (asyncio.ensure_future(
                sim.async_client.ref(Counter, f"k{key}").call(Counter.add, 900 * (key > 0)))
                for key in range(12))
            assert await quick == total
            assert not any(each.done() for each in slow)
            sim.kill_node(total)
            assert await asyncio.gather(*slow) == [total] * 11
            sim.start_node(total)

    asyncio.run(scenario())
