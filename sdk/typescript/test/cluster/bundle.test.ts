// A worker as one minified file, far from its packages.

import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { TestCluster } from "troupe/testing";
import { Account } from "./bank.js";

test("a bundled worker", async (t) => {
  const cluster = await TestCluster.start({ nodes: 1 });
  const folder = await mkdtemp(join(tmpdir(), "troupe-bundle-"));
  t.after(() => Promise.all([cluster.stop(), rm(folder, { recursive: true })]));
  const client = cluster.client("bank", { timeoutMs: 30_000 });

  for (const [format, file] of [["esm", "app.mjs"], ["cjs", "app.cjs"]] as const) {
    await t.test(`as ${format} has its lease thread, and logs lost rejections`, async () => {
      const { warnings } = await build({
        entryPoints: [fileURLToPath(new URL("app.js", import.meta.url))],
        bundle: true, minify: true, keepNames: true, platform: "node", format,
        outfile: join(folder, file),
      });
      assert.deepEqual(warnings, []);
      const worker = await cluster.startWorker(join(folder, file));
      const account = client.ref(Account, format);
      await account.call("forget");
      assert.equal(await account.call("block", { ms: 2500 }), 1);
      assert.match(worker.output, /event loop has been blocked/);
      for (const reason of ["Reject: lost", "Error: lost too", "Error: lost in a pool"]) {
        assert.match(worker.output, RegExp(`Account.forget of "${format}" did not .*${reason}`));
      }
      await worker.stop();
    });
  }
});
