// Finds the server program when neither an option nor TROUPED names it.

import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { delimiter, join } from "node:path";

/** @internal */
export function findServer(): string {
  const path = process.env.PATH?.split(delimiter) ?? [];
  if (path.some((folder) => existsSync(join(folder, "trouped")))) return "trouped";
  // An SDK that is linked from a checkout cannot resolve the project's packages.
  for (const importer of [import.meta.url, join(process.cwd(), "package.json")]) {
    try {
      return createRequire(importer).resolve("troupe-server/bin/trouped");
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "MODULE_NOT_FOUND") throw error;
    }
  }
  throw new Error("trouped was not found; install the npm package troupe-server-*.tgz, which " +
    "./run package builds, or set TROUPED to the server's path");
}
