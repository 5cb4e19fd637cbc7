import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";
import { actor, App, Client } from "troupe";
import { NodeChoice } from "#lib/node-choice.js";
import { FakeNode, REGISTERED } from "./fake-node.js";
import { recorder } from "./turns.js";

const Job = actor("Job", { api: { run: {} } });
const LIMIT = { timeout: 60_000 };

/**
 * Two followers and the leader. `used` are those that got work. With `held`, the first request
 * waits, and the list gets the function that fails it.
 */
async function threeNodes(
  t: TestContext, held?: (() => void)[],
): Promise<{ endpoints: string[]; used: Set<number> }> {
  const used = new Set<number>();
  const probed = [{ leads: false }, { leads: false }, { leads: true }];
  const endpoints = await Promise.all(probed.map(async (reply, index) => {
    const node = await FakeNode.start(t);
    node.takesBatches = true;
    node.intercept = (request) => {
      if (request.url.search === "?leads=a") {
        request.respond(request.headers.authorization === "Bearer t" ? reply : {});
        return true;
      }
      used.add(index);
      if (held?.length === 0) {
        held.push(() => request.respond({ code: "no_leader", message: "", retriable: true }, 503));
      } else if (request.url.pathname === "/actors/v1") {
        request.respond('{"index":0,"status":200,"forwarded":true}\n');
      } else {
        request.respond({ ...REGISTERED, turns: [] }, 200, { "Troupe-Forwarded": "true" });
      }
      return true;
    };
    return node.endpoint;
  }));
  return { endpoints, used };
}

test("a worker moves to the leader, and to no other endpoint", LIMIT, async (t) => {
  const { endpoints, used } = await threeNodes(t);
  const worker = await new App("a").actor(Job, { run() {} })
    .start({ endpoints, token: "t", logger: recorder([]) });
  while (used.size < 2 && !t.signal.aborted) await setImmediate();
  await worker.stop();
  assert.deepEqual([...used], [0, 2]);
});

test("a client moves to the leader, and to no other endpoint", LIMIT, async (t) => {
  const { endpoints, used } = await threeNodes(t);
  const job = new Client("a", { endpoints, token: "t" }).ref(Job, "k");
  while (used.size < 2 && !t.signal.aborted) await job.call("run");
  assert.deepEqual([...used], [0, 2]);
});

test("a client stays at the leader when a call fails at its former node", LIMIT, async (t) => {
  const held: (() => void)[] = [];
  const { endpoints, used } = await threeNodes(t, held);
  const job = new Client("a", { endpoints, token: "t" }).ref(Job, "k");
  const slow = job.call("run");
  while (held.length === 0 && !t.signal.aborted) await setImmediate();
  while (used.size < 2 && !t.signal.aborted) await job.call("run");
  held[0]?.();
  await slow;
  assert.deepEqual([...used], [0, 2]);
});

test("searches for an unreachable leader become rare, and move nothing", async () => {
  let seconds = 0;
  const choice = new NodeChoice(["a", "b"], { now: () => 1000 * seconds });
  const times: number[] = [];
  for (seconds of [...Array(100).keys(), 200, 201]) {
    choice.seekLeader("a", "app", () => (times.push(seconds), Promise.reject(new Error("down"))));
  }
  await setImmediate();
  assert.deepEqual(times, [0, 1, 3, 7, 15, 31, 63, 95, 200, 201]);
  assert.equal(choice.current, "a");
});

test("a search does not undo a failover that has happened since it began", async () => {
  const choice = new NodeChoice(["a", "b", "c"], { now: () => 0 });
  choice.seekLeader("a", "app", (node) => Promise.resolve(`{"leads":${node === "c"}}`));
  choice.leave("a");
  await setImmediate();
  assert.equal(choice.current, "b");
});
