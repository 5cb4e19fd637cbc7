// A worker's link to the cluster: registration, the access token, and the choice of a node.

import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import {
  authorityOf, Credentials, endpointsOf, errorOf, type ConnectionOptions,
} from "../connection.js";
import { TroupeError } from "../errors.js";
import { parseJson } from "../values/json.js";
import { Connections } from "./http.js";
import type { Destination } from "./lease-list.js";
import type { ExchangeResponse } from "./protocol.js";

/** A new app responds when all its shards have leaders. */
const REGISTRATION_MS = 15_000;
const RESPONSE_ALLOWANCE_MS = 1000;

/** An error that no retry can fix. */
export class FatalError extends TroupeError {}

export class Link {
  readonly #worker = `${hostname().slice(0, 64)}.${process.pid}.${randomBytes(6).toString("hex")}`;
  readonly #nodes: Connections[];
  readonly #credentials: Credentials;
  readonly #path: string;
  readonly #schema: string;
  #registration = "";
  #head = "";
  #registering: Promise<void> | undefined;
  /** Where the next request goes. */
  node: Connections;

  constructor(app: string, schema: string, options: ConnectionOptions) {
    this.#nodes = endpointsOf(options).map((url) => new Connections(url, authorityOf(options)));
    this.#credentials = new Credentials(options);
    this.#path = `/workers/v1/${encodeURIComponent(app)}`;
    this.#schema = schema;
    this.node = this.#nodes[0] as Connections;
  }

  get nodeCount(): number {
    return this.#nodes.length;
  }

  get destination(): Destination {
    return {
      endpoint: this.node.endpoint,
      authority: this.node.authority,
      path: `${this.#path}/turns`,
      token: this.#credentials.token ?? "",
      worker: this.#worker,
      registration: this.#registration,
    };
  }

  /** Moves on to the next node, unless an earlier failure has done so. */
  leave(failed: Connections): void {
    if (failed !== this.node) return;
    this.node = this.#nodes[(this.#nodes.indexOf(failed) + 1) % this.#nodes.length] ?? failed;
  }

  register(node: Connections): Promise<void> {
    // Without the previous registration, a repeat would undo a removal of the app.
    const previous = this.#registration && `"previous":${JSON.stringify(this.#registration)},`;
    return (this.#registering ??= this
      .#send(node, "PUT", this.#path, `{${previous}${this.#schema.slice(1)}`, REGISTRATION_MS)
      .then((json) => {
        const { registration } = json as { registration: string };
        this.#registration = registration;
        this.#head = JSON.stringify({ worker: this.#worker, registration }).slice(0, -1);
      })
      .finally(() => (this.#registering = undefined)));
  }

  /** `members` is the JSON text of the request's further members, each after a comma. */
  async exchange(node: Connections, members: string, waitMs: number): Promise<ExchangeResponse> {
    const timeoutMs = waitMs + RESPONSE_ALLOWANCE_MS + Math.floor(members.length / 1000);
    const send = (): Promise<unknown> =>
      this.#send(node, "POST", `${this.#path}/turns`, `${this.#head}${members}}`, timeoutMs);
    try {
      return (await send()) as ExchangeResponse;
    } catch (error) {
      if (!(error instanceof TroupeError && error.code === "not_registered")) throw error;
    }
    await this.register(node);
    return (await send()) as ExchangeResponse;
  }

  close(): void {
    for (const node of this.#nodes) node.close();
  }

  async #send(
    node: Connections, method: string, path: string, text: string, timeoutMs: number,
  ): Promise<unknown> {
    for (let mayRenew = true; ; mayRenew = false) {
      const token = this.#credentials.token ?? (await this.#signIn(node));
      const { status, body } = await node.send(method, path, token, text, timeoutMs);
      if (status === 200) return parseJson(body);
      const error = errorOf(status, body, token);
      if (error.code === "forbidden" && mayRenew && this.#credentials.discard(token)) continue;
      const isTemporary = status >= 500 || [408, 421, 429].includes(status) ||
        error.code === "not_registered";
      throw isTemporary ? error : new FatalError(error.code, error.message);
    }
  }

  async #signIn(node: Connections): Promise<string> {
    try {
      return await this.#credentials.obtain(node.endpoint);
    } catch (error) {
      const isRejected = error instanceof TroupeError && error.code === "forbidden";
      throw isRejected ? new FatalError(error.code, error.message) : error;
    }
  }
}
