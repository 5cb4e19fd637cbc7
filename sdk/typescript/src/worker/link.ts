// A worker's link to the cluster: registration, the access token, and the choice of a node.

import {
  authorityOf, Credentials, endpointsOf, isRetriable, responseError, type ConnectionOptions,
} from "../connection.js";
import { TroupeError } from "../errors.js";
import { SDK_LEVEL, type ExchangeResponse, type ReadResult } from "../handler/protocol.js";
import { NodeChoice } from "../node-choice.js";
import { parseJson } from "../values/json.js";
import { type Connection, Timeout } from "./http.js";
import type { Destination } from "./lease-list.js";
import type { Platform } from "./platform.js";
import type { Registration } from "./registration.js";

/** A new app responds when all its shards have leaders. */
const REGISTRATION_MS = 14_000;
/**
 * How long a node may be silent beyond the wait. For slow links, a timeout doubles it for
 * requests of that size, and a response halves it.
 */
const ALLOWANCE_MS = 1000;
const ALLOWANCE_MS_MAX = 16_000;
/** How long a node may look for a replica with the rows. */
const READ_MS = 1000;
/** Each of these gets the allowance once more. */
const LARGE_CHARACTERS = 128 * 1024;
/** Every node would say the same. */
const VERDICTS = ["invalid_argument", "refused", "superseded", "too_large", "unknown_group"];

/** The cluster's final verdict. A proxy's response never is one. */
export class FatalError extends TroupeError {}
/** From one node, such as for wrong credentials. Another may accept the request, or a later one. */
export class Rejection extends TroupeError {}
/** From a node or a proxy. */
export class TooLarge extends TroupeError {}

export function olderCluster(): FatalError {
  return new FatalError("refused", "the cluster is older than 0.6.0, or its upgrade is not " +
    "finished; upgrade every node, then run troupectl finish-upgrade");
}

export class Link {
  readonly #worker: string;
  readonly #choice: NodeChoice<Connection>;
  readonly #credentials: Credentials;
  readonly #path: string;
  readonly #turnsPath: string;
  readonly #app: Registration & { name: string };
  readonly #keepsRuns: boolean;
  readonly #warn: (text: string) => void;
  readonly #allowancesMs = { small: ALLOWANCE_MS, large: ALLOWANCE_MS };
  #registration = "";
  #head = "";
  #registering: Promise<void> | undefined;
  hasLiveRuns = false;

  constructor(
    app: Registration & { name: string },
    options: ConnectionOptions & { maxBytes?: number; keepRuns?: boolean; types?: string },
    platform: Platform,
    warn: (text: string) => void,
  ) {
    const { maxBytes, types } = options;
    this.#worker = platform.newName();
    const nodes = endpointsOf(options).map((url) => platform.connect(url, authorityOf(options)));
    this.#choice = new NodeChoice(nodes, platform.clock);
    this.#credentials = new Credentials(options);
    this.#path = `/workers/v1/${encodeURIComponent(app.name)}`;
    const hints = [
      maxBytes && `bytes_max=${maxBytes}`, app.checked && `check=${app.checked}`,
      types && `types=${types}`, `sdk_level=${SDK_LEVEL}`,
    ].filter(Boolean).join("&");
    this.#turnsPath = `${this.#path}/turns?${hints}`;
    this.#app = app;
    this.#keepsRuns = options.keepRuns ?? false;
    this.#warn = warn;
  }

  /** Where the next request goes. */
  get node(): Connection {
    return this.#choice.current;
  }

  get nodeCount(): number {
    return this.#choice.nodes.length;
  }

  get destination(): Destination {
    return {
      endpoint: this.node.endpoint,
      authority: this.node.authority,
      path: this.#turnsPath,
      token: this.#credentials.token ?? "",
      worker: this.#worker,
      registration: this.#registration,
    };
  }

  leave(failed: Connection): void {
    this.#choice.leave(failed);
  }

  register(node: Connection): Promise<void> {
    // Without the previous registration, a repeat would undo a removal of the app.
    const previous = this.#registration && `"previous":${JSON.stringify(this.#registration)},`;
    const path = `${this.#path}?worker=${encodeURIComponent(this.#worker)}&filters_types=true` +
      (this.#keepsRuns ? "&keep_runs=true" : "");
    const { schema, jsonSchemas, hasWorkflows } = this.#app;
    const live = hasWorkflows ? '"live_runs":true,' : "";
    const put = async (schemas: string): Promise<unknown> => {
      try {
        const body = `{${previous}${schemas}${live}${schema.slice(1)}`;
        return await this.#send(node, "PUT", path, body, previous ? ALLOWANCE_MS : REGISTRATION_MS);
      } catch (error) {
        const { code, message } = error instanceof TroupeError ? error : { code: "", message: "" };
        if (message.includes("troupe_rules_8")) {
          throw new FatalError(code, `${message}; this SDK changes how runs are cancelled and ` +
            "undone; follow the steps in the changelog, and raise the app's version");
        }
        if (code !== "invalid_argument" && code !== "too_large") throw error;
        if (/\b(live_runs|tables)\W+is unknown/.test(message)) throw olderCluster();
        // The schemas may be too large, and only serve OpenAPI.
        if (schemas) return put("");
        throw error;
      }
    };
    return (this.#registering ??= put(jsonSchemas ? `"json_schemas":${jsonSchemas},` : "")
      .then((json) => {
        const { registration, warning, filters_types: filters, live_runs: isLive } = json as {
          registration: string; warning?: string; filters_types?: boolean; live_runs?: boolean;
        };
        // A response names no release. This is the newest member that every app can ask for.
        if (!previous && !filters) throw olderCluster();
        this.hasLiveRuns = isLive ?? false;
        if (warning) this.#warn(warning);
        this.#registration = registration;
        this.#head = JSON.stringify({ worker: this.#worker, registration }).slice(0, -1);
      })
      .finally(() => (this.#registering = undefined)));
  }

  /** `members` is the JSON text of the request's further members, each after a comma. */
  async exchange(node: Connection, members: string, waitMs: number): Promise<ExchangeResponse> {
    const send = (): Promise<unknown> =>
      this.#send(node, "POST", this.#turnsPath, `${this.#head}${members}}`, waitMs);
    try {
      return (await send()) as ExchangeResponse;
    } catch (error) {
      if (!(error instanceof TroupeError && error.code === "not_registered")) throw error;
    }
    await this.register(node);
    return (await send()) as ExchangeResponse;
  }

  /** `reads` are JSON objects. After `failures`, it asks a later node than the current one. */
  async read(failures: number, reads: readonly string[]): Promise<ReadResult[]> {
    const node = this.#choice.after(this.node, failures);
    const body = `${this.#head},"reads":[${reads.join()}]}`;
    const json = await this.#send(node, "POST", `${this.#path}/rows`, body, READ_MS, "results");
    return (json as { results: ReadResult[] }).results;
  }

  close(): void {
    for (const node of this.#choice.nodes) node.close();
  }

  async #send(
    node: Connection, method: "PUT" | "POST", path: string, text: string, waitMs: number,
    member = method === "PUT" ? "registration" : "turns",
  ): Promise<unknown> {
    const size = text.length > LARGE_CHARACTERS ? "large" : "small";
    const allowances = this.#allowancesMs;
    const timeoutMs = Math.ceil(waitMs + allowances[size] * (1 + text.length / LARGE_CHARACTERS));
    const scaleAllowance = (factor: number): void => {
      allowances[size] =
        Math.min(Math.max(ALLOWANCE_MS, factor * allowances[size]), ALLOWANCE_MS_MAX);
    };
    const noteTimeout = (error: unknown): never => {
      if (error instanceof Timeout) scaleAllowance(2);
      throw error;
    };
    for (let mayRenew = true; ; mayRenew = false) {
      const token = this.#credentials.token ?? (await this.#signIn(node));
      const { status, body, isForwarded } =
        await node.send(method, path, token, text, timeoutMs).catch(noteTimeout);
      scaleAllowance(0.5);
      if (status === 200) {
        if (isForwarded) this.#seekLeader(node, token);
        const json = parseJson(body);
        if (Object.hasOwn(json ?? {}, member)) return json;
        throw new Error("the response is not from a node");
      }
      const error = responseError(status, body, token);
      if (error.code === "forbidden" && mayRenew && this.#credentials.discard(token)) continue;
      if (status === 413 && method === "POST") throw new TooLarge(error.code, error.message);
      if (isRetriable(body) !== false || status >= 500 || error.code === "not_registered") {
        throw error;
      }
      const message = error.message.replace("in C++, with TROUPE_RETIRED_FIELDS", "with retired()");
      throw new (VERDICTS.includes(error.code) ? FatalError : Rejection)(error.code, message);
    }
  }

  #seekLeader(follower: Connection, token: string): void {
    this.#choice.seekLeader(follower, encodeURIComponent(this.#app.name),
      async (node, path, timeoutMs) => (await node.send("GET", path, token, "", timeoutMs)).body);
  }

  async #signIn(node: Connection): Promise<string> {
    try {
      return await this.#credentials.obtain(node.endpoint);
    } catch (error) {
      const isRejected = error instanceof TroupeError && error.code === "forbidden";
      throw isRejected ? new Rejection(error.code, error.message) : error;
    }
  }
}
