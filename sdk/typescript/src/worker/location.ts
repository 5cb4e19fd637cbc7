// Finds the user's line in a stack trace.

import { basename } from "node:path";
import { inspect } from "node:util";

/** As frames spell it, which depends on source maps. Undefined in a bundle without them. */
export const OWN_FOLDER =
  /^ +at (?:.*? \()?(.+)worker[\\/]location\.[jt]s:\d/m.exec(new Error().stack ?? "")?.[1];

/** Such as "shop.ts:12". Without the folder, because callers see it. */
export function locationIn(stack = "", ownFolder = OWN_FOLDER): string | undefined {
  for (const [, file = "", line] of stack.matchAll(/^ +at (?:.*?\(|async )?(.+):(\d+):\d+\)?$/gm)) {
    const isLibrary = /^node:|^<anonymous>$|node_modules/.test(file);
    if (!isLibrary && !(ownFolder && file.startsWith(ownFolder))) {
      return `${basename(file)}:${line}`;
    }
  }
  return undefined;
}

/** The source positions of the innermost `count` calls that have led to `callee`. */
export function callSites(callee: (...args: never[]) => unknown, count: number): number[] {
  // eslint-disable-next-line @typescript-eslint/unbound-method -- it is only restored
  const { prepareStackTrace, stackTraceLimit } = Error;
  const holder: { stack?: { getPosition(): number }[] } = {};
  Error.prepareStackTrace = (_, sites) => sites;
  Error.stackTraceLimit = count;
  Error.captureStackTrace(holder, callee);
  const sites = Array.isArray(holder.stack) ? holder.stack : [];
  Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  // Built-in functions have none.
  return sites.map((site) => site.getPosition()).filter((position) => position > 0);
}

/** One line about an exception. `fallback` is the place to name if the stack has no user code. */
export function describe(error: unknown, fallback?: string): string {
  const text = error instanceof Error ? `${error.name}: ${error.message}` : inspect(error);
  const location = locationIn(error instanceof Error ? error.stack : "") ?? fallback;
  return location ? `${text} (${location})` : text;
}
