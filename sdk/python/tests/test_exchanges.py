"""The worker and the client against a scripted node on loopback."""

import asyncio
import contextlib
import logging
import re
import socket
import threading
from datetime import timedelta

import pytest
from aiohttp import web

import conformance_app
import troupe
from troupe._network.connection import _error_of
from troupe._worker.threads import Threads


def error(status, code, retriable=False, message=""):
    return web.json_response({"code": code, "message": message or code, "retriable": retriable},
                             status=status)


@contextlib.asynccontextmanager
async def node(respond, takes_batches=False):
    """Yields the endpoints of a node that is down and of one that calls `respond`."""
    async def route(request):
        if request.path == "/actors/v1" and not takes_batches:
            return error(405, "method_not_allowed")
        return await respond(request)

    runner = web.ServerRunner(web.Server(route), shutdown_timeout=0.1)
    await runner.setup()
    with socket.socket() as down:
        down.bind(("127.0.0.1", 0))
        await web.TCPSite(runner, "127.0.0.1", 0).start()
        try:
            yield [f"127.0.0.1:{port}" for _, port in (down.getsockname(), *runner.addresses)]
        finally:
            await runner.cleanup()


def run(work):
    return asyncio.run(asyncio.wait_for(work, 60))


app = troupe.App("a")
gate = threading.Event()


@app.actor
class Probe:
    @troupe.api
    def quick(self, c: troupe.Context) -> str:
        return c.key

    @troupe.api
    def blocked(self, c: troupe.Context) -> None:
        gate.wait(60)

    @troupe.api
    async def careless(self, c: troupe.Context) -> None:
        gate.wait(60)

    @troupe.api
    def large(self, c: troupe.Context) -> str:
        return "x" * int(c.key.partition(" ")[0])

    @troupe.api
    async def hung(self, c: troupe.Context) -> None:
        await asyncio.Event().wait()


class Dealer:
    """Hands out turns, and records the requests."""

    app = app

    def __init__(self, *turns):
        self.turns = [{"id": key, "type": "Probe", "key": key, "state": {}, "state_version": 0,
                       "items": [{"kind": "call", "name": name, "params": {}}], "alone": alone}
                      for key, name, alone in turns]
        self.requests = []
        self.results = {}
        self.errors = []
        self.extra = {}
        self.registration = {"registration": "r", "filters_types": True}

    async def respond(self, request):
        body = await request.json()
        self.requests.append({**body, **request.query})
        if self.errors and (failure := self.errors.pop(0)) is not None:
            return failure
        if request.method == "PUT":
            return web.json_response(self.registration)
        self.results |= {each["id"]: each.get("append") or each["results"]
                         for each in body["finished"]}
        capacity = body.get("capacity", int("own_runs" in body))
        turns, self.turns = self.turns[:capacity], self.turns[capacity:]
        return web.json_response({"turns": turns, **self.extra})

    async def until(self, condition):
        while not condition():
            assert not self.worker.done(), self.worker.result()
            await asyncio.sleep(0.01)

    @contextlib.asynccontextmanager
    async def serving(self):
        gate.clear()
        async with node(self.respond) as endpoints:
            self.worker = asyncio.create_task(
                self.app.serve(endpoints=endpoints, grace=timedelta(0)))
            try:
                yield
            finally:
                self.worker.cancel()
                await asyncio.wait([self.worker])
                gate.set()


def test_a_thousand_blocked_handlers_delay_no_other_and_are_given_back_at_the_end():
    dealer = Dealer(*((str(n), "blocked", False) for n in range(1000)), ("h", "hung", False),
                    ("q", "quick", False))

    async def scenario():
        async with dealer.serving():
            await dealer.until(lambda: dealer.results == {"q": [{"value": "q"}]})
            await dealer.until(lambda: any(len(each.get("running", ())) == 1001
                                           for each in dealer.requests))

    run(scenario())
    assert any(each.get("leaving") for each in dealer.requests)
    assert dealer.results["999"] == dealer.results["h"] == []


def test_a_call_that_blocks_the_event_loop_is_logged_with_its_line(caplog, monkeypatch):
    dealer = Dealer(("c", "careless", False))
    monkeypatch.setattr(logging.getLogger("troupe"), "filters", [lambda _: gate.set() or True])

    async def scenario():
        async with dealer.serving():
            await dealer.until(lambda: dealer.results)

    run(scenario())
    assert re.search(r"blocks the event loop \(test_exchanges.py:\d+ in careless\)", caplog.text)


def test_a_turn_with_alone_is_announced_after_the_others_have_ended():
    dealer = Dealer(("b", "blocked", False), ("q", "quick", True))

    async def scenario():
        async with dealer.serving():
            await dealer.until(lambda: dealer.requests and dealer.requests[-1].get("running"))
            assert not dealer.results and not any("alone" in each for each in dealer.requests)
            gate.set()
            await dealer.until(lambda: "q" in dealer.results)

    run(scenario())
    assert list(dealer.results) == ["b", "q"]
    assert [each["alone"] for each in dealer.requests if "alone" in each] == ["q"]


def test_results_survive_errors_and_a_newer_version_stops_the_worker():
    dealer = Dealer(("q", "quick", False))
    dealer.errors = [None, None, error(409, "not_registered"), None, error(503, "no_leader", True)]

    async def scenario():
        async with dealer.serving():
            await dealer.until(lambda: dealer.results and not dealer.errors)
            dealer.extra = {"superseded_by": 2}
            await dealer.worker

    run(scenario())
    assert [each["previous"] for each in dealer.requests if "actors" in each] == [None, "r"]


def test_a_busy_worker_whose_app_was_removed_stays_idle(caplog):
    dealer = Dealer(("h", "hung", False))
    serve, previous = dealer.respond, []

    async def respond(request):
        body = await request.json()
        if dealer.turns:
            return await serve(request)
        if request.method == "PUT":
            previous.append(body["previous"])
            return error(404, "unknown_group")
        if body.get("capacity"):  # This request outlasts the renewal that finds the removal.
            await dealer.until(lambda: "was removed" in caplog.text)
        return error(409, "not_registered")

    dealer.respond = respond

    async def scenario():
        async with dealer.serving():
            await dealer.until(lambda: len(previous) == 2)

    run(scenario())
    assert previous == ["r", "r"] and dealer.worker.cancelled()


@pytest.mark.parametrize("response", [
    lambda: web.Response(status=404), lambda: web.Response(status=413), lambda: web.Response(),
    lambda: web.Response(status=302), lambda: web.json_response({"up": True}),
    lambda: web.json_response({"code": "invalid_argument", "message": ""}, status=400),
    lambda: error(403, "forbidden")])
def test_only_a_final_verdict_of_the_cluster_ends_a_running_worker(response):
    dealer = Dealer(("q", "quick", False))
    dealer.errors = [None, response(), None, response()]

    async def scenario():
        async with dealer.serving():
            await dealer.until(lambda: dealer.results)

    run(scenario())


def test_results_fit_the_limit_of_a_proxy_or_fail_with_the_cause():
    keys = [f"{size} {number}" for size in (40_000, 200_000) for number in range(4)]
    dealer = Dealer(*((key, "large", False) for key in keys))
    serve = dealer.respond

    async def proxy(request):
        is_large = request.content_length > 100_000
        return web.Response(status=413) if is_large else await serve(request)

    dealer.respond = proxy

    async def scenario():
        async with dealer.serving():
            await dealer.until(lambda: len(dealer.results) == len(keys))

    run(scenario())
    assert all(len(dealer.results[key][0]["value"]) == 40_000 for key in keys[:4])
    assert all("status 413" in dealer.results[key][0]["error"] for key in keys[4:])


def test_a_response_may_take_long_while_it_arrives():
    dealer = Dealer(("q", "quick", False))
    serve = dealer.respond

    async def slow_link(request):
        whole = await serve(request)
        if b'"q"' not in whole.body:
            return whole
        response = web.StreamResponse()
        await response.prepare(request)
        for part in (*[b" "] * 6, whole.body):
            await response.write(part)
            await asyncio.sleep(0.5)
        return response

    dealer.respond = slow_link

    async def scenario():
        async with dealer.serving():
            await dealer.until(lambda: dealer.results)

    run(scenario())
    assert any(each.get("running") == [] for each in dealer.requests)


def test_a_blocked_worker_says_so_and_gives_back_the_turns_that_have_not_begun():
    dealer = Dealer(("c", "careless", False), ("h", "hung", False))

    async def scenario():
        async with node(dealer.respond) as endpoints:
            worker = threading.Thread(target=asyncio.run,
                                      args=(app.serve(endpoints=endpoints, max_bytes=4096),))
            gate.clear()
            worker.start()
            while not dealer.results:
                await asyncio.sleep(0.01)
            dealer.extra = {"superseded_by": 2}
            gate.set()
            await asyncio.to_thread(worker.join)

    run(scenario())
    assert dealer.results == {"h": [], "c": [{"value": None}]}
    blocked = [each for each in dealer.requests if "blocked_ms" in each]
    assert (blocked[0]["blocked_turn"], blocked[0]["bytes_max"]) == ("c", "4096")
    assert "careless" in blocked[0]["blocked_at"]
    assert not any("capacity" in each for each in blocked[1:])


def test_a_superseded_worker_finishes_its_handlers_without_a_grace_period():
    dealer = Dealer(("b", "blocked", False))
    dealer.extra = {"superseded_by": 2}

    async def scenario():
        async with dealer.serving():
            await dealer.until(lambda: sum("running" in each for each in dealer.requests) == 2)
            gate.set()
            await dealer.worker

    run(scenario())
    assert dealer.results == {"b": [{"value": None}]}


flows = troupe.App("a")
attempts = []


async def hang(*_) -> None:
    attempts.append(troupe.attempt())
    await asyncio.Event().wait()


@flows.workflow
async def flow(w: troupe.Workflow, name: str) -> None:
    await asyncio.gather(*(w.step("hang", hang, name * 4000) for _ in range(4 if name else 1)))


@flows.actor(name="Probe")
class Blocker:
    @troupe.api
    def blocked(self, c: troupe.Context) -> None:
        gate.wait()


class RunDealer(Dealer):
    """Hands out the turns of one live run."""

    app = flows
    level = 7

    def __init__(self):
        super().__init__()
        self.registration["live_runs"] = True
        attempts.clear()

    async def turn(self, identifier, appends, name="", owner="o", waits=True, **members):
        start = {"number": 1, "kind": "start", "time_ms": 0, "input": {"name": name},
                 "level": self.level}
        self.turns.append({"id": identifier, "type": "flow", "key": "k", "now_ms": 0, **members,
                           "run": {"owner": owner, "appends": appends, "position": identifier,
                                   "seed": "0", "version": 1,
                                   "records": [] if appends else [start]}})
        await self.until(lambda: identifier in self.results or not waits)
        return self.results.get(identifier)


def test_an_attempt_waits_for_its_record_and_ends_when_its_run_is_taken_over():
    dealer = RunDealer()

    async def scenario():
        async with dealer.serving():
            first = await dealer.turn("a", 0)
            assert [record["kind"] for record in first["records"]] == ["options", "step", "attempt"]
            assert await dealer.turn("b", 1, owner="another") == {"release": True, "records": []}
            assert (await dealer.turn("c", 0))["records"] == first["records"] and not attempts
            await dealer.turn("d", 1, waits=False)
            await dealer.until(lambda: attempts and dealer.requests[-1].get("running") == ["d"])
            dealer.extra = {"cancel": ["d"]}
            await attempts[0].until_cancelled()

    run(scenario())
    assert len(attempts) == 1 and "d" not in dealer.results


@pytest.mark.parametrize("blocked", [1, 2])
def test_an_async_attempt_begins_although_the_jobs_after_its_turn_block(blocked, monkeypatch):
    monkeypatch.setattr("troupe._worker.worker.Threads", lambda work, _: Threads(work, 1))
    dealer = RunDealer()

    async def scenario():
        async with dealer.serving():
            await dealer.turn("a", 0)
            await dealer.turn("b", 1, waits=False)
            dealer.turns += Dealer(*((str(n), "blocked", False) for n in range(blocked))).turns
            await dealer.until(lambda: attempts)

    run(scenario())


def test_an_append_fits_the_limit_of_a_proxy_and_is_repeated_exactly():
    dealer = RunDealer()
    serve = dealer.respond

    async def proxy(request):
        is_too_large = request.content_length > 1 << 14  # The lowest limit that a worker adapts to.
        return web.Response(status=413) if is_too_large else await serve(request)

    dealer.respond = proxy

    async def scenario():
        async with dealer.serving():
            appends = [await dealer.turn("0", 0, "x")]
            while appends[-1].get("more"):
                appends.append(await dealer.turn(str(len(appends)), len(appends)))
            assert await dealer.turn("again", len(appends) - 1) == appends[-1]
            assert len(appends) > 1
            return [record.get("step") for append in appends for record in append["records"]]

    assert run(scenario()) == [None] + [1, 2, 3, 4] * 2  # The first has the run's options.


def test_a_run_that_must_run_alone_waits_until_the_others_are_given_up():
    dealer = RunDealer()

    async def scenario():
        async with dealer.serving():
            await dealer.turn("a", 0)
            await dealer.turn("b", 1, waits=False)
            await dealer.turn("alone", 0, waits=False, key="other", alone=True)
            await dealer.until(lambda: attempts and dealer.requests[-1].get("own_runs"))
            assert not any("alone" in each for each in dealer.requests)
            dealer.extra = {"cancel": ["b"]}
            await dealer.until(lambda: "alone" in dealer.results)

    run(scenario())
    assert [each["alone"] for each in dealer.requests if "alone" in each] == ["alone"]


def test_a_version_on_the_earlier_engine_warns_and_cannot_keep_its_runs(caplog):
    dealer = RunDealer()
    del dealer.registration["live_runs"]

    async def scenario():
        async with dealer.serving():
            await dealer.until(lambda: len(dealer.requests) > 2)
        async with node(dealer.respond) as endpoints:
            await flows.serve(endpoints=endpoints, keep_runs=True)

    with pytest.raises(troupe.Error, match="keep_runs needs live runs"):
        run(scenario())
    assert dealer.requests[0]["live_runs"] and "earlier workflow engine" in caplog.text


@pytest.mark.parametrize("sign", ["unknown member", "registration", "journal"])
def test_a_cluster_before_0_6_0_ends_the_worker_before_it_runs_anything(sign):
    dealer = RunDealer()
    if sign == "unknown member":
        dealer.errors = [error(400, "invalid_argument", message="live_runs: is unknown; the")]
    elif sign == "registration":
        del dealer.registration["filters_types"]
    else:
        dealer.level = 6

    async def scenario():
        async with dealer.serving():
            await dealer.turn("1", 0, waits=False)
            await dealer.worker

    with pytest.raises(troupe.Error, match="needs a cluster of 0.6.0 or later") as raised:
        run(scenario())
    assert (raised.value.code, dealer.results) == ("refused", {})


def test_a_rejected_registration_raises():
    dealer = Dealer()
    dealer.errors = [error(400, "invalid_argument")]

    async def scenario():
        async with dealer.serving():
            await dealer.worker

    with pytest.raises(troupe.Error, match="invalid_argument"):
        run(scenario())


def call(respond, **options):
    async def scenario():
        async with node(respond) as endpoints:
            async with troupe.AsyncClient(endpoints=endpoints, **options) as client:
                return await client.ref(Probe, "../a b").call(Probe.quick)
    return run(scenario())


def test_a_command_is_repeated_with_one_key_and_signs_in_again():
    seen = []
    responses = [web.json_response({"accessToken": "t1"}), error(504, "outcome_unknown"),
                 error(403, "forbidden"), web.json_response({"accessToken": "t2"}),
                 web.json_response("done")]

    async def respond(request):
        if request.path.endswith("/login"):
            assert dict(await request.post()) == {"username": "ann", "password": "a&b +%"}
        else:
            seen.append((request.query["key"], request.headers["Idempotency-Key"],
                         request.headers["Authorization"]))
        return responses.pop(0)

    assert call(respond, user="ann", password="a&b +%") == "done"
    assert seen == [("../a b", seen[0][1], f"Bearer {token}") for token in ("t1", "t1", "t2")]


def test_an_unknown_outcome_is_not_reported_as_a_later_error():
    responses = [error(504, "outcome_unknown")]

    async def respond(request):
        return responses.pop() if responses else error(503, "no_leader", True)

    with pytest.raises(troupe.Error) as failure:
        call(respond, timeout=timedelta(seconds=1))
    assert (failure.value.code, failure.value.retriable) == ("outcome_unknown", False)


def test_a_command_whose_response_is_too_large_is_not_repeated():
    body = {"code": "outcome_unknown", "retriable": False,
            "message": "the command was applied, but its response is too large: 9 MiB"}
    responses = [web.json_response(body, status=500), web.json_response("repeated")]

    async def respond(request):
        return responses.pop(0)

    with pytest.raises(troupe.Error, match="^outcome_unknown.*too large"):
        call(respond)


@pytest.mark.parametrize("status, code, reported", [
    (403, "forbidden", "outcome_unknown"), (404, None, "outcome_unknown"),
    (422, "refused", "refused")])
def test_only_a_response_to_the_command_itself_ends_an_unknown_outcome(status, code, reported):
    responses = [error(504, "outcome_unknown"), error(status, code)]
    if code == "refused":
        responses[1].headers["Troupe-Cursor"] = "c"

    async def respond(request):
        return responses.pop(0)

    with pytest.raises(troupe.Error) as failure:
        call(respond)
    assert failure.value.code == reported


STATUS = {"phase": "completed", "version": 1, "result": 7, "error": "", "started_ms": 0,
          "ended_ms": 0, "cancel_requested": False, "steps": 0, "queued_signals": 0,
          "waiting_for": []}


@pytest.mark.parametrize("holds, expected", [
    (True, ["start", "status"] * 2),
    (False, ["start", "status", "events", "status", "start", "events", "status"])])
def test_a_result_takes_one_request_unless_the_node_does_not_hold_it(holds, expected):
    routes = []

    async def respond(request):
        routes.append(request.path.rpartition("/")[2])
        if routes[-1] == "start":
            return web.json_response({"started": True}, headers={"Troupe-Cursor": "c"})
        has_ended = (holds and "wait=" in request.headers.get("Prefer", "")
                     or routes[-2:-1] == ["events"])
        return web.json_response(STATUS if has_ended else {**STATUS, "phase": "running"},
                                 headers={"Troupe-Cursor": "c"})

    async def scenario():
        async with node(respond) as endpoints, troupe.AsyncClient(endpoints=endpoints) as client:
            for key in "ab":
                await (total := client.workflow(conformance_app.total, key)).start(1)
                assert await total.result() == 7

    run(scenario())
    assert routes == expected


def test_waiting_for_a_result_outlasts_the_timeout_of_the_client():
    responses = [error(504, "read_timed_out", True), web.json_response(STATUS)]

    async def respond(request):
        return responses.pop(0)

    async def scenario():
        async with node(respond) as endpoints:
            async with troupe.AsyncClient(endpoints=endpoints, timeout=timedelta(0)) as client:
                return await client.workflow(conformance_app.total, "k").result()

    assert run(scenario()) == 7


def test_a_timeout_that_is_no_timedelta_is_named():
    with troupe.Client(endpoints="127.0.0.1:1") as client:
        for mistake in (lambda: troupe.AsyncClient(timeout=5),
                        lambda: client.ref(Probe, "k").options(timeout=5),
                        lambda: client.workflow(conformance_app.total, "k").result(5)):
            with pytest.raises(TypeError, match="timeout must be a timedelta"):
                mistake()


@pytest.mark.parametrize("is_query, last", [(True, 4000), (False, 2000)])
def test_attempts_double_for_a_slow_query_and_shrink_after_a_node_without_a_leader(is_query, last):
    timeouts = []

    async def respond(request):
        timeouts.append(int(request.query["timeout_ms"]))
        if len(timeouts) == 1:
            return error(503, "no_leader", retriable=True)
        if len(timeouts) in (2, 3):
            await asyncio.sleep(timeouts[-1] / 1000)
            return error(504, "outcome_unknown")
        return web.json_response("done")

    async def call():
        async with node(respond) as endpoints, troupe.AsyncClient(endpoints=endpoints[1]) as client:
            return (await client.ref("a/Probe", "k")._post("quick", {}, is_query)).value

    assert run(call()) == "done"
    assert timeouts == [2000, 500, 2000, last]


def test_an_error_of_a_proxy_is_logged_only_if_it_lasts_and_without_its_markup(caplog):
    async def scenario():
        worker = app._worker(1, timedelta(0), None, False, {"endpoints": "http://proxy"})
        worker.loop.close()  # It sends nothing.
        for number in 1, 2, 3:
            failure = _error_of("http://proxy", 502, b"<h1>Bad Gateway %d</h1>\n" % number)
            failure._status = 502
            worker._on_failure("http://proxy", failure)

    run(scenario())
    assert [each.partition("HTTP ")[2] for each in caplog.messages] == ["502: Bad Gateway 3"]


def test_follow_reads_again_after_its_cursor_has_expired():
    async def respond(request):
        return error(410, "cursor_expired") if request.method == "GET" else web.json_response(7)

    async def scenario():
        async with node(respond) as endpoints, troupe.AsyncClient(endpoints=endpoints[1]) as client:
            values = client.ref("a/T", "k").follow("show")
            return [await anext(values), await anext(values)]

    assert run(scenario()) == [7, 7]
