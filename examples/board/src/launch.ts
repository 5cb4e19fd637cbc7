// Starts three nodes with authentication, two workers and the backend, for development and tests.

import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { TestCluster } from "troupe/testing";
import { backend } from "./backend.js";

export const TIMEOUT_MS = 120_000;

const secret = () => randomBytes(32).toString("hex");

/** Returns the service tokens of the two accounts. */
function createAccounts(endpoints: string[]) {
  const env: NodeJS.ProcessEnv = { PATH: process.env.PATH, TROUPE_ENDPOINTS: endpoints.join() };
  const troupectl = (command: string, input?: string) => execFileSync(
    process.env.TROUPECTL ?? "troupectl",
    ["--timeout", `${TIMEOUT_MS / 1000}`, ...command.split(" ")],
    { env, input, encoding: "utf8" },
  ).trim();
  const password = secret();
  troupectl("user first-admin", password);
  env.TROUPE_TOKEN = troupectl("login nacos", password);

  function account(name: string, resource: string, actions: string[]): string {
    troupectl(`user add ${name}`, secret());
    troupectl(`role grant ${name} ${name}`);
    for (const action of actions) troupectl(`permission grant ${name} ${resource} ${action}`);
    return troupectl(`token create ${name} local`);
  }
  return {
    worker: account("worker", "@worker:board", ["w"]),
    backend: account("backend", "@actor:board:*", ["rw", "issue"]),
  };
}

/** Port 0 is any free port. */
export async function launch(port: number) {
  const server = createServer().listen(port, "127.0.0.1").unref();
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const cluster = await TestCluster.start({
    timeoutMs: TIMEOUT_MS,
    // Flags appear in the process list. In production, put these secrets into a file.
    flags: ["--http-origins", url, "--auth", "--auth-clients", "--auth-token-key", secret(),
      "--auth-identity-key", "Troupe-Server", "--auth-identity-value", secret()],
  });
  async function stop(): Promise<void> {
    server.close();
    server.closeAllConnections();
    await cluster.stop();
  }
  try {
    const tokens = createAccounts(cluster.endpoints);
    const client = cluster.client("board", { token: tokens.backend, timeoutMs: TIMEOUT_MS });
    server.on("request", backend(client, cluster.endpoints));
    const script = new URL("worker.js", import.meta.url);
    const startWorker = () => cluster.startWorker(script, { env: { TROUPE_TOKEN: tokens.worker } });
    return { url, cluster, workers: await Promise.all([startWorker(), startWorker()]), stop };
  } catch (error) {
    await stop();
    throw error;
  }
}
