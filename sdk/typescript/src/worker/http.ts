// One HTTP request of a worker. It uses node:http, which costs a fraction of the CPU of fetch.

import fs from "node:fs";
import http from "node:http";
import https from "node:https";
import { urlToHttpOptions } from "node:url";
import { type Trust, trusting } from "../authority.js";
import { WatchedFile } from "../saved-text.js";
import { untraced } from "../tracing.js";

export interface HttpResponse {
  status: number;
  body: string;
  /** The node leads none of the app's shards. */
  isForwarded?: boolean;
}

/** Nothing has arrived for too long. */
export class Timeout extends Error {}

export type Connection = Pick<Connections, keyof Connections>;

/** The kept-alive connections to one node. */
export class Connections {
  /** The responses that have begun and not ended. */
  receiving = 0;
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
    this.#agent = new this.#module.Agent({ keepAlive: true });
    ({ hostname: this.#host, port: this.#port } = urlToHttpOptions(url));
    this.#prefix = url.pathname.replace(/\/$/, "");
  }

  /** The timeout starts again whenever something arrives, so a slow transfer is no failure. */
  send(
    method: string, path: string, token: string, body: string, timeoutMs: number,
  ): Promise<HttpResponse> {
    return untraced(() => new Promise((resolve, reject) => {
      const headers: http.OutgoingHttpHeaders =
        { "Content-Type": "application/json", Prefer: "exact-json" };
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
      let events = 0;
      // After a handler has blocked the event loop, the response may be waiting to be read.
      const timer = setTimeout(() => setImmediate((before: number) => {
        if (events === before) request.destroy(new Timeout(`no response within ${timeoutMs} ms`));
      }, events), timeoutMs);
      const fail = (error: Error): void => {
        clearTimeout(timer);
        reject(error);
      };
      request.on("error", fail);
      request.on("response", (response) => {
        const chunks: Buffer[] = [];
        this.receiving++;
        response.on("close", () => this.receiving--);
        response.on("data", (chunk: Buffer) => {
          chunks.push(chunk);
          events++;
          timer.refresh();
        });
        response.on("error", fail);
        response.on("end", () => {
          events++;
          clearTimeout(timer);
          const whole = (chunks.length === 1 && chunks[0]) || Buffer.concat(chunks);
          const isForwarded = "troupe-forwarded" in response.headers;
          resolve({ status: response.statusCode ?? 0, body: whole.toString(), isForwarded });
        });
      });
      request.end(body);
    }));
  }

  /** Also fails the requests that are in flight. */
  close(): void {
    this.#agent.destroy();
  }
}
