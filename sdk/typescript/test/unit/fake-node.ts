// An HTTP server on loopback whose requests a test takes and responds to one by one.

import { once } from "node:events";
import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import type { TestContext } from "node:test";

export interface Received {
  method: string;
  url: URL;
  headers: IncomingHttpHeaders;
  body: string;
  respond(body: unknown, status?: number, headers?: Record<string, string>): void;
  /** Sends a part of a response with status 200. */
  write(text: string): void;
  drop(): void;
}

export const REGISTERED = { registration: "r", filters_types: true };

export class FakeNode {
  endpoint = "";
  /** Otherwise it rejects them, as a proxy may. */
  takesBatches = false;
  /** Sees each request first, and returns true if it has responded. */
  intercept: (request: Received) => boolean = () => false;
  readonly #queue: Received[] = [];
  #wake: (() => void) | undefined;

  static async start(t: TestContext): Promise<FakeNode> {
    const node = new FakeNode();
    const server = createServer((request, response) => void text(request).then((body) => {
      const received: Received = {
        method: request.method ?? "",
        url: new URL(request.url ?? "", node.endpoint),
        headers: request.headers,
        body,
        respond(value, status = 200, headers = {}) {
          const all = { ...(status < 300 && { "Troupe-Cursor": "c0" }), ...headers };
          if (!response.headersSent) response.writeHead(status, all);
          response.end(typeof value === "string" ? value : JSON.stringify(value));
        },
        write: (part) => void response.write(part),
        drop: () => void request.socket.destroy(),
      };
      if (!node.takesBatches && received.url.pathname.endsWith("/actors/v1")) {
        return received.respond("Method Not Allowed", 405);
      }
      if (node.intercept(received)) return;
      node.#queue.push(received);
      node.#wake?.();
    }));
    await once(server.listen(0, "127.0.0.1"), "listening");
    node.endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    t.after(() => {
      server.close();
      server.closeAllConnections();
    });
    return node;
  }

  async next(): Promise<Received> {
    while (this.#queue.length === 0) await new Promise<void>((resolve) => (this.#wake = resolve));
    return this.#queue.shift()!;
  }
}
