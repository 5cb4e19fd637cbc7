"""Responses that are not a node's own, which prove nothing about a call."""

import asyncio
import json
from datetime import timedelta

import pytest
from aiohttp import web

import conformance_app
import troupe
from test_batches import line, results, scripted
from test_exchanges import call, error, node, run
from troupe._client import batches as _batches

STATUSES = [200, 202, 204, 302, 400, 401, 403, 404, 405, 408, 413, 429, 431, 501, 502]
NOT_JSON = ["<title>Back soon</title>", '{"code":"no_leader","retriable":true,"mess']
BODIES = ["", *NOT_JSON, '{"code":"refused","message":"no"}\n', '{"retriable":true}',
          '{"index":0}\n']


async def code_of(work):
    with pytest.raises(troupe.Error) as failure:
        await work
    return failure.value.code


@pytest.mark.parametrize("status", STATUSES)
def test_after_a_foreign_response_the_calls_of_a_batch_keep_their_identity(status):
    async def respond(request, lines, number):
        if number == 1:
            return web.Response(status=status, text=body)
        # A client that trusted the first response would now change to a key.
        return results(*(line(index, 501 if number == 2 else 200, "done")
                         for index in range(len(lines))))

    async def scenario(add):
        assert await asyncio.gather(add("a"), add("b")) == ["done"] * 2

    for body in BODIES:
        sent = sum(scripted(respond, scenario), [])
        assert len({(each["path"], each.get("lane"), each.get("sequence")) for each in sent}) == 2


@pytest.mark.parametrize("status", STATUSES)
def test_a_foreign_response_on_the_route_of_a_command_leaves_its_outcome_unknown(status):
    async def respond(request):
        return responses.pop()

    for body in BODIES if status >= 300 else NOT_JSON:
        responses = [error(404, "unknown_group"), web.Response(status=status, text=body)]
        with pytest.raises(troupe.Error, match="^outcome_unknown"):
            call(respond)


@pytest.mark.parametrize("status, body, value", [(200, '{"n":1}', {"n": 1}), (202, "", None)])
def test_a_command_succeeds_behind_a_proxy_that_removes_the_cursor(status, body, value):
    async def respond(request):
        return web.Response(status=status, text=body)

    async def scenario():
        async with node(respond) as endpoints, troupe.AsyncClient(endpoints=endpoints) as client:
            return await client.ref("a/T", "k").call("add")

    assert run(scenario()) == value


@pytest.mark.parametrize("takes_batches", [False, True])
def test_neither_a_new_token_nor_another_route_ends_an_unknown_outcome(takes_batches):
    responses = [web.Response(status=403)]

    async def respond(request):
        return responses.pop() if responses else error(403, "forbidden")

    async def scenario():
        async with node(respond, takes_batches) as endpoints, troupe.AsyncClient(
                endpoints=endpoints, token=lambda: "t", timeout=timedelta(hours=1)) as client:
            return await code_of(client.workflow(conformance_app.total, "k").start(1))

    assert run(scenario()) == "outcome_unknown"


def test_only_one_call_fails_when_a_proxy_begins_to_reject_batches(monkeypatch):
    async def respond(request, lines, number):
        if lines[0]["path"].endswith("/b/add"):
            monkeypatch.undo()
        elif number > 1:
            return error(403, "forbidden")
        return web.Response(status=404)

    async def scenario(add):
        assert await code_of(add("a")) == "outcome_unknown"
        assert await add("b") == "alone"

    monkeypatch.setattr(_batches, "_MEMORY_SECONDS", 0)
    scripted(respond, scenario)


@pytest.mark.parametrize("code", ["refused", "invalid_argument", "too_large"])
@pytest.mark.parametrize("cursor", [{}, {"cursor": "c"}])
def test_only_the_result_of_the_command_ends_an_unknown_outcome(code, cursor):
    async def respond(request, lines, number):
        result = {"index": 0, "status": 422, "body": {"code": code, "message": ""}, **cursor}
        return web.Response(text=json.dumps(result) + "\n" * (number > 1))

    async def scenario(add):
        assert await code_of(add("a")) == (code if cursor else "outcome_unknown")

    scripted(respond, scenario)


def test_a_query_reports_the_status_of_a_foreign_response():
    async def respond(request):
        return web.Response(status=404)

    async def scenario():
        async with node(respond, True) as endpoints:
            async with troupe.AsyncClient(endpoints=endpoints) as client:
                return await code_of(client.workflow(conformance_app.total, "k").status())

    assert run(scenario()) == "not_found"


@pytest.mark.parametrize("app", ["a", "without-positions"])
def test_a_lost_attempt_without_a_position_in_its_shard_does_not_hide_a_rejection(app):
    stale = [results(line(0, 428, None, [1, 2, 9]))] if app == "a" else []
    responses = [results(line(0, 200, 0, [0, 2, 7])), web.Response(status=502), *stale,
                 results(line(0, 400, {"code": "invalid_argument", "message": ""}))]

    async def respond(request):
        return responses.pop(0)

    async def scenario():
        async with node(respond, True) as endpoints:
            async with troupe.AsyncClient(endpoints=endpoints[1]) as client:
                await client.ref("a/T", "first").call("add")
                return await code_of(client.ref(f"{app}/T", "k").call("add"))

    assert run(scenario()) == "invalid_argument"


def test_the_result_of_a_call_in_the_token_function_does_not_end_an_unknown_outcome():
    responses = [web.json_response("t"), error(504, "outcome_unknown"), error(403, "forbidden"),
                 error(422, "refused")]
    responses[-1].headers["Troupe-Cursor"] = "c"

    async def respond(request):
        return responses.pop(0)

    async def scenario():
        async with node(respond) as endpoints, troupe.AsyncClient(endpoints=endpoints) as issuer:
            async def token():
                return await issuer.ref("a/Session", "k").call("renew")

            async with troupe.AsyncClient(endpoints=endpoints, token=token) as client:
                return await code_of(client.ref("a/T", "k").call("add"))

    assert run(scenario()) == "outcome_unknown"
