// A server behind a script without `exec`, which is how pnpm installs one.

import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { TestCluster } from "troupe/testing";

test("a node behind a script can be paused, killed and stopped", async (t) => {
  const folder = await mkdtemp(join(tmpdir(), "troupe-"));
  t.after(() => rm(folder, { recursive: true }));
  const trouped = join(folder, "wrapper");
  await writeFile(trouped, '#!/bin/sh\n"${TROUPED:-trouped}" "$@"\nexit\n', { mode: 0o755 });
  const cluster = await TestCluster.start({ nodes: 1, trouped });
  t.after(() => cluster.stop());
  const node = cluster.nodes[0]!;
  const ask = (ms: number): Promise<Response> =>
    fetch(`${cluster.endpoints[0]}/health/live`, { signal: AbortSignal.timeout(ms) });
  node.pause();
  // The threads of a process stop one after the other, so a request may still get through.
  await assert.rejects(async () => {
    for (let sent = 0; sent < 100; sent++) await ask(500);
  }, { name: "TimeoutError" });
  node.resume();
  assert.ok((await ask(30_000)).ok);
  await node.kill();
  await assert.rejects(ask(30_000), TypeError);
  await node.restart();
  assert.equal(await node.stop(), 0);
});
