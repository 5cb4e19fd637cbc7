// Finds the server's programs when no option names them.

import { existsSync, realpathSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, delimiter, dirname, join } from "node:path";

function onPath(name: string): string | undefined {
  return process.env.PATH?.split(delimiter).map((folder) => join(folder, name)).find(existsSync);
}

/** @internal */
export function findSimulator(): string {
  const name = "troupe-simulator";
  if (process.env.TROUPE_SIMULATOR) return process.env.TROUPE_SIMULATOR;
  const given = process.env.TROUPED || findServer();
  const server = basename(given) === given ? onPath(given) : given;
  const folders = server && existsSync(server) ? [realpathSync(server), server].map(dirname) : [];
  return folders.map((folder) => join(folder, name)).find(existsSync) ?? name;
}

/** @internal */
export function findServer(): string {
  if (onPath("trouped")) return "trouped";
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
