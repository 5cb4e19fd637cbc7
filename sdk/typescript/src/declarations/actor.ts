// Declares an actor type: its state and messages, without code. Workers and clients share it.

import * as z from "zod";
import { Codec } from "../values/codec.js";
import { NAME } from "../values/formats.js";

export interface MessageDeclaration {
  /** By default there are none. */
  readonly params?: z.ZodObject;
  /** By default there is none. */
  readonly result?: z.ZodType;
}

export interface TableDeclaration {
  /** Default: "string". */
  readonly key?: "string" | "int";
  readonly value: z.ZodType;
}

type Messages = Readonly<Record<string, MessageDeclaration>>;

export interface ActorDeclaration {
  /** The stored fields. One without a default starts as 0, "", false or empty. */
  readonly state?: z.ZodObject;
  /** Ordered rows in `c.tables`, for state that is too large for its fields. */
  readonly tables?: Readonly<Record<string, TableDeclaration>>;
  /** What `c.publish` takes and watchers receive. */
  readonly event?: z.ZodType;
  /** Messages that clients and actors may send. */
  readonly api?: Messages;
  /** Messages that only actors and timers may send. */
  readonly internal?: Messages;
  /** Messages from clients that change nothing. */
  readonly queries?: Messages;
  /** The handlers for responses to `c.request`, each with the type of the value. */
  readonly responses?: Readonly<Record<string, z.ZodType>>;
  /** Up to four fields of the state by which actors can be listed. */
  readonly indexes?: readonly string[];
  /** An actor is deleted after this idle time. */
  readonly expiryMs?: number;
  /**
   * The part of the key before the first separator chooses the shard, so with "/" the actors `o1`
   * and `o1/3` share one, among all types that have a separator. No later version may change it.
   */
  readonly shardSeparator?: string;
}

export type Kind = "api" | "internal" | "queries";

export interface Message {
  readonly kind: Kind;
  readonly params: Codec;
  readonly result: Codec;
}

export interface TableType {
  readonly name: string;
  readonly hasIntegerKeys: boolean;
  readonly value: Codec;
}

type Empty = Record<never, never>;
type Part<D, K extends string> = D extends Record<K, infer P> ? P : Empty;
type Declared<D, N> = (Part<D, "api"> & Part<D, "internal"> & Part<D, "queries">) extends infer All
  ? N extends keyof All ? All[N] : never
  : never;

/** What code passes for a schema. With a codec in it, that must be the decoded value. */
export type Given<S> = z.input<S> | z.output<S>;
/** The names of an actor's messages of these kinds. */
export type Names<D, K extends Kind | "responses"> =
  K extends string ? keyof Part<D, K> & string : never;
/** A message as its sender writes it: fields with defaults are optional. */
export type ParamsIn<D, N> =
  Declared<D, N> extends { params: infer S } ? Given<S> : Record<string, never>;
/** A message as its handler gets it. */
export type ParamsOut<D, N> = Declared<D, N> extends { params: infer S } ? z.output<S> : Empty;
/** What a handler returns. */
export type ResultIn<D, N> = Declared<D, N> extends { result: infer S } ? Given<S> : void;
/** What a caller gets. */
export type ResultOut<D, N> = Declared<D, N> extends { result: infer S } ? Value<S> : null;
export type Value<S> = S extends z.ZodVoid ? null : z.output<S>;
export type ResponseValue<D, N> = N extends keyof Part<D, "responses">
  ? Value<Part<D, "responses">[N]>
  : never;
export type State<D> = D extends { state: infer S } ? z.output<S> : Empty;
export type TableDeclarations<D> = Part<D, "tables">;
export type EventIn<D> = D extends { event: infer S } ? Given<S> : never;
export type EventOut<D> = D extends { event: infer S } ? z.output<S> : never;
/** The params, which may be left out if none is required, and then further arguments. */
export type Args<D, N, Rest extends unknown[] = []> = Empty extends ParamsIn<D, N>
  ? [params?: ParamsIn<D, N>, ...Rest]
  : [params: ParamsIn<D, N>, ...Rest];

const PARTS = ["state", "event", "api", "internal", "queries", "responses", "indexes", "expiryMs",
  "shardSeparator", "tables"];

export function checkName(name: string, what: string): void {
  if (typeof name === "string" && NAME.test(name)) return;
  throw new TypeError(`"${name}" cannot name ${what}: use up to 64 letters, digits and _`);
}

/** Inferred types let a misspelled option through, so it is checked at run time. */
export function checkOptions(options: object, known: readonly string[], where: string): void {
  const unknown = Object.keys(options).find((name) => !known.includes(name));
  if (unknown === undefined) return;
  throw new TypeError(`${where}: "${unknown}" is unknown; use ${known.join(", ")}`);
}

function checkSeparator(separator: unknown, where: string): void {
  if (separator === undefined) return;
  if (typeof separator === "string" && /^[^\p{Cc}\p{Cs}]+$/u.test(separator) &&
    new TextEncoder().encode(separator).length <= 16) return;
  throw new TypeError(`${where}: shardSeparator must be 1 to 16 bytes of text without control ` +
    'characters, such as "/"');
}

function structCodec(schema: z.ZodObject | undefined, path: string): Codec {
  const codec = new Codec(schema ?? z.object({}), path);
  if (!codec.isStruct) throw new TypeError(`${path} must be a z.object({ ... })`);
  return codec;
}

function tableType(actor: string, name: string, declaration: TableDeclaration): TableType {
  checkName(name, `a table of ${actor}`);
  const path = `${actor}.tables.${name}`;
  if (declaration instanceof z.core.$ZodType) throw new TypeError(`${path}: write { value: ... }`);
  checkOptions(declaration, ["key", "value"], path);
  const { key = "string" } = declaration;
  if (key !== "string" && key !== "int") {
    throw new TypeError(`${path}: key must be "string" or "int"`);
  }
  return { name, hasIntegerKeys: key === "int", value: new Codec(declaration.value, path) };
}

/** An actor type. Create one with `actor`. */
export class Actor<D extends ActorDeclaration = ActorDeclaration> {
  /** @internal */ state: Codec;
  /** @internal */ event: Codec;
  /** @internal */ tables: readonly TableType[];
  /** @internal */ readonly messages = new Map<string, Message>();
  /** @internal */ readonly responses = new Map<string, Codec>();

  constructor(readonly name: string, readonly declaration: D) {
    checkName(name, "an actor type");
    checkOptions(declaration, PARTS, name);
    checkSeparator(declaration.shardSeparator, name);
    this.state = structCodec(declaration.state, name);
    this.event = new Codec(declaration.event ?? z.void(), `${name}.event`);
    this.tables = Object.entries(declaration.tables ?? {})
      .map(([table, declared]) => tableType(name, table, declared));
    for (const kind of ["api", "internal", "queries"] as const) {
      for (const [handler, message] of Object.entries(declaration[kind] ?? {})) {
        const path = this.#claim(handler);
        checkOptions(message, ["params", "result"], path);
        const params = structCodec(message.params, path);
        const result = new Codec(message.result ?? z.void(), `${path}.result`);
        this.messages.set(handler, { kind, params, result });
      }
    }
    for (const [handler, value] of Object.entries(declaration.responses ?? {})) {
      this.responses.set(handler, new Codec(value, this.#claim(handler)));
    }
  }

  /** @internal Finds a message of one of these kinds, or throws. */
  message(name: string, ...kinds: Kind[]): Message {
    const found = this.messages.get(name);
    if (found && kinds.includes(found.kind)) return found;
    throw new TypeError(`${this.name} has no "${name}" in ${kinds.join(" or ")}`);
  }

  /** @internal Decodes the result of a handler. `decode` reads what its schema has. */
  decodeResult(_name: string, json: unknown, decode: (known: unknown) => unknown): unknown {
    return decode(json);
  }

  /** @internal Decodes an event for a watcher. */
  decodeEvent(json: unknown): unknown {
    return this.event.decode(json);
  }

  #claim(handler: string): string {
    checkName(handler, `a handler of ${this.name}`);
    if (this.messages.has(handler)) throw new TypeError(`${this.name} declares "${handler}" twice`);
    return `${this.name}.${handler}`;
  }
}

/**
 * Declares an actor type. `app.actor` adds its handlers, and `client.ref` calls it. To call a
 * C++ actor, declare the messages that you use.
 *
 * Where a schema has a codec, pass decoded values. A nested object's struct is named after its
 * place, such as `Order_address`, unless it has `.meta({ id: "Address" })`.
 *
 * A default counts as generated if it reads `Date` or `Math.random`, is the current time, or
 * differs between two calls. The sender then generates it, or an actor's first command does. A
 * replay or a repeated `start` does not compare it, and a run is stuck if it has recorded a value
 * without it. Any other default is a constant of the schema, and cannot change. So if one such as
 * the current year was registered as a constant, write that value as a literal.
 */
export function actor<const D extends ActorDeclaration>(
  name: string,
  declaration: D & { readonly indexes?: readonly (keyof State<D>)[] },
): Actor<D> {
  return new Actor<D>(name, declaration);
}
