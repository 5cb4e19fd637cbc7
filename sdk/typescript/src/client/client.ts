// Calls the actors and workflows of one app, whichever language implements them.

import { checkOptions, type Actor, type ActorDeclaration, type State } from "../actor.js";
import { CONNECTION_OPTIONS, type ConnectionOptions } from "../connection.js";
import type { Workflow, WorkflowDeclaration } from "../workflow.js";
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

export class Client {
  readonly #transport: Transport;
  readonly #base: string;

  constructor(app: string, options?: ClientOptions);
  /** @internal */
  constructor(app: string, options: ClientOptions, network: Network);
  constructor(readonly app: string, options: ClientOptions = {}, network?: Network) {
    checkOptions(options, [...CONNECTION_OPTIONS, "timeoutMs"], `the client of ${app}`);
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
