// Runs stage.mjs as one minified bundle with the interpreter, the SDK and Zod.

import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import esbuild from "../../../sdk/typescript/node_modules/esbuild/lib/main.js";

const outfile = join(process.argv[2], "minified.mjs");
await esbuild.build({
  entryPoints: [fileURLToPath(new URL("stage.mjs", import.meta.url))],
  bundle: true, minify: true, platform: "node", format: "esm", outfile,
});
await import(pathToFileURL(outfile));
