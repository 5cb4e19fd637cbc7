// Calls the actors and workflows of one app, whichever language implements them.

import { CONNECTION_OPTIONS, type ConnectionOptions } from "../connection.js";
import {
  checkOptions, type Actor, type ActorDeclaration, type Names, type State,
} from "../declarations/actor.js";
import type { Workflow, WorkflowDeclaration } from "../declarations/workflow.js";
import { TroupeError } from "../errors.js";
import type { Network } from "./network.js";
import { ActorRef, WorkflowRef } from "./ref.js";
import { Transport, type RequestOptions } from "./transport.js";

export interface ClientOptions extends ConnectionOptions {
  /** How long a request is retried. Default: 10,000. */
  timeoutMs?: number;
}

type Indexed<D> = D extends { indexes: readonly (infer F)[] } ? F & keyof State<D> : never;

export interface ListOptions<D> extends RequestOptions {
  /** Lists only the keys that start with this. */
  prefix?: string;
  /** Lists only the actors whose indexed field has this value. */
  where?: [Indexed<D>] extends [never] ? never : Partial<Pick<State<D>, Indexed<D>>>;
}

export type Action<D> = "watch" | "list" | "states" | "r" | "w" | "rw" |
  `call:${Names<D, "api" | "queries"> | `${string}*${string}`}`;

/** Actions on the actors or runs that have one of these `keys`, or else this `prefix`. */
export interface Permission<D extends ActorDeclaration> {
  type: Actor<D>;
  actions: readonly Action<D>[];
  keys?: readonly string[];
  /** "" covers all keys. */
  prefix?: string;
}

export interface IssueOptions extends RequestOptions {
  /** Default: 15 minutes. */
  lifetimeMs?: number;
}

export interface IssuedToken {
  token: string;
  /** What handlers get as `c.caller`: "user:" and the subject. */
  caller: string;
  expires: Date;
}

export interface SignUpOptions extends RequestOptions {
  /** A repeat with the same key succeeds again. The default is a random one. */
  idempotencyKey?: string;
}

export class Client {
  readonly #options: ClientOptions;
  readonly #transport: Transport;
  readonly #base: string;

  constructor(app: string, options?: ClientOptions);
  /** @internal */
  constructor(app: string, options: ClientOptions, network: Network);
  constructor(readonly app: string, options: ClientOptions = {}, network?: Network) {
    checkOptions(options, [...CONNECTION_OPTIONS, "timeoutMs"], `the client of ${app}`);
    this.#options = options;
    this.#transport = new Transport(options, options.timeoutMs ?? 10_000, network);
    this.#base = `/actors/v1/${encodeURIComponent(app)}`;
  }

  /** Every key exists, so this sends no request. */
  ref<D extends ActorDeclaration>(type: Actor<D>, key: string): ActorRef<D> {
    return new ActorRef(this.#transport, this.#base, type, key);
  }

  workflow<W extends WorkflowDeclaration>(type: Workflow<W>, key: string): WorkflowRef<W> {
    return new WorkflowRef<W>(this.#transport, this.#base, type, key);
  }

  /** For an end user of the app. This client needs these permissions and `issue`. */
  async issueToken<Ds extends readonly ActorDeclaration[] | []>(
    subject: string,
    permissions: { readonly [I in keyof Ds]: Permission<Ds[I]> },
    options?: IssueOptions,
  ): Promise<IssuedToken>;
  async issueToken(
    subject: string, permissions: readonly Permission<ActorDeclaration>[],
    options: IssueOptions = {},
  ): Promise<IssuedToken> {
    checkOptions(options, ["lifetimeMs", "timeoutMs", "signal"], "issueToken");
    const { lifetimeMs, ...rest } = options;
    const body = JSON.stringify({
      subject,
      permissions: permissions.map((one) => ({ ...one, type: one.type.name })),
      lifetime_ms: lifetimeMs,
    });
    const path = `${this.#base}/end-user-tokens`;
    const { json } = await this.#transport.send({ ...rest, path, query: {}, body });
    const { token, caller, expires_ms } = json as IssuedToken & { expires_ms: number };
    return { token, caller, expires: new Date(expires_ms) };
  }

  /**
   * Signs up a tenant of an app with a group for each, and returns its exact name, such as
   * "acme@17". Throws "duplicate_group" if another sign-up has taken the name.
   */
  async createTenant(tenant: string, options: SignUpOptions = {}): Promise<string> {
    checkOptions(options, ["idempotencyKey", "timeoutMs", "signal"], "createTenant");
    const { idempotencyKey = this.#transport.network.newKey(), ...rest } = options;
    const { json } = await this.#transport.send({
      ...rest, method: "PUT", path: this.#pathOf(tenant), query: {}, isCommand: true,
      headers: { "Idempotency-Key": idempotencyKey },
    });
    return `${tenant}@${(json as { id: string }).id}`;
  }

  /** Yields the names of the app's tenants, in order. */
  async *tenants({ timeoutMs, signal }: RequestOptions = {}): AsyncGenerator<string, void> {
    const path = `/admin/v1/kinds/${encodeURIComponent(this.app)}/groups`;
    for (const query: Record<string, string> = {}; ;) {
      const { json } = await this.#transport.send({ path, query, timeoutMs, signal });
      const page = json as { groups: string[]; next: string | null };
      yield* page.groups.map((group) => group.slice(this.app.length + 1));
      if (page.next === null) return;
      query.after = page.next;
    }
  }

  /**
   * Deletes a tenant with all its data. Throws "unknown_group" if there is none. With an exact
   * name, it succeeds once that tenant is gone, and never removes a later one.
   */
  async removeTenant(tenant: string, options: RequestOptions = {}): Promise<void> {
    checkOptions(options, ["timeoutMs", "signal"], "removeTenant");
    let exact = tenant;
    if (!tenant.includes("@")) {
      const path = `${this.#pathOf(tenant)}/id`;
      const { json } = await this.#transport.send({ ...options, path, query: {} });
      exact = `${tenant}@${(json as { id: string }).id}`;
    }
    try {
      await this.#transport.send(
        { ...options, method: "DELETE", path: this.#pathOf(exact), query: {}, isCommand: true });
    } catch (cause) {
      if (!(cause instanceof TroupeError)) throw cause;
      if (cause.code === "outcome_unknown") {
        throw new TroupeError(cause.code, `${cause.message}; repeat it for ${exact}`, { cause });
      }
      if (cause.code !== "unknown_group") throw cause;
    }
  }

  #pathOf(tenant: string): string {
    return `/admin/v1/groups/${encodeURIComponent(`${this.app}:${tenant}`)}`;
  }

  /** Another client of the same app, such as an end user's. */
  withToken(token: NonNullable<ConnectionOptions["token"]>): Client {
    if (!token) throw new TypeError("withToken needs a token, or a function that returns one");
    const { endpoints, tlsAuthority, timeoutMs } = this.#options;
    const options = { endpoints, tlsAuthority, timeoutMs, token };
    return new Client(this.app, options, this.#transport.network);
  }

  /** Yields the keys of the stored actors or runs of a type. */
  async *keys<D extends ActorDeclaration>(
    type: Actor<D>,
    { where, prefix, timeoutMs, signal }: ListOptions<D> = {},
  ): AsyncGenerator<string, void> {
    const query: Record<string, string> = prefix ? { prefix } : {};
    for (const [field, value] of Object.entries<unknown>(where ?? {})) {
      if (value === undefined || value === null) throw new TypeError(`where.${field} has no value`);
      query[`where.${field}`] = `${value instanceof Date ? value.getTime() : (value as string)}`;
    }
    const path = `${this.#base}/${type.name}`;
    for (;;) {
      const { json } = await this.#transport.send({ path, query, timeoutMs, signal });
      const page = json as { keys: string[]; next: string | null };
      yield* page.keys;
      if (page.next === null) return;
      query.from = page.next;
    }
  }
}
