// Finds the user's line in a stack trace.

import { basename } from "node:path";
import { fileURLToPath } from "node:url";
import { inspect } from "node:util";

const PACKAGE = new URL("../../../", import.meta.url);
// With source maps, frames name the sources.
const OWN_FOLDERS = ["build/lib/", "src/"]
  .map((folder) => new URL(folder, PACKAGE))
  .flatMap((url) => [url.href, fileURLToPath(url)]);

/** Such as "shop.ts:12". Without the folder, because callers see it. */
export function locationIn(stack = ""): string | undefined {
  for (const [, file = "", line] of stack.matchAll(/^ +at (?:.*?\(|async )?(.+):(\d+):\d+\)?$/gm)) {
    const isLibrary = /^node:|^<anonymous>$|node_modules/.test(file);
    if (!isLibrary && !OWN_FOLDERS.some((folder) => file.startsWith(folder))) {
      return `${basename(file)}:${line}`;
    }
  }
  return undefined;
}

/** One line about an exception. `fallback` is the place to name if the stack has no user code. */
export function describe(error: unknown, fallback?: string): string {
  const text = error instanceof Error ? `${error.name}: ${error.message}` : inspect(error);
  const location = locationIn(error instanceof Error ? error.stack : "") ?? fallback;
  return location ? `${text} (${location})` : text;
}
