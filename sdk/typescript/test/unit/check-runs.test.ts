import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { App, workflow } from "troupe";
import { checkRuns } from "troupe/testing";
import * as z from "zod";
import { item, Turns } from "./turns.js";

const Flow = workflow("Flow", { signals: { go: z.object({}) } });
const head = { app: "a", type: "Flow", phase: "running", version: 1, error: "" };

function appOf(name: string, result: z.ZodType = z.object({ cents: z.int() })): App {
  return new App("a").workflow(Flow, async (w) => {
    await w.options({ result }).step(w.version < 2 ? name : "later", () => assert.fail());
    await w.signal("go");
    await w.step("last", () => assert.fail());
  });
}

async function fileOf(
  t: TestContext, runs: unknown[], mark = "", encoding: BufferEncoding = "utf8",
): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "troupe-"));
  t.after(() => rm(folder, { recursive: true }));
  const text = runs.map((run) => `${JSON.stringify(run)}\r\n`).join("");
  await writeFile(join(folder, "runs"), mark + text, encoding);
  return join(folder, "runs");
}

test("live and released runs that the code no longer fits are listed", async (t) => {
  const records = [
    { kind: "start", input: {} },
    { kind: "step", step: 1, do: "effect", name: "pay" },
    { kind: "result", step: 1, state: "completed", text: '{"cents":5}' },
    { kind: "signal", name: "go", value: {} },
  ].map((record, index) => ({ ...record, number: index + 1, time_ms: 1 }));
  const turns = new Turns(appOf("pay"));
  const [started] = await turns.run("Flow", "old", [item("call", "start")]);
  const path = await fileOf(t, [
    { ...head, key: "live", seed: "s", records },
    { ...head, key: "resumed", seed: "s", records, version: 2, earlier_version: 1 },
    { ...head, key: "old", state: started?.state, state_version: 1 },
  ]);
  assert.deepEqual(await checkRuns(appOf("pay"), path), []);
  const renamed = await checkRuns(appOf("charge"), path);
  assert.deepEqual(renamed.map(({ key }) => key), ["live", "resumed", "old"]);
  for (const { reason } of renamed) assert.match(reason, /\(effect pay\) is now effect charge/);
  const [unreadable] = await checkRuns(appOf("pay", z.object({ amount: z.int() })), path);
  assert.match(unreadable!.reason, /the result of step 1 .* cannot be read/);
});

test("a stuck run is checked with the version that it takes when it is resumed", async (t) => {
  const app = new App("a", { version: 2 }).workflow(Flow, async (w) => {
    await w.step(w.key === "older" && w.version > 1 ? "later" : "pay", () => assert.fail());
    if (w.key !== "older" && w.version < 2) throw new Error("boom");
  });
  const records = [
    { kind: "start", input: {} },
    { kind: "step", step: 1, do: "effect", name: "pay" },
    { kind: "result", step: 1, state: "completed", text: "1" },
  ].map((record, index) => ({ ...record, number: index + 1, time_ms: 1 }));
  const runs = [["fixed", "stuck"], ["older", "stuck"], ["unfixed", "running"]]
    .map(([key, phase]) => ({ ...head, key, phase, seed: "s", records }));
  const listed = await checkRuns(app, await fileOf(t, runs));
  assert.deepEqual(listed.map(({ key }) => key), ["unfixed"]);
});

test("a completed child that its parent may still undo is checked", async (t) => {
  const records = [
    { kind: "start", input: {}, rules: 8, has_ended: true },
    { kind: "step", step: 1, do: "effect", name: "pay" },
  ].map((record, index) => ({ ...record, number: index + 1, time_ms: 1 }));
  const run = { ...head, key: "held", phase: "completed", held: true, seed: "s", records };
  const path = await fileOf(t, [run]);
  assert.deepEqual(await checkRuns(appOf("pay"), path), []);
  assert.match((await checkRuns(appOf("charge"), path))[0]!.reason, /is now effect charge/);
});

test("a run that cannot be checked is listed, and another file is an error", async (t) => {
  const runs = [{ app: "b" }, { type: "Gone" }, {}, { state: { journal: "{" } }];
  const path = await fileOf(t, runs.map((run) => ({ ...head, key: "r", ...run })));
  const listed = await checkRuns(appOf("pay"), path);
  assert.deepEqual(listed.map(({ reason }) => /app b|no workflow|cannot be/.exec(reason)?.[0]),
    ["app b", "no workflow", "cannot be", "cannot be"]);
  await assert.rejects(checkRuns(appOf("pay"), await fileOf(t, [1])), /runs:1 is not a line/);
});

test("an export is UTF-8 with or without a byte order mark, and nothing else", async (t) => {
  const check = async (key: string, mark: string, encoding?: BufferEncoding) =>
    checkRuns(appOf("pay"), await fileOf(t, [{ ...head, key }], mark, encoding));
  for (const mark of ["", "\ufeff"]) {
    assert.equal((await check("é\u2028…", mark))[0]?.key, "é\u2028…");
    await assert.rejects(check("r", mark, "utf16le"), /runs:1 is not UTF-8 text; save it as/);
  }
  await assert.rejects(check("é", "", "latin1"), /runs:1 is not UTF-8 text; save it as/);
});
