// Bugs of the kinds that users make, each as one replacement in an example's compiled code.

import assert from "node:assert/strict";
import { readFile, rm, writeFile } from "node:fs/promises";
import type { App } from "troupe";
import type { Trial } from "troupe/testing";

export interface Example {
  app: App;
  trial: (t: Trial) => Promise<void>;
}

export const BUGS = {
  "an off-by-one limit": ["shop", "count > c.state.free", "count > c.state.free + 1"],
  "a response after a cancellation is dropped": ["shop", /if \(ok\)\s+c\.send/, "if (0) c.send"],
  "a handler's I/O has no idempotency key": ["shop", "c.idempotencyKey", "String(mails.size)"],
  "a second cancellation releases again":
    ["shop", /!== "new"\)\s+c\.state\.phase/, '=== "placed") c.state.phase'],
  "a timer is not cancelled": ["theatre", 'c.cancelTimer("expiry")', ""],
  "a late release frees another guest's seat": ["theatre", "c.state.guest === guest", "true"],
  "each attempt makes a new key": ["trips", "hold, `${w.key} charge`",
    "(what) => agency.hold(String(agency.seen.size), what), `${w.key} charge`"],
  "undo steps are registered after the wait": ["trips",
    "await Promise.all([flight.undo(release), hotel.undo(release)])",
    "await Promise.all([flight, hotel]); flight.undo(release); hotel.undo(release)"],
  "a charge has no undo step": ["trips", "charge`).undo(release)", "charge`)"],
  "a declined charge counts as paid": ["billing", /throw error;\s+break;/, "throw error;"],
} satisfies Record<string, [string, string | RegExp, string]>;

export async function plant(name: keyof typeof BUGS): Promise<Example> {
  const [example, from, to] = BUGS[name];
  const correct = await readFile(new URL(`${example}.js`, import.meta.url), "utf8");
  const planted = correct.replace(from, () => to);
  assert.notEqual(planted, correct, `${example} has no ${from}`);
  const file = new URL(`${example}-${Object.keys(BUGS).indexOf(name)}.js`, import.meta.url);
  await writeFile(file, planted.replace(/^\/\/# sourceMappingURL.*/m, ""));
  return (import(file.href) as Promise<Example>).finally(() => rm(file));
}
