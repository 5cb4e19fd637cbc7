// A server may be started by a script that does not `exec` it, as pnpm's do. A signal to it
// misses the server. A process group would reach it, but Ctrl-C would then leave the nodes running.

import { readdirSync, readFileSync } from "node:fs";

/**
 * The descendants of `pid` that were given a node's arguments. The last one is the server.
 * @internal
 */
export function wrappedServers(pid: number): number[] {
  if (process.platform !== "linux") return [];
  const childOf = new Map<number, number>();
  for (const name of readdirSync("/proc").filter((entry) => /^\d+$/.test(entry))) {
    try {
      if (!readFileSync(`/proc/${name}/cmdline`, "utf8").includes("\0--node-id\0")) continue;
      const parent = /^PPid:\s*(\d+)/m.exec(readFileSync(`/proc/${name}/status`, "utf8"));
      childOf.set(Number(parent?.[1]), Number(name));
    } catch {
      // The process has ended.
    }
  }
  const chain: number[] = [];
  for (let next = childOf.get(pid); next; next = childOf.get(next)) chain.push(next);
  return chain;
}
