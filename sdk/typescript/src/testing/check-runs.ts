// Replays exported runs against an app's code. It runs no step, and needs no cluster.

import { open } from "node:fs/promises";
import { setImmediate as immediate } from "node:timers/promises";
import { messageOf } from "../errors.js";
import { isPlainObject, parseJson } from "../values/json.js";
import type { App } from "../worker/app.js";
import type { RunRecord } from "../worker/protocol.js";
import { origin } from "../worker/rejections.js";
import type { WorkflowCode } from "../workflow/code.js";
import { loadInspector } from "../workflow/live/closures.js";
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
  unreadable?: string;
  seed?: string;
  earlier_version?: number;
  records?: RunRecord[];
  state?: { journal?: string };
}

const nothing = (): void => undefined;
const silent = { info: nothing, warn: nothing, error: nothing };

/** Also delivers the arrivals that the run has not seen yet. */
async function replayLive(code: WorkflowCode, run: ExportedRun): Promise<string | undefined> {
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
  if (hasDiverged && run.earlier_version !== undefined) {
    return replayLive(code, { ...run, version: run.earlier_version, earlier_version: undefined });
  }
  return ending?.kind === "stuck" ? ending.text : undefined;
}

async function replayReleased(
  code: WorkflowCode, { key, version }: ExportedRun, journal: string,
): Promise<string | undefined> {
  const { Replay } = await import("../workflow/released/replay.js");
  const replay = new Replay(code, JSON.parse(journal) as History, { key, version, nowMs: 0 });
  // That engine only logs a rejection that nothing awaits.
  const { kind, text } = await origin.run({ rejected: nothing }, () => replay.play());
  await immediate();
  return kind === "stuck" ? text : undefined;
}

function reasonFor(
  app: string, code: WorkflowCode | undefined, run: ExportedRun,
): Promise<string | undefined> | string {
  if (run.app !== app) return `it belongs to the app ${run.app}, not to ${app}`;
  if (!code) return `the app has no workflow ${run.type}`;
  if (run.unreadable) return `it cannot be checked: ${run.unreadable}`;
  if (run.seed && run.records?.[0]?.kind === "start") return replayLive(code, run);
  if (run.state?.journal) return replayReleased(code, run, run.state.journal);
  return "it cannot be checked: the export has no journal that this SDK can read";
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
  const { types } = app.program();
  const stuck: StuckRun[] = [];
  await loadInspector();
  const file = await open(path);
  const release = claimRejections();
  try {
    let number = 0;
    for await (const given of file.readLines()) {
      // The export is ASCII, which a shell may have saved with a byte order mark or as UTF-16.
      const line = given.replaceAll("\0", "").replace(/^[\ufeff\ufffd]+/, "");
      number++;
      if (line.trim() === "") continue;
      const run = parseRun(line, `${String(path)}:${number}`);
      const { type, key, version } = run;
      try {
        const reason = await reasonFor(app.name, types.get(type)?.workflow, run);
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
