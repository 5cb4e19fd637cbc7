// Starts three nodes with authentication, two workers and the backend, for development and tests.

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { TestCluster } from "troupe/testing";
import { backend } from "./backend.js";

export const TIMEOUT_MS = 120_000;

/** Port 0 is any free port. */
export async function launch(port: number) {
  const server = createServer().listen(port, "127.0.0.1").unref();
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const flags = ["--http-origins", url];
  const cluster = await TestCluster.start({ auth: true, flags, timeoutMs: TIMEOUT_MS });
  async function stop(): Promise<void> {
    server.close();
    server.closeAllConnections();
    await cluster.stop();
  }
  try {
    const token = await cluster.serviceToken("backend", { "@actor:board:*": ["rw", "issue"] });
    const env = { TROUPE_TOKEN: await cluster.serviceToken("worker", { "@worker:board": ["w"] }) };
    const client = cluster.client("board", { token, timeoutMs: TIMEOUT_MS });
    server.on("request", backend(client, cluster.endpoints));
    const startWorker = () => cluster.startWorker(new URL("worker.js", import.meta.url), { env });
    return { url, cluster, workers: await Promise.all([startWorker(), startWorker()]), stop };
  } catch (error) {
    await stop();
    throw error;
  }
}
