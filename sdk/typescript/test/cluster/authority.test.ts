// TROUPECTL names the program that makes the certificates.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { actor, Client } from "troupe/client";
import { Connections } from "#lib/worker/http.js";

const Counter = actor("Counter", { api: { add: {} } });
const troupectl = process.env.TROUPECTL ?? "troupectl";

test("a client and a worker read a replaced CA file again", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "troupe-"));
  t.after(() => rmSync(folder, { recursive: true }));
  for (const name of ["old", "new"]) {
    execFileSync(troupectl, ["certificates", join(folder, name), "1=127.0.0.1:1"]);
  }
  const read = (name: string) => readFileSync(join(folder, "new", name), "utf8");
  const signedIn = '{"accessToken":"t1"}';
  const server = createServer({ cert: read("node-1.pem"), key: read("node-1.key") },
    (request, response) => response.end(request.url?.endsWith("login") ? signedIn : "null"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    server.close();
    server.closeAllConnections();
  });
  const now = performance.now.bind(performance);
  let skippedMs = 0;
  t.mock.method(performance, "now", () => now() + skippedMs);
  const endpoints = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const tlsAuthority = join(folder, "old", "authority.pem");
  const account = { username: "ann", password: "p1" };
  const client = new Client("a", { endpoints, tlsAuthority, account });
  const worker = new Connections(`https://${endpoints}`, tlsAuthority);
  await assert.rejects(client.ref(Counter, "a").call("add", {}, { timeoutMs: 200 }),
    { code: "unreachable" });
  await assert.rejects(worker.send("POST", "/", "", "", 30_000), /certificate/);
  writeFileSync(tlsAuthority, `\uFEFF# für alle\r\n${read("authority.pem")}`);
  skippedMs += 1000;
  await client.ref(Counter, "a").call("add");
  assert.equal((await worker.send("POST", "/", "", "", 30_000)).status, 200);
});
