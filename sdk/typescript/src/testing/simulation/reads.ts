// Notices when an app's code reads a clock or a random number. Handlers and steps get the virtual
// time. A workflow's function must not read either, except for a log line.

import crypto from "node:crypto";
import { readFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { fileURLToPath } from "node:url";
import { locationIn, OWN_FOLDER } from "../../handler/location.js";
import { origin } from "../../handler/origin.js";
import { driver } from "../../workflow/live/driver.js";
import { Execution } from "../../workflow/live/execution.js";
import { type Callable, shared, type Undo, wrap } from "../patches.js";
import { currentActivity } from "./activities.js";

export interface Read {
  /** Such as "Date.now()". */
  what: string;
  location: string | undefined;
  /** Otherwise it may be harmless, as in a logging library, and only a replay can tell. */
  isMistake: boolean;
}

/** The probe of a workflow in a simulation. */
export abstract class Reader {
  /** Returns the time that the function sees. */
  abstract noteRead(execution: Execution, read: Read | undefined): number;
}

const FRAME = /^ +at (?:.*?\(|async )?(.+):(\d+):(\d+)\)?$/m;
const LOGS = /(\b(console|log|logger)\.\w+|(?<!Math\.)\b(log|debug))\s*$/i;
const FRAMES = 50;
const LOG_CHARACTERS_MAX = 1000;

function stackAbove(callee: (...args: never[]) => unknown, frames: number): string {
  const { stackTraceLimit } = Error;
  const holder = { stack: "" };
  Error.stackTraceLimit = frames;
  Error.captureStackTrace(holder, callee);
  Error.stackTraceLimit = stackTraceLimit;
  return holder.stack;
}

/** Whether that place is among the arguments of a call that logs. Undefined without the file. */
function isLogged(file: string, line: number, column: number): boolean | undefined {
  let lines: string[];
  try {
    lines = readFileSync(file.startsWith("file:") ? fileURLToPath(file) : file, "utf8").split("\n");
  } catch {
    return undefined;
  }
  const before = [...lines.slice(0, line - 1), lines[line - 1]?.slice(0, column - 1)].join("\n")
    .slice(-LOG_CHARACTERS_MAX).replace(/"[^"\n]*"|'[^'\n]*'/g, "");
  for (let at = before.length - 1, depth = 0; at >= 0; at--) {
    if (before[at] === ")") depth++;
    else if (before[at] === "(" && depth > 0) depth--;
    else if (before[at] === "(" && LOGS.test(before.slice(0, at))) return true;
  }
  return false;
}

/** Returns the time for the caller of `callee`, or undefined for the real one. */
function noteRead(
  what: string, callee: (...args: never[]) => unknown, isDate: boolean,
): number | undefined {
  const scope = origin.getStore();
  if (!scope) return undefined;
  const { current } = driver;
  const execution = "noteResource" in scope && current instanceof Execution && current;
  const reader = execution && execution.run.code.probe;
  const activity = isDate && currentActivity();
  if (!(reader instanceof Reader) && !activity) return undefined;
  const stack = stackAbove(callee, execution ? FRAMES : 2);
  const [frame, file = "node:", line, column] = FRAME.exec(stack) ?? [];
  // Node.js's own timeouts, such as those of fetch, must not see a jump.
  if (file.startsWith("node:")) return undefined;
  if (!execution || !(reader instanceof Reader)) {
    return activity ? activity.process.world.timeMs : undefined;
  }
  const logs = locationIn(frame) ? isLogged(file, Number(line), Number(column)) : undefined;
  // A schema may have a default that is not constant.
  const isOwn = file.startsWith(`${OWN_FOLDER}`) || stack.includes(`${OWN_FOLDER}values`);
  // In a bundle, the SDK's own reads look like the app's.
  const isMistake = logs === false && OWN_FOLDER !== undefined;
  const read = { what, location: locationIn(stack), isMistake };
  return reader.noteRead(execution, isOwn || logs ? undefined : read);
}

function watch(owner: object, name: string, what = `${name}()`): Undo {
  const isDate = what === "Date.now()";
  function apply(target: Callable, self: unknown, args: unknown[]): unknown {
    const timeMs = noteRead(what, apply, isDate);
    return isDate && timeMs !== undefined ? timeMs : Reflect.apply(target, self, args);
  }
  return wrap(owner, name, { apply });
}

function watchDates(): Undo[] {
  const { prototype } = Date;
  const original = prototype.constructor;
  function construct(target: Callable, args: unknown[], type: Callable): object {
    const timeMs = args.length === 0 ? noteRead("new Date()", construct, true) : undefined;
    return Reflect.construct(target, timeMs === undefined ? args : [timeMs], type) as object;
  }
  function apply(target: Callable): unknown {
    const timeMs = noteRead("Date()", apply, true);
    return timeMs === undefined ? target() : String(new Date(timeMs));
  }
  const undos = [watch(Date, "now", "Date.now()"),
    wrap(globalThis, "Date", { construct, apply })];
  // So that `date.constructor === Date` stays true.
  prototype.constructor = Date;
  return [...undos, () => void (prototype.constructor = original)];
}

/** `Temporal.Now` reads the system's clock without `Date`. */
function watchTemporal(): Undo[] {
  if (typeof Temporal === "undefined") return []; // It is optional in a build of Node.js.
  const { Now, Instant } = Temporal;
  const zoned = (timeMs: number, zone = Now.timeZoneId()): Temporal.ZonedDateTime =>
    Instant.fromEpochMilliseconds(timeMs).toZonedDateTimeISO(zone);
  const forms: Record<string, (timeMs: number, zone?: string) => unknown> = {
    instant: (timeMs) => Instant.fromEpochMilliseconds(timeMs),
    zonedDateTimeISO: zoned,
    plainDateTimeISO: (timeMs, zone) => zoned(timeMs, zone).toPlainDateTime(),
    plainDateISO: (timeMs, zone) => zoned(timeMs, zone).toPlainDate(),
    plainTimeISO: (timeMs, zone) => zoned(timeMs, zone).toPlainTime(),
  };
  return Object.entries(forms).map(([name, form]) => {
    function apply(target: Callable, self: unknown, args: unknown[]): unknown {
      const timeMs = noteRead(`Temporal.Now.${name}()`, apply, true);
      return timeMs === undefined
        ? Reflect.apply(target, self, args) : form(Math.floor(timeMs), args[0] as string);
    }
    return wrap(Now, name, { apply });
  });
}

export const watchReads = shared(() => {
  const undos = [
    ...watchDates(),
    ...watchTemporal(),
    watch(Math, "random", "Math.random()"),
    watch(performance, "now", "performance.now()"),
    watch(process.hrtime, "bigint", "process.hrtime.bigint()"),
    watch(process, "hrtime", "process.hrtime()"),
    ...["randomUUID", "randomUUIDv7", "randomBytes", "randomInt", "randomFillSync"]
      .map((one) => watch(crypto, one)),
    ...["randomUUID", "getRandomValues"].map((one) => watch(crypto.webcrypto, one)),
  ];
  // For `import { randomUUID } from "node:crypto"`.
  syncBuiltinESMExports();
  return [...undos, syncBuiltinESMExports];
});
