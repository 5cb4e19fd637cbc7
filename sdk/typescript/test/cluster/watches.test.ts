// The stream that carries a client's watches, in the simulation.

import assert from "node:assert/strict";
import { test } from "node:test";
import { actor, App } from "troupe";
import { Simulation } from "troupe/testing";
import * as z from "zod";

const Feed = actor("Feed", {
  event: z.string(),
  api: { post: { params: z.object({ text: z.string() }) } },
});

test("watches share one request while they change, lag and lose their node", async (t) => {
  const sim = await Simulation.start(new App("feeds", { shards: 4 })
    .actor(Feed, { post: (c, { text }) => c.publish(text) }));
  t.after(() => sim.close());
  /** The bodies of the open streams. */
  const streams = new Set<{ body: string }>();
  const { world } = sim as unknown as
    { world: { request(from: unknown, request: { body: string }, done: unknown): () => void } };
  const send = world.request.bind(world);
  world.request = (from, request, done) => {
    const cancel = send(from, request, done);
    if (request.body?.includes('"watch":"stream"')) streams.add(request);
    return () => (streams.delete(request), cancel());
  };
  const watched = () =>
    [...streams].map(({ body }) => body.match(/(?<=Feed\/)./g)?.sort().join(""));

  const watch = (key: string) => sim.client.ref(Feed, key).watch({ cursor: "0-0-0" });
  const post = (key: string, text: string) => sim.client.ref(Feed, key).call("post", { text });
  const watches = new Map<string, ReturnType<typeof watch>>();
  const postToAll = async (text: string, key?: string) => {
    const next = [...watches.values()].map(async (one) => (await one.next()).value?.value);
    if (key) await post(key, "x".repeat(60_000));
    await Promise.all([...watches.keys()].map((one) => post(one, text)));
    assert.deepEqual(await Promise.all(next), next.map(() => text));
  };
  for (const key of ".abcdefg") {
    watches.set(key, watch(key));
    await postToAll(`with ${key}`);
  }
  await postToAll("all");
  assert.deepEqual(watched(), [".abcdefg"]);

  const slow = watches.get("a");
  await watches.get("b")?.return();
  for (const key of "ab") watches.delete(key);
  for (let count = 0; count < 10; count++) await postToAll("beside a slow one", "a");
  assert.deepEqual(watched(), [".cdefg"]);
  for (const node of [1, 2, 3]) {
    await sim.killNode(node);
    await postToAll(`without ${node}`);
    await sim.startNode(node);
  }
  await post("a", "last");
  const sizes = [];
  for (let count = 0; count < 11; count++) sizes.push((await slow?.next())?.value?.value.length);
  assert.deepEqual(sizes, [...Array<number>(10).fill(60_000), 4]);

  // A program that no longer reads its watches can end.
  await sim.advance(5000);
  assert.deepEqual(watched(), []);
});
