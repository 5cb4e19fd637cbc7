// One HTTP request of a worker. It uses node:http, which costs a fraction of the CPU of fetch.

import fs from "node:fs";
import http from "node:http";
import https from "node:https";
import { urlToHttpOptions } from "node:url";
import { type Trust, trusting } from "../authority.js";
import { WatchedFile } from "../saved-text.js";

export interface HttpResponse {
  status: number;
  body: string;
}

/** The kept-alive connections to one node. */
export class Connections {
  readonly #module: typeof http | typeof https;
  readonly #agent: http.Agent;
  readonly #host: http.RequestOptions["hostname"];
  readonly #port: http.RequestOptions["port"];
  readonly #prefix: string;
  readonly #authority: WatchedFile<Trust> | undefined;

  /** `authority` is the path of a CA file. */
  constructor(readonly endpoint: string, readonly authority?: string) {
    const url = new URL(endpoint);
    this.#module = url.protocol === "https:" ? https : http;
    if (authority && url.protocol === "https:") {
      this.#authority = new WatchedFile(fs, authority, trusting);
    }
    this.#agent = new this.#module.Agent({ keepAlive: true, noDelay: true });
    ({ hostname: this.#host, port: this.#port } = urlToHttpOptions(url));
    this.#prefix = url.pathname.replace(/\/$/, "");
  }

  send(
    method: string, path: string, token: string, body: string, timeoutMs: number,
  ): Promise<HttpResponse> {
    return new Promise((resolve, reject) => {
      const headers: http.OutgoingHttpHeaders = { "Content-Type": "application/json" };
      if (token) headers.Authorization = `Bearer ${token}`;
      const request = this.#module.request({
        ...this.#authority?.current(),
        agent: this.#agent,
        hostname: this.#host,
        port: this.#port,
        path: this.#prefix + path,
        method,
        headers,
      });
      let isSettled = false;
      const expire = (): void => {
        if (!isSettled) request.destroy(new Error(`no response within ${timeoutMs} ms`));
      };
      // After a handler has blocked the event loop, the response may be waiting to be read.
      const timer = setTimeout(() => setImmediate(expire), timeoutMs);
      const fail = (error: Error): void => {
        clearTimeout(timer);
        reject(error);
      };
      request.on("error", fail);
      request.on("response", (response) => {
        const chunks: Buffer[] = [];
        response.on("data", (chunk: Buffer) => chunks.push(chunk));
        response.on("error", fail);
        response.on("end", () => {
          isSettled = true;
          clearTimeout(timer);
          const whole = (chunks.length === 1 && chunks[0]) || Buffer.concat(chunks);
          resolve({ status: response.statusCode ?? 0, body: whole.toString() });
        });
      });
      request.end(body);
    });
  }

  /** Also fails the requests that are in flight. */
  close(): void {
    this.#agent.destroy();
  }
}
