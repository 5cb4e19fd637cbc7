// Batches and lanes, against scripted nodes.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { actor, Client } from "troupe/client";
import * as z from "zod";
import { FakeNode, type Received } from "./fake-node.js";
import { clientOf, VirtualNetwork } from "./virtual-network.js";

const Counter = actor("Counter", { api: { add: { result: z.int() } } });

interface Line {
  path: string;
  lane?: string;
  sequence?: number;
  positions?: number[] | number;
  idempotency_key?: string;
}

const linesOf = ({ body }: Received) => body.trim().split("\n").map((l) => JSON.parse(l) as Line);
const line = (index: number, status: number, body: unknown, position?: number[]) =>
  `${JSON.stringify({ index, status, body, position })}\n`;
const failure = (code: string) => ({ code, message: code, retriable: false });

/** The client has seen position 7 in the first of two shards. */
async function started(t: TestContext, ...others: FakeNode[]) {
  const node = await FakeNode.start(t);
  node.takesBatches = true;
  const network = new VirtualNetwork(t);
  const endpoints = [node, ...others].map(({ endpoint }) => endpoint);
  const client = new Client("a", { endpoints }, network);
  const add = (key: string, options = {}) => client.ref(Counter, key).call("add", {}, options);
  const call = add("..");
  const first = await node.next();
  first.respond(line(0, 428, failure("stale_position"), [0, 2, 6]));
  const second = await node.next();
  second.respond(line(0, 200, 1, [0, 2, 7]));
  assert.equal(await call, 1);
  assert.deepEqual([first, second].flatMap(linesOf).map((l) => [l.path, l.sequence, l.positions]),
    [[], [6, 0]].map((positions) => ["/actors/v1/a/Counter/../add", 1, positions]));
  return { node, network, add };
}

test("concurrent calls share a request, and each ends by itself", async (t) => {
  const { node, add } = await started(t);
  const stop = new AbortController();
  const [slow, quick, rejected, aborted] =
    [add("a"), add("b"), add("c", { idempotencyKey: "é" }), add("d", { signal: stop.signal })];
  const batch = await node.next();
  const lines = linesOf(batch);
  assert.deepEqual(lines.map((l) => l.positions ?? l.idempotency_key), [[7, 0], 0, "é", 0]);
  assert.equal(new Set(lines.map((l) => l.lane)).size, 4);
  const last = line(0, 200, 3);
  batch.write(line(1, 200, 2) + line(2, 422, failure("refused")) + last.slice(0, 9));
  await Promise.all([assert.rejects(rejected, { code: "refused" }), quick]);
  stop.abort();
  await assert.rejects(aborted, { name: "AbortError" });
  batch.respond(last.slice(9));
  assert.deepEqual([await quick, await slow], [2, 3]);
});

test("a lost attempt is repeated in its lane, and never with a key behind a proxy", async (t) => {
  const proxied = await FakeNode.start(t);
  const { node, add } = await started(t, proxied);
  proxied.intercept = (request) => (request.respond(-1), true);
  const call = add("a");
  const lost = await node.next();
  lost.drop();
  (await node.next()).respond(line(0, 501, failure("no_lane")));
  const repeated = await node.next();
  repeated.respond(line(0, 200, 2));
  assert.equal(await call, 2);
  const identity = (request: Received) =>
    linesOf(request).map((l) => [l.lane, l.sequence, l.positions, l.idempotency_key]);
  assert.deepEqual(identity(repeated), identity(lost));
});

test("after a lost attempt, a position is renewed only if that one could not run", async (t) => {
  for (const [position, mayHaveRun] of [[[0, 2], true], [[1, 4], true], [[1, 2], false]] as const) {
    const { node, add } = await started(t);
    const call = add("a", { timeoutMs: 200 });
    (await node.next()).drop();
    node.intercept = (request) => {
      const isRenewed = (linesOf(request)[0]?.positions as number[]).includes(9);
      request.respond(isRenewed ? line(0, 200, 2) : line(0, 428, null, [...position, 9]));
      return true;
    };
    if (mayHaveRun) await assert.rejects(call, { code: "outcome_unknown" });
    else assert.equal(await call, 2);
  }
});

test("a call gets a key where lanes are not offered, or if it may outlast its lane", async (t) => {
  const { node, add } = await started(t);
  node.intercept = (request) => {
    const hasKey = linesOf(request)[0]?.idempotency_key !== undefined;
    request.respond(hasKey ? line(0, 200, 5) : line(0, 200, 0));
    return true;
  };
  assert.deepEqual([await add("a", { timeoutMs: 600_000 }), await add("a")], [5, 0]);
  node.intercept = () => false;
  const call = add("a");
  (await node.next()).respond(line(0, 501, failure("no_lane")));
  const keyed = await node.next();
  keyed.respond(line(0, 200, 2));
  assert.equal(await call, 2);
  assert.deepEqual(linesOf(keyed).map((l) => [l.lane, l.idempotency_key?.length]),
    [[undefined, 32]]);
});

test("a lane is used again, but not after a long pause", async (t) => {
  const { node, network, add } = await started(t);
  const sequences: unknown[] = [];
  node.intercept = (request) => {
    sequences.push(linesOf(request)[0]?.sequence);
    request.respond(line(0, 200, 1));
    return true;
  };
  await add("a");
  network.nowMs += 61_000;
  await add("a");
  assert.deepEqual(sequences, [2, 1]);
});

test("batches shrink for a proxy that limits their size or buffers them", async (t) => {
  for (const isBuffering of [false, true]) {
    const { node, add } = await started(t);
    const sizes: number[] = [];
    node.intercept = (request) => {
      const results = linesOf(request).map((_, index) => line(index, 200, 1));
      sizes.push(results.length);
      if (results.length > 1 && !isBuffering) request.respond("too large", 413);
      else request.respond(results.join("") + (isBuffering ? '{"streamed_ms":900}\n' : ""));
      return true;
    };
    for (const _ of isBuffering ? [1, 2] : [1]) await Promise.all([add("a"), add(`${_}`)]);
    assert.deepEqual(sizes, [2, 1, 1]);
  }
});

test("calls use their own route behind a proxy that rejects batches in any way", async (t) => {
  for (const status of [200, 301, 400, 403, 404, 431, 502, 0]) {
    const node = await FakeNode.start(t);
    node.takesBatches = true;
    node.intercept = (request) => {
      if (request.headers["idempotency-key"]) request.respond(4);
      else if (request.url.pathname.endsWith("/")) request.respond(failure("forbidden"), 403);
      else if (status === 431) request.respond(failure("too_large"), status);
      else if (status) request.respond("<html>\n", status, { Location: "/actors/v1/" });
      else request.drop();
      return true;
    };
    const client = new Client("a", { endpoints: node.endpoint }, new VirtualNetwork(t));
    assert.equal(await client.ref(Counter, "a").call("add"), 4);
  }
});

const STATUSES = [200, 202, 204, 302, 400, 401, 403, 404, 405, 408, 413, 429, 431, 501, 502];
const JSON_BODIES = ['{"code":"refused","message":"no"}\n', '{"retriable":true}', '{"index":0}\n'];
const FOREIGN_BODIES =
  ["", "<title>Back soon</title>", '{"code":"no_leader","retriable":true,"mess', ...JSON_BODIES];
const FOREIGN = STATUSES.flatMap((status) => FOREIGN_BODIES.map((body) => [body, status] as const));

test("after a foreign response, the calls of a batch keep their identity", async (t) => {
  for (const response of FOREIGN) {
    const { node, add } = await started(t);
    const sent: Line[][] = [];
    node.intercept = (request) => {
      const count = sent.push(linesOf(request));
      // A client that trusted the first response would change to a key after the second.
      const results = linesOf(request).map((_, index) => line(index, count === 2 ? 501 : 200, 2));
      if (count === 1) request.respond(...response);
      else request.respond(results.join(""));
      return true;
    };
    assert.deepEqual(await Promise.all([add("a"), add("b")]), [2, 2]);
    const identities = new Set(sent.flat().map((l) => [l.path, l.lane, l.sequence].join()));
    assert.equal(identities.size, 2, response.join());
  }
});

test("a foreign response leaves the outcome of a command with a key unknown", async (t) => {
  const node = await FakeNode.start(t);
  for (node.takesBatches of [false, true]) {
    for (const [body, status] of FOREIGN) {
      const isSuccess = body ? status < 300 && JSON_BODIES.includes(body) : status === 202;
      if (isSuccess && !node.takesBatches) continue;
      let count = 0;
      node.intercept = (request) => {
        if (count++ === 0) request.respond(body, status, { "Troupe-Cursor": "" });
        else request.respond(failure("forbidden"), 403);
        return true;
      };
      const counter = clientOf(t, { endpoints: node.endpoint, token: () => "t" }).ref(Counter, "a");
      await assert.rejects(counter.call("add", {}, { idempotencyKey: "k" }),
        { code: "outcome_unknown" }, `${status} ${body}`);
    }
  }
});

test("a command succeeds behind a proxy that removes the cursor", async (t) => {
  const Box = actor("Box", { api: { take: { result: z.object({ n: z.int() }) } } });
  const node = await FakeNode.start(t);
  const box = clientOf(t, { endpoints: node.endpoint }).ref(Box, "a");
  node.intercept = (request) => (request.respond({ n: 1 }, 200, { "Troupe-Cursor": "" }), true);
  assert.deepEqual(await box.call("take"), { n: 1 });
  node.intercept = (request) => (request.respond("", 202, { "Troupe-Cursor": "" }), true);
  await box.send("take");
});

test("a redirected command can succeed, but an error leaves its outcome unknown", async (t) => {
  const [proxy, node] = [await FakeNode.start(t), await FakeNode.start(t)];
  proxy.intercept = (request) => (request.respond("", 307, { Location: node.endpoint }), true);
  const counter = clientOf(t, { endpoints: proxy.endpoint }).ref(Counter, "a");
  node.intercept = (request) => (request.respond(4), true);
  assert.equal(await counter.call("add"), 4);
  node.intercept = (request) => (request.respond(failure("not_found"), 404), true);
  await assert.rejects(counter.call("add"), { code: "outcome_unknown" });
});

test("a command whose response is too large is not repeated", async (t) => {
  const node = await FakeNode.start(t);
  const message = "the command was applied, but its response is too large: 9 MiB";
  let count = 0;
  node.intercept = (request) => {
    if (count++ === 0) request.respond({ ...failure("outcome_unknown"), message }, 500);
    else request.respond(4);
    return true;
  };
  const counter = clientOf(t, { endpoints: node.endpoint }).ref(Counter, "a");
  await assert.rejects(counter.call("add"), { code: "outcome_unknown", message });
});

test("only one call fails when a proxy begins to reject batches", async (t) => {
  const { node, network, add } = await started(t);
  node.intercept = (request) =>
    (request.respond(4, request.headers["idempotency-key"] ? 200 : 404), true);
  await assert.rejects(add("a", { timeoutMs: 200 }), { code: "outcome_unknown" });
  network.nowMs += 61_000;
  assert.equal(await add("b"), 4);
});

test("only the result of the command ends an unknown outcome", async (t) => {
  const { node, add } = await started(t);
  for (const code of ["refused", "invalid_argument", "too_large"]) {
    for (const cursor of [undefined, "c"]) {
      const call = add("a");
      (await node.next()).drop();
      const result = { index: 0, status: 422, body: failure(code), cursor };
      (await node.next()).respond(`${JSON.stringify(result)}\n`);
      await assert.rejects(call, { code: cursor ? code : "outcome_unknown" });
    }
  }
});

test("a lost attempt without a position in its shard does not hide a rejection", async (t) => {
  const { node, add } = await started(t);
  const fresh = clientOf(t, { endpoints: node.endpoint }).ref(Counter, "a");
  for (const isFresh of [true, false]) {
    const call = isFresh ? fresh.call("add") : add("a");
    (await node.next()).drop();
    if (!isFresh) (await node.next()).respond(line(0, 428, failure("stale_position"), [1, 2, 9]));
    (await node.next()).respond(line(0, 400, failure("invalid_argument")));
    await assert.rejects(call, { code: "invalid_argument" });
  }
});
