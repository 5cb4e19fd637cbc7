// An actor's tables as its handlers use them: checks keys, converts rows, and notices a read that
// is not awaited.

import type * as z from "zod";
import {
  checkOptions, type Given, type TableDeclarations, type TableType,
} from "../declarations/actor.js";
import { writeString } from "../values/json.js";
import { HeldRows } from "./held-rows.js";
import type { Key, Rows, ScanOptions } from "./rows.js";

/** The handler must await each read. */
export interface ReadonlyTable<K, V> {
  get(key: K): Promise<V | undefined>;
  /** The number of rows, without reading them. */
  count(): Promise<number>;
  /** In the order of the keys. */
  scan(options?: ScanOptions<K>): Promise<[key: K, value: V][]>;
}

/**
 * Reads see the handler's own writes, which commit with its other changes. As in a Map, a row that
 * is changed in place after `get`, `scan` or `put` is stored too.
 *
 * A command fails if a row has changed since its `put`, and is the same object as another row or a
 * field. Nested objects may be shared. Beyond about 32 MiB, the unchanged rows of earlier scans are
 * released and frozen, so a later change throws; rows with a Map, a Set, bytes or an instance of
 * your class are kept. After `c.destroy()`, a `put` fails.
 */
export interface Table<K, V, Put = V> extends ReadonlyTable<K, V> {
  put(key: K, value: Put): void;
  /** Does nothing if there is no such row. */
  erase(key: K): void;
  /** Erases all rows in constant time. */
  clear(): void;
}

type KeyOf<T> = T extends { key: "int" } ? number : string;
type SchemaOf<T> = T extends { value: infer S } ? S : never;
export type ReadonlyTables<D, All = TableDeclarations<D>> = {
  readonly [N in keyof All]: ReadonlyTable<KeyOf<All[N]>, z.output<SchemaOf<All[N]>>>;
};
export type Tables<D, All = TableDeclarations<D>> = {
  readonly [N in keyof All]:
    Table<KeyOf<All[N]>, z.output<SchemaOf<All[N]>>, Given<SchemaOf<All[N]>>>;
};

const KEY_BYTES_MAX = 1024;
const SCAN_OPTIONS = ["start", "after", "before", "prefix", "reverse", "limit"];

/** A native promise would not show whether it is awaited. */
class Read<T> implements Promise<T> {
  readonly [Symbol.toStringTag] = "Promise";
  isAwaited = false;
  isSettled = false;
  readonly #result: Promise<T>;

  constructor(readonly label: string, result: Promise<T>, forget: (read: Read<T>) => void) {
    this.#result = result;
    const settle = (): void => {
      this.isSettled = true;
      if (this.isAwaited) forget(this);
    };
    result.then(settle, settle);
  }

  then<A = T, B = never>(
    fulfilled?: ((value: T) => A | PromiseLike<A>) | null,
    rejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.isAwaited = true;
    return this.#result.then(fulfilled, rejected);
  }

  catch<B = never>(rejected?: ((reason: unknown) => B | PromiseLike<B>) | null): Promise<T | B> {
    return this.then(undefined, rejected);
  }

  finally(ended?: (() => void) | null): Promise<T> {
    return this.then().finally(ended);
  }
}

export interface HandlerStatus {
  /** Why writes are not possible at the moment. */
  readonly closed: string | undefined;
  readonly hasEnded: boolean;
  readonly isDestroyed: boolean;
  /** Throws or reports why not. */
  mayAct(): boolean;
}

/** The tables for one run of one item. */
export class ItemTables {
  readonly byName: Readonly<Record<string, Table<Key, unknown>>>;
  readonly held: HeldRows[] = [];
  readonly #rows: Rows;
  readonly #handler: HandlerStatus;
  readonly #reads = new Set<Read<unknown>>();

  constructor(types: readonly TableType[], rows: Rows, handler: HandlerStatus) {
    this.#rows = rows;
    this.#handler = handler;
    this.byName =
      Object.freeze(Object.fromEntries(types.map((type) => [type.name, this.#tableOf(type)])));
  }

  /** A handler that throws may leave reads behind, if it has awaited them. */
  unfinishedRead(hasReturned: boolean): Error | undefined {
    for (const { label, isAwaited, isSettled } of this.#reads) {
      if (isAwaited && (isSettled || !hasReturned)) continue;
      return new Error(`the handler has not awaited ${label}; await every read`);
    }
    return undefined;
  }

  storeChanges(state: unknown): void {
    const uses = new Map<unknown, number>();
    const isShared = (value: unknown): boolean => {
      if (uses.size === 0) {
        const rows = this.held.flatMap(({ values }) => values);
        for (const one of rows.concat([state], Object.values(state ?? {}))) {
          uses.set(one, (uses.get(one) ?? 0) + 1);
        }
      }
      return uses.get(value)! > 1;
    };
    for (const rows of this.held) rows.storeChanges(isShared);
  }

  /** Adds the cause to the language's error about a frozen row. */
  explain(error: unknown): void {
    if (error instanceof TypeError && /read only|not extensible|delete/.test(error.message) &&
        this.held.some((one) => one.hasFrozen)) {
      error.message += "; a long scan has frozen the rows of its earlier pages, so get it again";
    }
  }

  #tableOf(type: TableType): Table<Key, unknown> {
    const { name, value: codec } = type;
    const [rows, handler] = [this.#rows, this.#handler];
    const held = new HeldRows(codec, (key, text) => rows.change(name, key, text));
    this.held.push(held);
    return {
      put(key, value) {
        if (!handler.mayAct()) return;
        if (handler.isDestroyed) {
          throw new Error(`c.destroy() would also delete this row of ${name}; to start again, ` +
            "use clear instead");
        }
        const [checked, text] = [checkedKey(type, key), codec.encode(value)];
        rows.change(name, checked, text);
        held.replace(checked, value, text);
      },
      erase(key) {
        if (!handler.mayAct()) return;
        rows.change(name, checkedKey(type, key), undefined);
        held.replace(key);
      },
      clear() {
        if (!handler.mayAct()) return;
        rows.clear(name);
        held.clear();
      },
      get: (key) => this.#start(`${name}.get()`, () => {
        const [known, began] = [held.find(checkedKey(type, key)), held.writes];
        return known ? Promise.resolve(known) : rows.get(name, key).then((json) =>
          (json === undefined ? undefined : held.read(key, json, began, !handler.closed, false)));
      }),
      count: () => this.#start(`${name}.count()`, () => rows.count(name)),
      scan: (options = {}) => this.#start(`${name}.scan()`, () => {
        const began = held.writes;
        held.trim();
        return rows.scan(name, checkedScan(type, options)).then((found) => found.map(
          ([key, json]): [Key, unknown] =>
            [key, held.read(key, json, began, !handler.closed, true)]));
      }),
    };
  }

  #start<T>(label: string, read: () => Promise<T>): Promise<T> {
    if (this.#handler.hasEnded && !this.#handler.mayAct()) {
      return Promise.reject(new Error(this.#handler.closed));
    }
    const started = new Read(label, read(), (done) => this.#reads.delete(done));
    this.#reads.add(started);
    return started;
  }
}

function checkedKey({ name, hasIntegerKeys }: TableType, key: Key): Key {
  if (hasIntegerKeys) {
    if (Number.isSafeInteger(key)) return key === 0 ? 0 : key;
    throw new TypeError(`a key of ${name} must be a safe integer, not ${typeof key} ${key}`);
  }
  if (typeof key !== "string" || Buffer.byteLength(key) > KEY_BYTES_MAX) {
    throw new TypeError(`a key of ${name} must be a string of at most ${KEY_BYTES_MAX} bytes`);
  }
  writeString(key);
  return key;
}

function checkedScan(type: TableType, options: ScanOptions<Key>): ScanOptions<Key> {
  checkOptions(options, SCAN_OPTIONS, `${type.name}.scan`);
  const { start, after, before, prefix, reverse, limit } = options;
  if (prefix !== undefined && type.hasIntegerKeys) {
    throw new TypeError(`a prefix needs string keys, which ${type.name} does not have`);
  }
  if (limit !== undefined && limit !== Infinity && !(Number.isInteger(limit) && limit >= 0)) {
    throw new RangeError(`limit must be an integer from 0, not ${limit}`);
  }
  for (const key of [start, after, before, prefix]) if (key !== undefined) checkedKey(type, key);
  return { start, after, before, prefix, reverse: Boolean(reverse), limit };
}
