"""Tokens for end users, against a scripted node and in the simulation."""

import dataclasses
import os
from datetime import timedelta
from unittest import mock

import pytest
from aiohttp import web

import conformance_app
import troupe
from test_exchanges import error, node, run
from troupe.testing import Cluster

app = troupe.App("shop")


@app.actor(event=str)
class Order:
    @troupe.api
    def place(self, c: troupe.Context) -> str:
        c.publish(c.caller)
        return c.caller

    @troupe.api
    def refund(self, c: troupe.Context) -> None:
        pass

    @troupe.query
    def show(self, c: troupe.Context) -> str:
        return c.caller


@app.workflow
async def plan(w: troupe.Workflow) -> str:
    await w.sleep(timedelta(minutes=1))
    return "ended"


@pytest.mark.parametrize("is_async", [False, True])
def test_a_token_function_is_called_again_after_it_fails_or_its_token_is_rejected(is_async):
    outcomes = [OSError("the backend is down"), "old", "new\n"]

    def token():
        if isinstance(outcome := outcomes.pop(0), Exception):
            raise outcome
        return outcome

    async def async_token():
        return token()

    async def respond(request):
        is_new = request.headers["Authorization"] == "Bearer new"
        return web.json_response("done") if is_new else error(403, "forbidden")

    async def scenario():
        async with node(respond) as endpoints, troupe.AsyncClient(
                endpoints=endpoints[1], token=async_token if is_async else token) as client:
            return [await client.ref("a/T", "k").call("add") for _ in range(2)]

    assert run(scenario()) == ["done", "done"]


def test_a_permission_has_either_a_list_of_keys_or_a_prefix():
    for place in ({}, {"keys": "o-1"}, {"keys": [], "prefix": ""}):
        with pytest.raises(TypeError, match="either"):
            troupe.Permission(Order, "watch", **place)


@pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
def test_an_end_user_has_a_caller_only_its_permissions_and_a_lasting_watch(troupe_simulation):
    sim = troupe_simulation(app)
    issued = []

    def token():
        issued.append(sim.client.issue_token(
            "ann", troupe.Permission(Order, Order.place, "call:show", "watch", keys=["o-1"]),
            troupe.Permission(plan, "call:status", prefix="ann/")))
        return issued[-1].token

    ann = sim.client.with_token(token)
    order = ann.ref(Order, "o-1")
    shown = order.read(Order.show)
    events = order.watch(shown.cursor)
    assert [shown.value, order.call(Order.place), next(events).value] == [issued[0].caller] * 3
    assert issued[0].caller == "user:ann"

    first = sim.client.with_token(issued[0].token)
    for forbidden in (lambda: first.ref(Order, "o-1").call(Order.refund),
                      lambda: next(first.ref(Order, "o-2").watch()),
                      first.workflow(plan, "ann/1").start):
        with pytest.raises(troupe.Error, match="forbidden"):
            forbidden()
    sim.client.workflow(plan, "ann/1").start()
    with pytest.raises(TimeoutError):
        first.workflow(plan, "ann/1").result(timedelta(seconds=0.5))
    assert first.workflow(plan, "ann/1").result() == "ended"

    sim.advance(timedelta(minutes=15))
    with pytest.raises(troupe.Error, match="token expired"):
        first.ref(Order, "o-1").call(Order.show)
    sim.client.ref(Order, "o-1").call(Order.place)
    assert (next(events).value, len(issued)) == ("", 2)


def test_a_watch_outlasts_several_tokens_unless_the_function_repeats_an_expired_one():
    async def respond(request):
        if request.headers["Authorization"] != "Bearer d":
            return error(403, "forbidden", message="token expired!")
        return web.json_response({"cursor": "c1", "events": [{"cursor": "c1", "value": 7}]})

    async def first(token):
        async with node(respond) as endpoints, troupe.AsyncClient(endpoints=endpoints[1],
                                                                  token=token) as client:
            return (await anext(client.ref("a/T", "k").watch())).value

    assert run(first(list("dcba").pop)) == 7
    with pytest.raises(troupe.Error, match="token expired"):
        run(first(lambda: "a"))


@pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
def test_a_token_function_that_keeps_raising_is_called_five_times_and_is_named(troupe_simulation):
    token = mock.Mock(side_effect=OSError("signed out"))
    order = troupe_simulation(app).client.with_token(token).ref(Order, "a")
    with pytest.raises(troupe.Error, match="unreachable: the token function failed.*signed out"):
        order.options(timeout=timedelta(seconds=10)).call(Order.show)
    assert token.call_count == 5


@pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
def test_a_service_token_of_a_test_cluster_has_only_its_permissions():
    with Cluster(1, auth=True) as cluster:
        cluster.start_worker(conformance_app.__file__)
        assert cluster.leader("conformance") is cluster.nodes[0]
        token = cluster.service_token("till", {"@actor:conformance:Counter/a": ["w"]})
        with cluster.client.with_token(token) as till:
            assert till.ref("conformance/Counter", "a").call("add") == 1
            with pytest.raises(troupe.Error, match="forbidden"):
                till.ref("conformance/Counter", "b").call("add")


faulty = troupe.App("faulty")


def fail() -> None:
    raise ConnectionError("planted")


def decline() -> None:
    raise troupe.Reject("sold out") from ConnectionError("planted")


@faulty.actor
class Cart:
    @troupe.api
    def pay(self, c: troupe.Context) -> None:
        fail()

    @troupe.query
    def peek(self, c: troupe.Context) -> None:
        fail()


@dataclasses.dataclass
class Route:
    way: str

    def __post_init__(self):
        if self.way == "invalid":
            fail()


@faulty.workflow
async def errand(w: troupe.Workflow, route: Route) -> None:
    if route.way == "stuck":
        fail()
    if route.way == "uncertain":
        await w.options(retries=0).step("save", fail).undo(int)
    if route.way == "rejected":
        await w.step("buy", decline)
    try:
        await w.call(Cart, "a", Cart.pay)
    except troupe.StepFailed:
        await w.step("note", int)
        raise


def end_user_of(sim):
    return sim.client.with_token(sim.client.issue_token(
        "ann", *(troupe.Permission(each, "rw", prefix="") for each in (Cart, errand))).token)


@pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
@pytest.mark.parametrize("call", [
    lambda client: client.ref(Cart, "a").call(Cart.pay),
    lambda client: client.ref(Cart, "a").call(Cart.peek),
    lambda client: client.ref("faulty/errand", "a").call("start", route={"way": "invalid"})])
def test_an_end_user_gets_a_call_s_error_without_its_exception(troupe_simulation, call):
    sim = troupe_simulation(faulty)
    errors = [pytest.raises(troupe.Error, call, each).value
              for each in (sim.client, end_user_of(sim))]
    assert ["planted" in each.message for each in errors] == [True, False]
    assert len({(each.code, each.reason) for each in errors}) == 1


@pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
@pytest.mark.parametrize("way, phase, start", [
    ("stuck", "stuck", "the run is stuck;"), ("rejected", "failed", "sold out"),
    ("uncertain", "failed", "step 1 (effect save) has an unknown outcome;"),
    ("thrown", "failed", "the handler threw;"), ("thrown", "stuck", "the run is stuck;")])
def test_an_end_user_sees_a_run_without_its_exceptions(troupe_simulation, monkeypatch, way, phase,
                                                       start):
    if phase == "failed" and way != "rejected":  # Only a stored run fails with an exception.
        monkeypatch.delitem(errand._runs.handlers, "troupe_rules_8")
    sim = troupe_simulation(faulty)
    clients = sim.client, end_user_of(sim)
    run, shown = (each.workflow(errand, "a") for each in clients)
    run.start(Route(way))
    sim.advance(timedelta(minutes=1))
    events = shown.watch("0-0-0")
    end = next(each.value for each in events if each.value.phase == phase)
    assert shown.status().error.startswith(start) and end.error == shown.status().error
    whole, seen = (repr([each.ref("faulty/errand", "a").call(name) for name in ("status", "steps")])
                   for each in clients)
    assert "planted" in whole and "planted" not in seen and ".py" not in seen
