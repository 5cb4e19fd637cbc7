import assert from "node:assert/strict";
import { test } from "node:test";
import { actor, Client, workflow } from "troupe/client";
import * as z from "zod";
import { FakeNode } from "./fake-node.js";
import { clientOf, VirtualNetwork } from "./virtual-network.js";

const Counter = actor("Counter", {
  state: z.object({ label: z.string() }),
  event: z.int(),
  indexes: ["label"],
  api: { add: { params: z.object({ by: z.int64().default(1n) }), result: z.int64() } },
});
const failure = (code: string) => ({ code, message: code, retriable: false });

test("a call moves to the next node with the same idempotency key", async (t) => {
  const [first, second] = [await FakeNode.start(t), await FakeNode.start(t)];
  const client = clientOf(t, { endpoints: [first.endpoint, `${second.endpoint}/base/`] });
  const call = client.ref(Counter, "a/b é").call("add", { by: 2n ** 53n + 1n });
  const lost = await first.next();
  lost.drop();
  const repeated = await second.next();
  repeated.respond("9007199254740993");
  assert.equal(await call, 2n ** 53n + 1n);
  assert.equal(repeated.body, '{"by":9007199254740993}');
  assert.equal(repeated.url.pathname, "/base/actors/v1/a/Counter/a%2Fb%20%C3%A9/add");
  assert.match(String(lost.headers["idempotency-key"]), /^[\da-f]{32}$/);
  assert.equal(repeated.headers["idempotency-key"], lost.headers["idempotency-key"]);
});

test("a call that may have run never ends as not applied", async (t) => {
  const node = await FakeNode.start(t);
  const counter = clientOf(t, { endpoints: node.endpoint }).ref(Counter, "a");
  const codes = ["outcome_unknown"];
  node.intercept = (request) => (request.respond(failure(codes.pop() ?? "no_leader"), 503), true);
  await assert.rejects(counter.call("add", {}, { timeoutMs: 300 }), { code: "outcome_unknown" });
  node.intercept = (request) => (request.respond(failure("refused"), 422), true);
  await assert.rejects(counter.call("add"), { code: "refused", stack: /client\.test\.ts/ });
});

test("attempts double for a slow query, and shrink after a node without a leader", async (t) => {
  const Slow = actor("Slow", { queries: { read: {} } });
  const nextTimeoutAfter = async (code: string) => {
    const node = await FakeNode.start(t);
    const network = new VirtualNetwork(t);
    const call = new Client("a", { endpoints: node.endpoint }, network).ref(Slow, "a").call("read");
    const first = await node.next();
    const timeoutMs = Number(first.url.searchParams.get("timeout_ms"));
    if (code === "read_timed_out") network.nowMs += timeoutMs;
    first.respond(failure(code), 503);
    const second = await node.next();
    second.respond(null);
    await call;
    return Number(second.url.searchParams.get("timeout_ms")) / timeoutMs;
  };
  const codes = ["read_timed_out", "no_leader"];
  assert.deepEqual(await Promise.all(codes.map(nextTimeoutAfter)), [2, 0.25]);
});

test("a proxy's error does not say what became of an earlier attempt", async (t) => {
  const node = await FakeNode.start(t);
  const counter = clientOf(t, { endpoints: node.endpoint }).ref(Counter, "a");
  for (const status of [400, 404, 408]) {
    const statuses = [status, 502];
    node.intercept = (request) => (request.respond("from a proxy", statuses.pop()), true);
    await assert.rejects(counter.call("add"), { code: "outcome_unknown" });
  }
});

test("a rejected token is renewed once", async (t) => {
  const node = await FakeNode.start(t);
  const seen: unknown[] = [];
  node.intercept = (request) => {
    seen.push(request.headers.authorization);
    request.respond(failure("forbidden"), 403);
    return true;
  };
  const client = clientOf(t, { endpoints: node.endpoint, token: () => `t${seen.length}` });
  await assert.rejects(client.ref(Counter, "a").call("add"), { code: "forbidden" });
  assert.deepEqual(seen, ["Bearer t0", "Bearer t1"]);
  const anonymous = clientOf(t, { endpoints: node.endpoint, token: "" });
  await assert.rejects(anonymous.ref(Counter, "a").call("add"), /give a token or an account/);
});

test("a watch resumes at its cursor after a failure, and ends when aborted", async (t) => {
  const node = await FakeNode.start(t);
  const stop = new AbortController();
  const events = clientOf(t, { endpoints: node.endpoint }).ref(Counter, "..")
    .watch({ cursor: "c0", signal: stop.signal });
  const first = events.next();
  (await node.next()).respond({ cursor: "c2", events: [{ cursor: "c1", value: 1 }] });
  assert.deepEqual((await first).value, { cursor: "c1", value: 1 });
  const second = events.next();
  (await node.next()).drop();
  const { searchParams } = (await node.next()).url;
  assert.deepEqual([searchParams.get("cursor"), searchParams.get("key")], ["c2", ".."]);
  stop.abort();
  assert.equal((await second).done, true);
});

test("a list follows its pages", async (t) => {
  const node = await FakeNode.start(t);
  node.intercept = (request) => {
    const { searchParams } = request.url;
    const from = searchParams.get("from");
    request.respond({ keys: [from ?? searchParams.get("where.label")], next: from ? null : "n&x" });
    return true;
  };
  const keys = [];
  const client = clientOf(t, { endpoints: node.endpoint });
  for await (const key of client.keys(Counter, { where: { label: "a +b" } })) keys.push(key);
  assert.deepEqual(keys, ["a +b", "n&x"]);
});

test("bad endpoints and arguments fail before any request", async (t) => {
  for (const endpoints of [[], "", "127.0.0.1:x", "ftp://127.0.0.1", "/api"]) {
    assert.throws(() => new Client("a", { endpoints }), /endpoint/);
  }
  const client = new Client("a", { endpoints: (await FakeNode.start(t)).endpoint });
  assert.throws(() => new Client("a", { endpoint: "" } as object), /"endpoint" is unknown/);
  assert.throws(() => client.ref(Counter, ""), /key/);
  assert.throws(() => client.ref(Counter, "\ud800"), /key of a Counter .* surrogate/);
  await assert.rejects(client.ref(Counter, "a").call("add", {}, { key: "" } as object), /"key"/);
  await assert.rejects(client.ref(Counter, "a").call("add", { by: 1 as never }), /add\.by/);
  await assert.rejects(client.ref(Counter, "a").call("add", {}, { idempotencyKey: "" }), /empty/);
});

test("a run's result is awaited with a held query, or else with its events", async (t) => {
  const node = await FakeNode.start(t);
  const Job = workflow("Job", { result: z.int() });
  const result = clientOf(t, { endpoints: node.endpoint }).workflow(Job, "j").result();
  const running = {
    phase: "running", version: 1, error: "", cancel_requested: false, started_ms: 0,
    ended_ms: null, steps: 0, queued_signals: 0, waiting_for: [], result: null,
  };
  const event = (step: number) => ({ cursor: "c1", value: { phase: "running", error: "", step } });
  const first = await node.next();
  assert.equal(first.headers.prefer, undefined, "the first query learns that the run exists");
  first.respond(running);
  const exchanges = [
    ["status", running, { "Preference-Applied": "wait=10" }],
    ["status", running],
    ["events", { cursor: "c1", events: [event(1)] }],
    ["events", { cursor: "c1", events: [event(0)] }],
    ["status", { ...running, phase: "completed", result: 7 }],
  ] as const;
  for (const [name, body, headers] of exchanges) {
    const request = await node.next();
    assert.equal(request.url.pathname, `/actors/v1/a/Job/j/${name}`);
    assert.equal(request.headers.prefer, name === "status" ? "wait=10" : undefined);
    request.respond(body, 200, headers);
  }
  assert.equal(await result, 7);
});

test("waiting for a run ends when it is deleted", async (t) => {
  const node = await FakeNode.start(t);
  const run = clientOf(t, { endpoints: node.endpoint }).workflow(workflow("Job", {}), "j");
  const waiting = assert.rejects(run.result(), { reason: "run_not_found" });
  for (const phase of ["running", ""]) {
    (await node.next()).respond({
      phase, version: 1, error: "", cancel_requested: false, started_ms: 0,
      ended_ms: null, steps: 0, queued_signals: 0, waiting_for: [], result: null,
    });
  }
  await waiting;
});

test("a watch outlasts several tokens, unless the function repeats an expired one", async (t) => {
  const node = await FakeNode.start(t);
  node.intercept = (request) => {
    const page = { cursor: "c1", events: [{ cursor: "c1", value: 7 }] };
    if (request.headers.authorization === "Bearer t4") request.respond(page);
    else request.respond({ code: "forbidden", message: "token expired!", retriable: false }, 403);
    return true;
  };
  const first = (token: () => string) =>
    clientOf(t, { endpoints: node.endpoint, token }).ref(Counter, "a").watch().next();
  let issued = 0;
  assert.equal((await first(() => `t${++issued}`)).value?.value, 7);
  await assert.rejects(first(() => "t1"), /token expired/);
});

test("a token function that keeps throwing is called five times, and is named", async (t) => {
  const token = t.mock.fn(() => Promise.reject(new Error("signed out")));
  const client = clientOf(t, { endpoints: (await FakeNode.start(t)).endpoint, token });
  await assert.rejects(client.ref(Counter, "a").call("add"),
    { code: "unreachable", message: "the token function failed: signed out" });
  assert.equal(token.mock.calls.length, 5);
});

test("a timeout or signal ends the wait for a token, which then serves a later call", async (t) => {
  const node = await FakeNode.start(t);
  node.intercept = (request) => (request.respond(1), true);
  const waiting: ((token: string) => void)[] = [];
  const token = () => new Promise<string>((resolve) => waiting.push(resolve));
  const counter = new Client("a", { endpoints: node.endpoint, token }).ref(Counter, "a");
  await assert.rejects(counter.call("add", {}, { timeoutMs: 1 }), { code: "unreachable" });
  const signal = AbortSignal.timeout(1);
  await assert.rejects(counter.call("add", {}, { signal }), { name: "TimeoutError" });
  waiting[0]?.("secret");
  assert.deepEqual([await counter.call("add"), waiting.length], [1n, 1]);
});

test("follow reads again after a page of events, and after its cursor has expired", async (t) => {
  const node = await FakeNode.start(t);
  const Feed = actor("Feed", { event: z.int(), queries: { show: { result: z.int() } } });
  const page = { cursor: "c2", events: [1, 2].map((value) => ({ cursor: `c${value}`, value })) };
  const replies: [unknown, number?][] = [[0], [page], [2], [failure("cursor_expired"), 410], [9]];
  node.intercept = (request) => (request.respond(...replies.shift()!), true);
  const [stop, seen] = [new AbortController(), [] as number[]];
  const feed = clientOf(t, { endpoints: node.endpoint }).ref(Feed, "a");
  for await (const value of feed.follow("show", {}, { signal: stop.signal })) {
    if (seen.push(value) === 3) stop.abort();
  }
  assert.deepEqual(seen, [0, 2, 9]);
});
