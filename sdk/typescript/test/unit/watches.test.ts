// The stream that carries a client's watches, against scripted nodes.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";
import { actor, Client } from "troupe/client";
import * as z from "zod";
import { Batches } from "#lib/client/batches.js";
import { Watcher } from "#lib/client/watch.js";
import { FakeNode, type Received } from "./fake-node.js";
import { VirtualNetwork } from "./virtual-network.js";

const Feed = actor("Feed", { event: z.string() });

const linesOf = ({ body }: Received) => body.trim().split("\n")
  .map((text) => JSON.parse(text) as { watch: string; path: string; cursor: string | null });
const line = (index: number, status: number, body: unknown) =>
  `${JSON.stringify({ index, status, body })}\n`;
const page = (cursor: string, ...values: string[]) =>
  ({ cursor, events: values.map((value) => ({ cursor, value })) });
const UNAVAILABLE = { code: "no_leader", message: "", retriable: true };

/** Its timers fire only while no request is open. */
async function started(t: TestContext) {
  const node = await FakeNode.start(t);
  node.takesBatches = true;
  const client = new Client("a", { endpoints: node.endpoint }, new VirtualNetwork(t));
  return { node, watch: (key: string, cursor?: string) => client.ref(Feed, key).watch({ cursor }) };
}

test("a watch that fails leaves the stream, and the others stay on it", async (t) => {
  const { node, watch } = await started(t);
  const [healthy, denied] = [watch("..").next(), watch("b").next()];
  (await node.next()).respond(line(0, 200, page("a0")) + line(1, 200, page("b0")));
  const stream = await node.next();
  assert.deepEqual(linesOf(stream).map((l) => [l.watch, l.path, l.cursor]), [
    ["stream", "/actors/v1/a/Feed/../events", "a0"], ["stream", "/actors/v1/a/Feed/b/events", "b0"],
  ]);
  stream.write(`{}\n${line(1, 200, page("b1"))}${line(1, 503, UNAVAILABLE)}`);
  const poll = await node.next();
  assert.deepEqual(linesOf(poll).map((l) => [l.watch, l.cursor]), [["poll", "b1"]]);
  poll.respond(line(0, 403, { code: "forbidden", message: "" }));
  await assert.rejects(denied, { code: "forbidden" });
  stream.write(line(0, 200, page("a1", "event")));
  assert.deepEqual((await healthy).value, { value: "event", cursor: "a1" });
});

test("a watch uses its own route where its lines are rejected", async (t) => {
  for (const rejected of ["poll", "stream"]) {
    const { node, watch } = await started(t);
    node.intercept = (request) => {
      if (!request.body) request.respond(page("c2", request.url.searchParams.get("cursor") ?? ""));
      else if (linesOf(request)[0]?.watch === rejected) request.respond(line(0, 400, null));
      else request.respond(line(0, 200, page("c1")));
      return true;
    };
    assert.equal((await watch("a", "c1").next()).value?.value, "c1");
  }
});

test("repeated polls wait for the round in progress, and then go together", async (t) => {
  const network = new VirtualNetwork(t);
  const watcher = new Watcher(network, new Batches(network));
  const ends: (() => void)[] = [];
  const poll = () => watcher.inRound(() => new Promise<void>((resolve) => ends.push(resolve)));
  void poll();
  await setImmediate();
  const later = [poll(), poll(), poll()];
  await setImmediate();
  assert.equal(ends.length, 1);
  ends[0]?.();
  await setImmediate();
  assert.equal(ends.length, 4);
  for (const end of ends) end();
  await Promise.all(later);
});
