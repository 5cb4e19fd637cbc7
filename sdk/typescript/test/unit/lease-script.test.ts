// The embedded script of the lease thread.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

test("the lease thread uses no import(), which can crash Node.js 18", () => {
  const script = readFileSync(new URL("../../lib/worker/lease-script.js", import.meta.url), "utf8");
  assert.match(script, /node:inspector/);
  assert.doesNotMatch(script, /\bimport\(/);
});
