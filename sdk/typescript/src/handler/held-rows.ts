// The row objects that one handler has got from a table or put into it, and may still change.

import type { Codec } from "../values/codec.js";
import { isPlainObject, parseJson } from "../values/json.js";
import type { Key } from "./rows.js";

interface Held {
  value: unknown;
  /** As it was read or put. A row that a query has read has none. */
  before?: unknown[];
  putText?: string;
  mayLackDefaults?: boolean;
}

/** Beyond this, the rows of earlier scans are released. */
const SCANNED_BYTES_MAX = 32 << 20;
/** Besides a string's characters. */
const PART_BYTES = 32;
/** A guess, because a query does not measure its rows. */
const QUERY_ROW_BYTES = 16 << 10;

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null;
const isContainer = (value: unknown): value is Record<string, unknown> =>
  Array.isArray(value) || isPlainObject(value);

/** Adds the members that only `whole` has, in place if possible. */
function completed(given: unknown, whole: unknown): unknown {
  if (given === undefined || (isObject(given) && Object.isFrozen(given))) return whole;
  if (!isContainer(given) || !isContainer(whole)) return given;
  for (const [name, member] of Object.entries(whole)) {
    const own = completed(given[name], member);
    if (own !== given[name]) Reflect.set(given, name, own);
  }
  return given;
}

/** Collects the objects in a value. False if one of them cannot be frozen, such as a Map. */
function collect(value: unknown, parts: object[]): boolean {
  if (!isObject(value)) return true;
  parts.push(value);
  return value instanceof Date ||
    (isContainer(value) && Object.values(value).every((one) => collect(one, parts)));
}

/** Appends a value's names, primitives and sizes. False if it has another kind of object. */
function flatten(value: unknown, parts: unknown[]): boolean {
  if (!isObject(value)) parts.push(value);
  else if (value instanceof Date) parts.push(Date, value.getTime());
  else if (Array.isArray(value)) {
    parts.push(Array, value.length);
    return value.every((one) => flatten(one, parts));
  } else {
    if (!isContainer(value)) return false;
    const names = Object.keys(value);
    parts.push(Object, names.length);
    return names.every((name) => flatten(name, parts) && flatten(value[name], parts));
  }
  return true;
}

const addBytes = (sum: number, part: unknown): number =>
  sum + PART_BYTES + (typeof part === "string" ? part.length : 0);

function rejectChange(): never {
  throw new TypeError("this date is read only");
}

/** Object.freeze does not protect a date's time. */
const FROZEN_DATE = Object.create(Date.prototype, Object.fromEntries(
  Object.getOwnPropertyNames(Date.prototype).filter((name) => name.startsWith("set"))
    .map((name) => [name, { value: rejectChange }]))) as object;

export class HeldRows {
  writes = 0;
  hasFrozen = false;
  readonly #codec: Codec;
  readonly #store: (key: Key, text: string) => void;
  readonly #rows = new Map<Key, Held>();
  /** The sizes of the rows that only scans have returned, the oldest first. */
  readonly #scanned = new Map<Key, number>();
  #scannedBytes = 0;
  /** In `writes`. */
  readonly #replacedAt = new Map<Key, number>();
  #clearedAt = 0;

  constructor(codec: Codec, store: (key: Key, text: string) => void) {
    this.#codec = codec;
    this.#store = store;
  }

  get values(): unknown[] {
    return [...this.#rows.values()].map(({ value }) => value);
  }

  /** Undefined if it is not held. Otherwise it stays until the handler ends. */
  find(key: Key): unknown {
    const held = this.#rows.get(key);
    if (!held) return undefined;
    this.#pin(key);
    if (held.mayLackDefaults) {
      held.value = completed(held.value, this.#decode(parseJson(this.#codec.encode(held.value))));
      held.mayLackDefaults = false;
    }
    return held.value;
  }

  /** The row's one object. A row that was replaced since the read `began` gives a copy. */
  read(key: Key, json: unknown, began: number, mayWrite: boolean, isScan: boolean): unknown {
    if (began < Math.max(this.#clearedAt, this.#replacedAt.get(key) ?? 0)) {
      return this.#decode(json);
    }
    if (this.#rows.has(key)) return this.find(key);
    const value = this.#decode(json);
    if (!isObject(value)) return value;
    const before = mayWrite ? this.#snapshot(value) : undefined;
    this.#rows.set(key, { value, before });
    if (isScan) {
      const bytes = before?.reduce(addBytes, 0) ?? QUERY_ROW_BYTES;
      this.#scanned.set(key, bytes);
      this.#scannedBytes += bytes;
    }
    return value;
  }

  replace(key: Key, value?: unknown, putText?: string): void {
    const isSame = isObject(value) && this.#rows.get(key)?.value === value;
    if (!isSame) this.#replacedAt.set(key, ++this.writes);
    this.#pin(key);
    if (!isObject(value)) return void this.#rows.delete(key);
    // `write` needs every default, so a row that cannot be flattened is always encoded again.
    const parts: unknown[] = [];
    const before = flatten(value, parts) ? parts : [];
    this.#rows.set(key, { value, before, putText, mayLackDefaults: true });
  }

  clear(): void {
    this.#rows.clear();
    this.#scanned.clear();
    this.#scannedBytes = 0;
    this.#clearedAt = ++this.writes;
  }

  /** A change after a `put` may be meant only for another row or field with that object. */
  storeChanges(isShared: (value: unknown) => boolean): void {
    for (const [key, held] of this.#rows) {
      if (!this.#isChanged(held)) continue;
      const text = this.#codec.encode(held.value);
      if (held.putText && held.putText !== text && isShared(held.value)) {
        throw new Error(`${this.#codec.path}[${JSON.stringify(key)}] has changed since its put, ` +
          "and is the same object as another row or a field; put a copy");
      }
      this.#store(key, text);
    }
  }

  /** The handler may still refer to a released row, so that is frozen, and a change fails. */
  trim(): void {
    for (const key of this.#scanned.keys()) {
      if (this.#scannedBytes <= SCANNED_BYTES_MAX) return;
      this.#pin(key);
      const [held, parts] = [this.#rows.get(key)!, [] as object[]];
      // A changed row may contain the program's other objects. The limits of a result bound these.
      if (held.before && (this.#isChanged(held) || !collect(held.value, parts))) continue;
      for (const part of parts) {
        if (part instanceof Date) Reflect.setPrototypeOf(part, FROZEN_DATE);
        Object.freeze(part);
        this.hasFrozen = true;
      }
      this.#rows.delete(key);
    }
  }

  #pin(key: Key): void {
    this.#scannedBytes -= this.#scanned.get(key) ?? 0;
    this.#scanned.delete(key);
  }

  /** Unlike JSON, it shares the row's strings. */
  #snapshot(value: unknown): unknown[] {
    const parts: unknown[] = [];
    return flatten(value, parts) ? parts : [this.#codec.write(value)];
  }

  #isChanged({ value, before }: Held): boolean {
    if (!before) return false;
    try {
      const now = this.#snapshot(value);
      return now.length !== before.length || now.some((part, at) => !Object.is(part, before[at]));
    } catch {
      return true;  // `encode` adds a missing default, or else reports the cause.
    }
  }

  #decode(json: unknown): unknown {
    return this.#codec.readWithRetired(json, { are: "shown" });
  }
}
