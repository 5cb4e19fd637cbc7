"""Workers and clients move to the endpoint that leads their app."""

import asyncio
import json
from datetime import timedelta

import pytest
from aiohttp import web

import troupe
from test_exchanges import app, error, node, run
from troupe._network.leader_search import LeaderSearch


class ScriptedNode:
    def __init__(self, probed: web.Response) -> None:
        self.has_work = asyncio.Event()
        self.was_probed = asyncio.Event()
        self._probed = probed

    async def respond(self, request: web.BaseRequest) -> web.Response:
        if request.method == "GET":
            assert request.path_qs == "/actors/v1?leads=a"
            assert request.headers["Authorization"] == "Bearer t"
            self.was_probed.set()
            return self._probed
        self.has_work.set()
        if request.path == "/actors/v1":
            return self.batch()
        return web.json_response({"registration": "r", "filters_types": True, "turns": []},
                                 headers={"Troupe-Forwarded": "true"})

    def batch(self) -> web.Response:
        return web.Response(text=json.dumps({"index": 0, "status": 200, "forwarded": True}) + "\n")


class NodeWithoutBatches(ScriptedNode):
    def batch(self) -> web.Response:
        return error(405, "method_not_allowed")


async def serve(endpoints: list[str]) -> None:
    await app.serve(endpoints=endpoints, token="t", grace=timedelta(0))


async def call(endpoints: list[str]) -> None:
    async with troupe.AsyncClient(endpoints=endpoints, token="t") as client:
        while True:
            await client.ref("a/Probe", "k").call("quick")


@pytest.mark.parametrize("is_worker, kind", [(True, ScriptedNode), (False, ScriptedNode),
                                             (False, NodeWithoutBatches)])
def test_work_moves_to_the_leader_and_to_no_other_endpoint(is_worker: bool,
                                                           kind: type[ScriptedNode]) -> None:
    async def scenario() -> None:
        follower = kind(web.json_response({"leads": False}))
        foreign = kind(web.json_response({"apps": ["a"]}))
        leader = kind(web.json_response({"leads": True}))
        async with (node(follower.respond, True) as first, node(foreign.respond, True) as second,
                    node(leader.respond, True) as third):
            work = asyncio.create_task((serve if is_worker else call)([*first, *second, *third]))
            try:
                await foreign.was_probed.wait()
                await leader.has_work.wait()
                assert not foreign.has_work.is_set()
            finally:
                work.cancel()
                await asyncio.wait([work])

    run(scenario())


@pytest.mark.parametrize("apps, searches", [("ab" * 8, 0), ("ab" * 8 + "bbb", 1)])
def test_a_client_stays_while_its_node_leads_another_app_that_it_calls(
        apps: str, searches: int, monkeypatch: pytest.MonkeyPatch) -> None:
    started: list[object] = []
    monkeypatch.setattr(LeaderSearch, "start", lambda *arguments: started.append(arguments))

    async def lead_only_a(request: web.BaseRequest) -> web.Response:
        hint = {} if "/actors/v1/a/" in await request.text() else {"forwarded": True}
        return web.Response(text=json.dumps({"index": 0, "status": 200, **hint}) + "\n")

    async def scenario() -> None:
        async with (node(lead_only_a, True) as endpoints,
                    troupe.AsyncClient(endpoints=endpoints) as client):
            for name in apps:
                await client.ref(f"{name}/Probe", "k").call("quick")

    run(scenario())
    assert len(started) == searches


def test_searches_without_a_lasting_effect_become_rare() -> None:
    search = LeaderSearch()
    times = [now for now in [*range(100), 200, 201] if search.note_hint(now, 1)]
    assert times == [0, 1, 3, 7, 15, 31, 63, 95, 200, 201]
