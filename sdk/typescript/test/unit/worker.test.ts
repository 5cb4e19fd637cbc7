import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { test, type TestContext } from "node:test";
import { actor, App, workflow, type WorkerOptions } from "troupe";
import * as z from "zod";
import { FakeNode, REGISTERED, type Received } from "./fake-node.js";
import { item, recorder } from "./turns.js";

interface Exchange {
  capacity?: number;
  running?: string[];
  finished?: { id: string; results: unknown[] }[];
  alone?: string;
  leaving?: boolean;
}

const Job = actor("Job", { api: {
  quick: { result: z.int() }, slow: { result: z.int() }, large: { result: z.string() },
} });
const turn = (id: string, name: string, alone?: boolean) =>
  ({ id, type: "Job", key: id, state: {}, state_version: 0, items: [item("call", name)], alone });
const parse = (request: Received): Exchange => JSON.parse(request.body) as Exchange;

/** Registers workers, and responds to the requests that only renew or leave. */
async function node(t: TestContext): Promise<FakeNode & { seen: Exchange[] }> {
  const made = Object.assign(await FakeNode.start(t), { seen: [] as Exchange[] });
  made.intercept = (request) => {
    const isPut = !request.url.pathname.endsWith("/turns");
    made.seen.push(parse(request));
    if (!isPut && parse(request).capacity !== undefined) return false;
    request.respond(isPut ? REGISTERED : { turns: [] });
    return true;
  };
  return made;
}

async function start(nodes: FakeNode[], options: WorkerOptions = {}) {
  const gate = new EventEmitter();
  const log: string[] = [];
  const worker = await new App("a").actor(Job, {
    quick: () => Promise.resolve(1),
    large: (c) => "x".repeat(Number.parseInt(c.key)),
    async slow(c) {
      c.signal.addEventListener("abort", () => gate.emit("aborted"));
      gate.emit("started");
      await once(gate, "open", { signal: c.signal });
      return 2;
    },
  }).start({ endpoints: nodes.map((one) => one.endpoint), logger: recorder(log), ...options });
  const stop = (): Promise<void> => {
    for (const one of nodes) one.intercept = (request) => (request.respond({ turns: [] }), true);
    return worker.stop();
  };
  return { worker, gate, log, stop };
}

test("a slow handler delays no other result, and a cancellation aborts it", async (t) => {
  const only = await node(t);
  const { gate, stop } = await start([only], { concurrency: 3 });
  (await only.next()).respond({ turns: [turn("s", "slow"), turn("a", "quick")] });
  const poll = await only.next();
  assert.deepEqual(parse(poll).finished?.map((one) => one.id), ["a"]);
  assert.equal(parse(poll).capacity, 2);
  const aborted = once(gate, "aborted");
  poll.respond({ turns: [], cancel: ["s"] });
  await aborted;
  const next = await only.next();
  assert.deepEqual([parse(next).capacity, parse(next).finished], [3, undefined]);
  next.respond({ turns: [] });
  await stop();
});

test("a worker names the types it serves, which its app must have", async (t) => {
  const only = await node(t);
  for (const types of [[], ["Other"]]) await assert.rejects(start([only], { types }), /types/);
  const { stop } = await start([only], { types: [Job, "Job"] });
  const poll = await only.next();
  assert.equal(poll.url.searchParams.get("types"), "Job");
  poll.respond({ turns: [] });
  await stop();
});

test("results go to the next node after a failure, which may need the registration", async (t) => {
  const [first, second] = [await node(t), await node(t)];
  const { stop } = await start([first, second]);
  (await first.next()).respond({ turns: [turn("a", "quick")] });
  (await first.next()).drop();
  (await second.next()).respond({ code: "not_registered", message: "", retriable: false }, 409);
  const repeated = await second.next();
  assert.deepEqual(parse(repeated).finished, [{ id: "a", results: [{ value: 1 }] }]);
  assert.ok(second.seen.some((body) => "actors" in body));
  repeated.respond({ turns: [] });
  await stop();
});

test("a turn that must run alone waits for the others, and is announced", async (t) => {
  const only = await node(t);
  const { gate, stop } = await start([only]);
  const started = once(gate, "started");
  (await only.next()).respond({ turns: [turn("x", "quick", true), turn("s", "slow")] });
  await started;
  gate.emit("open");
  const requests = [];
  for (let i = 0; i < 3; i++) {
    const request = await only.next();
    const { capacity, alone, finished } = parse(request);
    requests.push([capacity, alone, finished?.[0]?.id]);
    request.respond({ turns: [] });
  }
  assert.deepEqual(requests, [[0, undefined, "s"], [0, "x", undefined], [256, undefined, "x"]]);
  await stop();
});

async function supersede(t: TestContext, isStopped: boolean) {
  const only = await node(t);
  const { worker, gate, log } = await start([only], { graceMs: 0 });
  (await only.next()).respond({ turns: [turn("s", "slow")] });
  (await only.next()).respond({ turns: [], superseded_by: 2 });
  const { intercept } = only;
  only.intercept = (request) => {
    if (parse(request).running) void (isStopped ? worker.stop() : gate.emit("open"));
    return intercept(request) || (request.respond({ turns: [] }), true);
  };
  await worker.stopped;
  assert.deepEqual(only.seen.flatMap((body) => body.finished ?? []),
    [{ id: "s", results: isStopped ? [] : [{ value: 2 }] }]);
  assert.match(log.join(), /version 2 of a is active/);
}

test("a superseded worker waits for its handlers, however long they take",
  (t) => supersede(t, false));
test("a stop starts the grace period of a superseded worker", (t) => supersede(t, true));

test("a worker whose app was removed does not register it again", async (t) => {
  const only = await node(t);
  const { worker, log } = await start([only]);
  const poll = await only.next();
  only.intercept = () => false;
  poll.respond({ code: "not_registered", message: "", retriable: false }, 409);
  const put = await only.next();
  assert.match(put.body, /^\{"previous":"r","actors"/);
  put.respond({ code: "unknown_group", message: "removed", retriable: false }, 404);
  only.intercept = (request) => (request.respond({ turns: [] }), true);
  await worker.stop();
  assert.match(log.join(), /idle until it is stopped: removed/);
});

test("only a final verdict of the cluster ends a running worker", async (t) => {
  const only = await node(t);
  const { stop } = await start([only]);
  const responses: [unknown, number][] = [
    [{ code: "forbidden", message: "", retriable: false }, 403], ["", 404], ["", 413], ["", 302],
    ["<html>", 200], [{ up: true }, 200], [{ code: "invalid_argument", message: "" }, 400]];
  for (const [body, status] of responses) (await only.next()).respond(body, status);
  (await only.next()).respond({ turns: [] });
  await stop();
});

test("results fit the limit of a proxy, or fail with the cause", async (t) => {
  const only = await node(t);
  const { stop } = await start([only]);
  const keys = ["40000 a", "40000 b", "40000 c", "200000 a", "200000 b"];
  const twice = turn("60000", "large");
  twice.items.push(item("call", "large"));
  (await only.next()).respond({ turns: [...keys.map((key) => turn(key, "large")), twice] });
  const results = new Map<string, unknown[]>();
  while (results.size <= keys.length) {
    const request = await only.next();
    const isLarge = request.body.length > 100_000;
    request.respond({ turns: [] }, isLarge ? 413 : 200);
    if (isLarge) continue;
    for (const one of parse(request).finished ?? []) results.set(one.id, one.results);
  }
  await stop();
  for (const [key, all] of results) {
    assert.equal(all.length, 1);
    assert.match(JSON.stringify(all), key.startsWith("200000") ? /status 413/ : /"value":"x+"/);
  }
});

test("a rejected registration fails the start with the node's message", async (t) => {
  const only = await FakeNode.start(t);
  const error = { code: "invalid_argument", message: "raise the version" };
  const started = start([only]);
  (await only.next()).respond({ ...error, retriable: false }, 400);
  await assert.rejects(started, { ...error, stack: /worker\.test\.ts/ });
});

test("a worker without a node says so, and can be stopped", async (t) => {
  const only = await FakeNode.start(t);
  const stop = new AbortController();
  const started = start([only], { signal: stop.signal });
  (await only.next()).drop();
  await only.next();
  stop.abort();
  const { worker, log } = await started;
  await worker.stopped;
  assert.match(log.join(), /^troupe: no node serves .* TROUPE_ENDPOINTS\. http:.*hang up$/);
});

test("a proxy's error is logged only if it lasts, and without its markup", async (t) => {
  const only = await FakeNode.start(t);
  const stop = new AbortController();
  const started = start([only], { signal: stop.signal });
  for (const n of [1, 2, 3]) (await only.next()).respond(`<h1>Bad Gateway ${n}</h1>\n`, 502);
  await only.next();
  stop.abort();
  const { worker, log } = await started;
  await worker.stopped;
  assert.match(log[0]!, /HTTP 502: Bad Gateway 3$/);
});

test("a version without live runs is logged, and rejects the options that need them", async (t) => {
  const only = await FakeNode.start(t);
  only.intercept = (request) => (request.respond({ ...REGISTERED, turns: [] }), true);
  const log: string[] = [];
  const serve = (keepRuns: boolean) => new App("a").workflow(workflow("Flow", {}), async () => {})
    .start({ endpoints: only.endpoint, logger: recorder(log), keepRuns });
  await (await serve(false)).stop();
  assert.match(log[0]!, /keeps the earlier workflow engine; raise the version/);
  await assert.rejects(serve(true), /keepRuns needs live runs/);
});

test("a worker stops with one error if the cluster is older than 0.6.0", async (t) => {
  const only = await FakeNode.start(t);
  const older = { code: "refused", message: /older than 0\.6\.0.*finish-upgrade/ };
  let hasRun = false;
  const serve = () => new App("a")
    .workflow(workflow("Flow", {}), () => Promise.resolve(void (hasRun = true)))
    .start({ endpoints: only.endpoint, logger: recorder([]) });
  const unknown = { code: "invalid_argument", message: "live_runs: is unknown", retriable: false };
  for (const [body, status] of [[unknown, 400], [{ registration: "r" }, 200]] as const) {
    only.intercept = (request) => (request.respond(body, status), true);
    await assert.rejects(serve(), older);
  }
  const records = [{ kind: "start", number: 1, time_ms: 1, input: {}, level: 6 }];
  const run = { owner: "o", appends: 0, records, position: "p", seed: "s", version: 1 };
  only.intercept = (request) => {
    const turns = parse(request).capacity ? [{ id: "t", type: "Flow", key: "r", run }] : [];
    request.respond({ ...REGISTERED, live_runs: true, turns });
    return true;
  };
  await assert.rejects((await serve()).stopped, older);
  assert.equal(hasRun, false);
});

test("a full worker checks starts that have rules", async (t) => {
  const one = await node(t);
  const { intercept } = one;
  one.intercept = (request) => (request.url.pathname.endsWith("/turns") ? intercept(request)
    : (request.respond({ ...REGISTERED, live_runs: true }), true));
  const flow = (name: string, to: z.ZodType) => workflow(name, { input: z.object({ to }) });
  const worker = await new App("a").workflow(flow("Mail", z.email()), async () => {})
    .workflow(flow("Note", z.string()), async () => {})
    .actor(actor("Job", { api: { slow: {} } }), { slow: () => new Promise(() => {}) })
    .start({ endpoints: one.endpoint, logger: recorder([]), graceMs: 0, concurrency: 1 });
  (await one.next()).respond({ turns: [turn("a", "slow")] });
  const poll = await one.next();
  poll.respond({ turns: ["ann", "ann@example.com"]
    .map((to) => ({ id: to, type: "Mail", items: [item("check", "start", { to })] })) });
  const { finished = [] } = parse(await one.next());
  await worker.stop();
  assert.equal(poll.url.search, "?check=Mail&sdk_level=7");
  assert.match(JSON.stringify(finished), /Mail.start.to.*invalid_argument.*"results":\[\{\}\]/);
});

test("users' text cannot forge a log record or control a terminal", async (t) => {
  const only = await node(t);
  const { gate, log, stop } = await start([only]);
  const text = "é\nforged\r\x1b[2J\x9b\u2028\u202e";
  gate.on("started", () => {
    throw new Error(text);
  });
  (await only.next()).respond({ turns: [{ ...turn("s", "slow"), key: text }] });
  (await only.next()).respond({ turns: [] });
  await stop();
  const logged = log.join("\n");
  for (const line of logged.split("\n")) assert.match(line, /^(troupe:| {2}\|) [^\p{C}\p{Zl}]*$/u);
  assert.ok(logged.includes("Error: é\n  | forged\\x0d\\x1b[2J\\x9b\\u2028\\u202e"), logged);
});
