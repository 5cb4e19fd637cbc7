// Writes the module that src/worker/lease-script.d.ts declares. Runs after the compiler.

import { writeFileSync } from "node:fs";
import { buildSync } from "esbuild";

const { outputFiles: [script] } = buildSync({
  entryPoints: ["build/lib/worker/lease-thread.js"],
  bundle: true,
  platform: "node",
  target: "node26",
  write: false,
});
writeFileSync("build/lib/worker/lease-script.js",
  `export const LEASE_SCRIPT = ${JSON.stringify(script.text)};\n`);
