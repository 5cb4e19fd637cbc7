// Replays exported runs against an app's code. It runs no step, and needs no cluster.

import { open } from "node:fs/promises";
import { setImmediate as immediate } from "node:timers/promises";
import { messageOf } from "../errors.js";
import { origin } from "../handler/origin.js";
import type { RunRecord } from "../handler/protocol.js";
import { decode } from "../saved-text.js";
import { isPlainObject, parseJson } from "../values/json.js";
import type { App } from "../worker/app.js";
import type { Program } from "../worker/worker.js";
import type { WorkflowCode } from "../workflow/code.js";
import { driver } from "../workflow/live/driver.js";
import { Execution } from "../workflow/live/execution.js";
import { Journal } from "../workflow/live/journal.js";
import type { History } from "../workflow/released/journal.js";
import { claimRejections } from "./patches.js";

export interface StuckRun {
  type: string;
  key: string;
  /** The app's version that the run has. */
  version: number;
  reason: string;
}

interface ExportedRun extends Omit<StuckRun, "reason"> {
  app: string;
  phase: string;
  unreadable?: string;
  seed?: string;
  earlier_version?: number;
  records?: RunRecord[];
  state?: { journal?: string };
}

interface Outcome {
  /** Set if the run gets stuck. */
  reason: string | undefined;
  hasDiverged: boolean;
}

const nothing = (): void => undefined;
const silent = { info: nothing, warn: nothing, error: nothing };

/** Also delivers the arrivals that the run has not seen yet. */
async function replayLive(code: WorkflowCode, run: ExportedRun): Promise<Outcome> {
  const { type, key, version, seed = "", records = [] } = run;
  const journal = new Journal();
  for (const record of records) journal.read(record);
  const execution = new Execution({
    code, key, version, seed, journal, label: `${type} ${JSON.stringify(key)}`, log: silent,
    clockMs: () => records.at(-1)?.time_ms ?? 0,
    checkLease: nothing, review: nothing, wake: nothing,
  });
  await new Promise<void>((resolve) => driver.add({
    turnId: "", isSimulated: false, next: () => execution.next() || (resolve(), false),
  }, nothing));
  await immediate();  // Node.js reports a bug in a branch only now.
  const { ending, hasDiverged } = execution;
  execution.drop();
  return { reason: ending?.kind === "stuck" ? ending.text : undefined, hasDiverged };
}

async function replayReleased(
  code: WorkflowCode, { key, version, state }: ExportedRun,
): Promise<Outcome> {
  const { Replay } = await import("../workflow/released/replay.js");
  const history = JSON.parse(state?.journal ?? "") as History;
  const replay = new Replay(code, history, { key, version, nowMs: 0 });
  // That engine only logs a rejection that nothing awaits.
  const { kind, text } = await origin.run({ rejected: nothing }, () => replay.play());
  await immediate();
  return { reason: kind === "stuck" ? text : undefined, hasDiverged: replay.hasDiverged };
}

async function reasonFor(app: Program, run: ExportedRun): Promise<string | undefined> {
  const code = app.types.get(run.type)?.workflow;
  if (run.app !== app.name) return `it belongs to the app ${run.app}, not to ${app.name}`;
  if (!code) return `the app has no workflow ${run.type}`;
  if (run.unreadable) return `it cannot be checked: ${run.unreadable}`;
  const isLive = run.seed && run.records?.[0]?.kind === "start";
  if (!isLive && !run.state?.journal) {
    return "it cannot be checked: the export has no journal that this SDK can read";
  }
  const replay = isLive ? replayLive : replayReleased;
  // After `resume`, a run takes the current version if that fits its journal.
  const version = run.phase === "stuck" ? app.version : run.version;
  const earlier = run.earlier_version ?? run.version;
  const { reason, hasDiverged } = await replay(code, { ...run, version });
  if (!hasDiverged || version === earlier) return reason;
  return (await replay(code, { ...run, version: earlier })).reason;
}

function decodeLine(bytes: Uint8Array, place: string): string {
  try {
    return decode(bytes);
  } catch (error) {
    throw new TypeError(`${place} ${messageOf(error)}`);
  }
}

function parseRun(line: string, place: string): ExportedRun {
  try {
    const run = parseJson(line);
    if (isPlainObject(run) && typeof run.type === "string" && typeof run.key === "string") {
      return run as unknown as ExportedRun;
    }
  } catch {
    // Reported below.
  }
  throw new TypeError(`${place} is not a line of troupectl workflow export`);
}

/**
 * Returns the runs in a file of `troupectl workflow export` that would get stuck with this app's
 * code, or cannot be checked.
 */
export async function checkRuns(app: App, path: string | URL): Promise<StuckRun[]> {
  const program = app.program();
  const stuck: StuckRun[] = [];
  const file = await open(path);
  const release = claimRejections();
  try {
    let number = 0;
    // Latin-1 keeps the bytes, which Node.js would otherwise decode without checking them.
    for await (const bytes of file.readLines({ encoding: "latin1" })) {
      const place = `${String(path)}:${++number}`;
      const line = decodeLine(Buffer.from(bytes, "latin1"), place);
      if (line.trim() === "") continue;
      const run = parseRun(line, place);
      const { type, key, version } = run;
      try {
        const reason = await reasonFor(program, run);
        if (reason !== undefined) stuck.push({ type, key, version, reason });
      } catch (error) {
        stuck.push({ type, key, version, reason: `it cannot be checked: ${messageOf(error)}` });
      }
    }
  } finally {
    release();
    await file.close();
  }
  return stuck;
}
