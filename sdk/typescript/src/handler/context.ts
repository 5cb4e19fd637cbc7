// What a handler sees of its actor and message, and how it records its actions.

import { setImmediate } from "node:timers";
import { inspect } from "node:util";
import {
  checkOptions, type Actor, type ActorDeclaration, type Args, type EventIn, type Names,
  type ResponseValue, type ResultOut, type State,
} from "../declarations/actor.js";
import type { TroupeError } from "../errors.js";
import { writeString } from "../values/json.js";
import { describe } from "./location.js";
import type { Logger } from "./log.js";
import { origin, type HandlerRun } from "./origin.js";
import { handlerName, type Item, type Turn } from "./protocol.js";
import type { Rows } from "./rows.js";
import { ItemTables, type ReadonlyTables, type Tables } from "./tables.js";

/** When a timer fires. The last two repeat; `cron` has five fields and uses UTC. */
export type Schedule = { afterMs: number } | { at: Date } | { everyMs: number } | { cron: string };

/** The response to `c.request`. */
export type Response<T> =
  | { ok: true; value: T; tag: string }
  | { ok: false; error: TroupeError; tag: string };

export interface QueryContext<D> {
  readonly key: string;
  /**
   * The part of `key` before the type's `shardSeparator`, or all of a key without one. Empty if the
   * type has no separator.
   */
  readonly tenant: string;
  readonly state: Readonly<State<D>>;
  readonly tables: ReadonlyTables<D>;
  /** The calling account, or "". */
  readonly caller: string;
  /** Cluster time when this worker got the message. */
  readonly now: Date;
  /** The app's version. */
  readonly version: number;
  /** The W3C trace context, if the message is traced. */
  readonly traceparent: string | undefined;
  /** Aborted when the result is no longer wanted, such as after the handler timeout. */
  readonly signal: AbortSignal;
}

type Commands<D> = Names<D, "api" | "internal">;
type ResponseHandlers<D, T> = {
  [N in Names<D, "responses">]: [T] extends [ResponseValue<D, N>] ? N : never;
}[Names<D, "responses">];

/**
 * A handler's changes and actions commit together when it returns, or not at all. A worker logs a
 * later action or change of `state`. A simulation fails for those, for a later change through any
 * other reference, and for a Reject that the handler has not awaited.
 */
export interface Context<D> extends QueryContext<D> {
  state: State<D>;
  readonly tables: Tables<D> & ReadonlyTables<D>;
  /**
   * The same for every run of this message. Pass it to external systems. After a restore or rescue,
   * it stays if the commit that created the message has survived.
   */
  readonly idempotencyKey: string;
  /** 1, plus the earlier runs of this message that the current leader knows of. */
  readonly attempt: number;
  /** The actor that sent the message or response. */
  readonly sender: { readonly type: string; readonly key: string } | undefined;

  /**
   * Sends a message to an actor of this app. For a workflow's `start`, `reuseKey` replaces a run
   * that has ended, as for a nightly job.
   */
  send<T extends ActorDeclaration, N extends Commands<T>>(
    type: Actor<T>, key: string, name: N,
    ...args: Args<T, N, [options?: { delayMs?: number; reuseKey?: boolean }]>
  ): void;
  /** Sends a message, whose result or error goes to this actor's handler `respondTo`. */
  request<T extends ActorDeclaration, N extends Commands<T>>(
    type: Actor<T>,
    key: string,
    name: N,
    params: NonNullable<Args<T, N>[0]>,
    options: { respondTo: ResponseHandlers<D, ResultOut<T, N>>; tag?: string; timeoutMs?: number },
  ): void;
  /** Sends a message to this actor later. Replaces its timer of the same name. */
  setTimer<N extends Commands<D>>(
    timer: string, when: Schedule, name: N, ...args: Args<D, N>
  ): void;
  cancelTimer(timer: string): void;
  publish(event: EventIn<D>): void;
  /** Deletes the actor's state, tables and timers, also those that this handler sets. */
  destroy(): void;
}

interface SendOptions {
  delayMs?: number;
  reuseKey?: boolean;
}

export interface TurnScope {
  readonly turn: Turn;
  readonly type: Actor;
  /** Only if the type has tables. */
  readonly rows?: Rows | undefined;
  /** The app's types, by name. */
  readonly types: ReadonlyMap<string, unknown>;
  readonly version: number;
  readonly hasLiveRuns: boolean;
  readonly signal: AbortSignal;
  readonly log: Logger;
}

export function milliseconds(value: number, name: string): number {
  if (typeof value === "number" && value >= 0 && value <= Number.MAX_SAFE_INTEGER) {
    return Math.ceil(value);
  }
  throw new RangeError(`${name} must be a number of milliseconds from 0, not ${value}`);
}

/** Returns its JSON text. */
export function checkKey(key: string, name: string): string {
  if (typeof key === "string" && key !== "" && Buffer.byteLength(key) <= 256) {
    return writeString(key);
  }
  throw new TypeError(`${name} must be a string of 1 to 256 bytes`);
}

/** The cluster checks this too, but cannot name the user's line, and rejects the whole result. */
export function checkReceiver(
  types: TurnScope["types"], type: { name: string }, key: string,
): void {
  if (!types.has(type.name)) throw new TypeError(`the app has no type ${type.name}; add it`);
  checkKey(key, `the key of a ${type.name}`);
}

function scheduleOf(when: Schedule): string {
  if (typeof when === "object" && Object.keys(when).length === 1) {
    if ("afterMs" in when) return `"after_ms":${milliseconds(when.afterMs, "afterMs")}`;
    if ("everyMs" in when) return `"every_ms":${milliseconds(when.everyMs, "everyMs")}`;
    if ("at" in when) return `"at_ms":${milliseconds(when.at.getTime(), "at")}`;
    if ("cron" in when) return `"cron":${writeString(when.cron)}`;
  }
  throw new TypeError("a timer needs exactly one of afterMs, at, everyMs and cron");
}

const WHOLE = { depth: null, maxArrayLength: null, maxStringLength: null };

/** The untyped implementation of Context, for one run of one item. */
export class ItemContext implements HandlerRun {
  /** JSON objects, separated by commas. */
  actions = "";
  isDestroyed = false;
  /** Why actions are not possible at the moment. */
  closed: string | undefined;
  /** Once the handler has used them. */
  usedTables: ItemTables | undefined;
  hasEnded = false;
  /** It was a command, and has succeeded. */
  hasCommitted = false;
  /** The state's JSON at `destroy`, if it was valid. */
  destroyedState: string | undefined;
  /** Set in a simulation. */
  failTest: ((error: Error) => void) | undefined;
  readonly #scope: TurnScope;
  #state: unknown;
  #isComparing = false;
  #hasReported = false;

  constructor(scope: TurnScope, readonly item: Item, state: unknown) {
    this.#scope = scope;
    this.#state = state;
  }

  get state(): unknown {
    if (this.hasCommitted) this.#compareSoon();
    return this.#state;
  }

  set state(value: unknown) {
    if (this.hasCommitted) this.#compareSoon();
    this.#state = value;
  }

  get key(): string { return this.#scope.turn.key; }
  get now(): Date { return new Date(this.#scope.turn.now_ms); }
  get version(): number { return this.#scope.version; }
  get hasLiveRuns(): boolean { return this.#scope.hasLiveRuns; }
  get signal(): AbortSignal { return this.#scope.signal; }
  get log(): Logger { return this.#scope.log; }
  get caller(): string { return this.item.caller ?? ""; }
  get sender(): Item["sender"] { return this.item.sender; }
  get attempt(): number { return this.item.attempt; }
  get idempotencyKey(): string { return this.item.idempotency_key ?? ""; }
  get traceparent(): string | undefined { return this.item.traceparent; }
  get rowActions(): string[] { return this.#scope.rows?.actions ?? []; }

  get tenant(): string {
    const separator = this.#scope.type.declaration.shardSeparator;
    return separator ? this.key.split(separator, 1)[0] ?? "" : "";
  }

  get tables(): object {
    const { type, rows } = this.#scope;
    return rows ? (this.usedTables ??= new ItemTables(type.tables, rows, this)).byName : {};
  }

  send(
    type: Actor, key: string, name: string, params?: unknown, options: SendOptions = {},
  ): void {
    checkOptions(options, ["delayMs", "reuseKey"], "c.send");
    const { delayMs, reuseKey } = options;
    if (reuseKey && name !== "start") {
      throw new TypeError(`reuseKey is only for a workflow's "start", and not for "${name}"`);
    }
    let text = this.#encode(type, key, name, params);
    if (delayMs !== undefined) text += `,"delay_ms":${milliseconds(delayMs, "delayMs")}`;
    this.post("send", type.name, key, reuseKey ? "start-again" : name, text);
  }

  request(
    type: Actor, key: string, name: string, params: unknown,
    options: { respondTo: string; tag?: string; timeoutMs?: number },
  ): void {
    checkOptions(options, ["respondTo", "tag", "timeoutMs"], "c.request");
    const { respondTo, tag = "", timeoutMs } = options;
    if (!this.#scope.type.responses.has(respondTo)) {
      throw new TypeError(`${this.#scope.type.name} has no "${respondTo}" in responses`);
    }
    if (typeof tag !== "string") {
      throw new TypeError(
        `tag must be a string, not ${typeof tag}; convert it, and convert response.tag back`);
    }
    let text = this.#encode(type, key, name, params);
    text += `,"tag":${checkKey(`${respondTo}:${tag}`, "respondTo with the tag")}`;
    if (timeoutMs !== undefined) text += `,"timeout_ms":${milliseconds(timeoutMs, "timeoutMs")}`;
    this.post("request", type.name, key, name, text);
  }

  setTimer(timer: string, when: Schedule, name: string, params?: unknown): void {
    const text = this.#scope.type.message(name, "api", "internal").params.encode(params ?? {});
    this.#add(`"set_timer","timer":${checkKey(timer, "a timer's name")},` +
      `${scheduleOf(when)},"name":"${name}","params":${text}`);
  }

  cancelTimer(timer: string): void {
    this.#add(`"cancel_timer","timer":${checkKey(timer, "a timer's name")}`);
  }

  publish(event: unknown): void {
    const { name, event: codec } = this.#scope.type;
    if (codec.type === "void") throw new TypeError(`${name} declares no event`);
    this.#add(`"publish","event":${codec.encode(event)}`);
  }

  destroy(): void {
    this.#add('"destroy"');
    this.isDestroyed = true;
    this.destroyedState = this.stateText();
  }

  /** `rest` is the JSON text of the params, and of any further members. */
  post(action: "send" | "request", type: string, key: string, name: string, rest: string): void {
    this.#add(`"${action}","type":"${type}","key":${JSON.stringify(key)},` +
      `"name":"${name}","params":${rest}`);
  }

  #encode(type: Actor, key: string, name: string, params: unknown): string {
    checkReceiver(this.#scope.types, type, key);
    return type.message(name, "api", "internal").params.encode(params ?? {});
  }

  /** Undefined while the state is invalid. */
  stateText(): string | undefined {
    try {
      return this.#scope.type.state.write(this.#state);
    } catch {
      return undefined;
    }
  }

  /** Differs after a change of the state or of a row. */
  fingerprint(): string {
    const rows = this.usedTables?.held.map(({ values }) => values);
    return (this.stateText() ?? inspect(this.#state, WHOLE)) + inspect(rows, WHOLE);
  }

  mayAct(): boolean {
    if (!this.closed) return true;
    const from = origin.getStore();
    if (!this.hasEnded || (from && "c" in from && !from.c.hasEnded)) throw new Error(this.closed);
    // No handler would catch an exception, which in a timer's callback ends the process.
    if (this.hasCommitted || this.item.kind === "query") this.reportLate("an action");
    return false;
  }

  /** `place` has the stack of the user's code. */
  reportLate(what: string, place = new Error()): void {
    if (this.#hasReported) return;
    this.#hasReported = true;
    const handler = `${this.#scope.type.name}.${handlerName(this.item)}`;
    place.message = `${handler} of ${JSON.stringify(this.key)} ` +
      `has already returned, so ${what} is lost; await all its work, or use c.setTimer`;
    this.log.error(`troupe: ${describe(place)}`);
    this.failTest?.(new Error(describe(place)));
  }

  /** Work that outlives its handler may read the state, but not change it. */
  #compareSoon(): void {
    if (this.#isComparing || this.#hasReported) return;
    this.#isComparing = true;
    const [before, place] = [this.stateText(), new Error()];
    setImmediate(() => {
      this.#isComparing = false;
      if (this.stateText() !== before) this.reportLate("a change", place);
    });
  }

  #add(action: string): void {
    if (!this.mayAct()) return;
    this.actions += `${this.actions && ","}{"do":${action}}`;
  }
}

export type Handler = (c: ItemContext, input: unknown) => unknown;
