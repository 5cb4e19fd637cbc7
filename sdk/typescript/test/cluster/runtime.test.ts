// A real worker and client on Node.js, or on the runtime whose command is in WORKER_RUNTIME.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { workflow } from "troupe";
import { TestCluster } from "troupe/testing";
import * as z from "zod";

const runtime = process.env.WORKER_RUNTIME?.split(" ");

/** Also returns the worker's log. */
async function runOnWorker(t: TestContext, name: string): Promise<[unknown, string]> {
  const cluster = await TestCluster.start({ nodes: 1 });
  const [program = process.execPath, ...args] = runtime ?? [];
  const script = fileURLToPath(new URL("runtime-app.js", import.meta.url));
  const env = { ...process.env, TROUPE_ENDPOINTS: cluster.endpoints.join() };
  const worker = spawn(program, [...args, script], { env, timeout: 120_000 });
  let log = "";
  worker.stderr.on("data", (text: Buffer) => {
    process.stderr.write(text);
    log += text.toString();
    if (log.includes("has been blocked")) worker.stdin.end();
  });
  t.after(() => {
    worker.kill(9);
    return cluster.stop();
  });
  const exit = once(worker, "exit");
  await Promise.race([once(worker.stdout, "data"), exit]);
  const run = cluster.client("runtime", { timeoutMs: 60_000 })
    .workflow(workflow(name, { result: z.unknown() }), "r");
  await run.start({});
  const result = await run.result({ timeoutMs: 60_000 });
  worker.kill();
  assert.deepEqual(await exit, [0, null]);
  return [result, log];
}

test("a worker runs steps, and loads no inspector", async (t) => {
  const [result, log] = await runOnWorker(t, "Steps");
  assert.deepEqual(result, ["acme", "caught", "a1", false]);
  // The lease thread has its own modules. With the inspector, it would name the line.
  assert.match(log, /blocked for a second, .*TROUPE_BLOCKING_LINE/);
});

test("a branch that has lost its race leaves signals to later waits", async (t) => {
  assert.deepEqual((await runOnWorker(t, "Races"))[0], [1, 2]);
});

test("a worker survives the cancellation of a w.race that is not yet awaited", async (t) => {
  assert.equal((await runOnWorker(t, "Stopping"))[0], "the run was cancelled");
});

async function outcomesOf(port: number, ...timeoutsMs: number[]): Promise<unknown> {
  const [program = process.execPath, ...args] = runtime ?? [];
  const script = fileURLToPath(new URL("outage-client.js", import.meta.url));
  const env = { ...process.env, TROUPE_ENDPOINTS: `127.0.0.1:${port}` };
  const { stdout } =
    await promisify(execFile)(program, [...args, script, ...timeoutsMs.map(String)], { env });
  return JSON.parse(stdout);
}

test("a refused command is unreachable, unless a node got it before its crash", async (t) => {
  let commands = 0;
  const node = createServer((request, response) => request.resume().on("end", () => {
    if (request.url === "/actors/v1") {
      response.writeHead(405).end("Method Not Allowed");
    } else if (++commands < 3) {
      response.end(String(commands));
    } else {
      node.close();
      node.closeAllConnections();
    }
  }));
  t.after(() => node.close());
  await once(node.listen(0, "127.0.0.1"), "listening");
  const { port } = node.address() as AddressInfo;
  assert.deepEqual(await outcomesOf(port, 30_000, 30_000, 1000, 1000),
    [1, 2, "outcome_unknown", "unreachable"]);
  assert.deepEqual(await outcomesOf(port, 1000), ["unreachable"]);
});
