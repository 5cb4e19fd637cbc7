import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { actor, type Client, type ClientOptions } from "troupe/client";
import { endpointsOf } from "#lib/connection.js";
import { FakeNode } from "./fake-node.js";
import { clientOf } from "./virtual-network.js";

interface Table {
  endpoints: { given: string; tls?: true; path?: string; nodes: string[] | null;
    in_sdk?: string[] }[];
  credentials: {
    variables: Record<string, string>;
    options?: { token?: string; token_file?: string };
    file?: string;
    hex?: string;
    token?: string;
    passwords?: string[];
  }[];
}

const tableUrl = new URL("../../../../../tests/sdk/access_cases.json", import.meta.url);
const table = JSON.parse(readFileSync(tableUrl, "utf8")) as Table;
const Counter = actor("Counter", { api: { add: {} } });
const call = (client: Client) => client.ref(Counter, "a").call("add");

function setVariables(variables: Record<string, string>): void {
  for (const name of Object.keys(process.env)) {
    if (name.startsWith("TROUPE_")) delete process.env[name];
  }
  Object.assign(process.env, variables);
}

function folderFor(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), "troupe-"));
  setVariables({});
  t.after(() => rmSync(folder, { recursive: true }));
  return folder;
}

/** Returns the tokens and passwords that it receives. */
function rejecting(node: FakeNode, isRejected: (secret: string) => boolean): string[] {
  const seen: string[] = [];
  node.intercept = (request) => {
    const password = new URLSearchParams(request.body).get("password");
    const secret = password ?? request.headers.authorization?.replace("Bearer ", "") ?? "";
    seen.push(secret);
    if (isRejected(secret)) request.respond({ code: "forbidden", message: "" }, 403);
    else request.respond(password ? { accessToken: "session" } : null);
    return true;
  };
  return seen;
}

test("endpoints are read as the table shared with troupectl says", () => {
  for (const { given, tls, path = "", ...row } of table.endpoints) {
    const nodes = row.in_sdk ?? row.nodes;
    setVariables({ TROUPE_ENDPOINTS: given });
    const read = () => endpointsOf(tls ? { tlsAuthority: "ca.pem" } : {});
    if (nodes) assert.deepEqual(read(), nodes.map((one) => new URL(one).origin + path), given);
    else assert.throws(read, TypeError, given);
  }
});

test("credentials are read as the table shared with troupectl says", async (t) => {
  const file = join(folderFor(t), "secret");
  const node = await FakeNode.start(t);
  for (const row of table.credentials) {
    rmSync(file, { force: true });
    const content = row.hex ? Buffer.from(row.hex, "hex") : row.file;
    if (content !== undefined) writeFileSync(file, content);
    const variables = Object.entries(row.variables);
    setVariables(Object.fromEntries(variables.map(([k, v]) => [k, v.replace("FILE", file)])));
    if (variables.some(([name]) => name.includes("PASSWORD"))) process.env.TROUPE_USER = "ann";
    const seen = rejecting(node, () => true);
    const options: ClientOptions = {
      endpoints: node.endpoint,
      token: row.options?.token,
      tokenFile: row.options?.token_file?.replace("FILE", file),
    };
    await assert.rejects(async () => call(clientOf(t, options)));
    const expected = row.token === undefined ? row.passwords ?? [] : [row.token];
    assert.deepEqual(seen, expected, JSON.stringify(row));
  }
});

test("a token file that is not UTF-8 is named, with the remedy", async (t) => {
  const tokenFile = join(folderFor(t), "token");
  const { endpoint: endpoints } = await FakeNode.start(t);
  writeFileSync(tokenFile, "\ufefft1\r\n", "utf16le");
  await assert.rejects(call(clientOf(t, { endpoints, tokenFile })),
    ({ message }: Error) => message.endsWith(`${tokenFile}: is not UTF-8 text; save it as UTF-8`));
});

test("a token file is read again, and its last token outlasts a gap", async (t) => {
  const tokenFile = join(folderFor(t), "token");
  const node = await FakeNode.start(t);
  const now = performance.now.bind(performance);
  let skippedMs = 0;
  t.mock.method(performance, "now", () => now() + skippedMs);
  let revoked = "";
  const seen = rejecting(node, (token) => token === revoked);
  const client = clientOf(t, { endpoints: node.endpoint, tokenFile });
  for (const token of ["t1", "", "t2"]) {
    writeFileSync(tokenFile, token);
    skippedMs += 1000;
    await call(client);
  }
  revoked = "t2";
  writeFileSync(tokenFile, "t3");
  await call(client);
  assert.deepEqual(seen, ["t1", "t1", "t2", "t2", "t3"]);
});

test("with a token and an account in the variables, the token comes first", async (t) => {
  const node = await FakeNode.start(t);
  const seen = rejecting(node, (token) => token === "t1");
  setVariables({ TROUPE_TOKEN: "t1", TROUPE_USER: "ann", TROUPE_PASSWORD: "p1" });
  await call(clientOf(t, { endpoints: node.endpoint }));
  assert.deepEqual(seen, ["t1", "p1", "session"]);
});
