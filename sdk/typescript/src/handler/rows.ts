// One turn's view of its actor's tables: the stored rows under the writes of its handlers.
// Independent of the rows' types and of HTTP.

import { parseJson } from "../values/json.js";
import type { Page, ReadResult, Turn } from "./protocol.js";
import { CachedReader, RowCache } from "./row-cache.js";

export type Key = string | number;
/** Takes the JSON text of a read. Never rejects. */
export type Reader = (read: string) => Promise<ReadResult>;

/** Which rows a scan returns. Their keys must meet all conditions. */
export interface ScanOptions<K> {
  /** The lowest key. */
  start?: K;
  after?: K;
  before?: K;
  prefix?: K & string;
  /** From the highest key down. */
  reverse?: boolean;
  /** There are fewer rows only if no more match. By default there is none. */
  limit?: number;
}

interface Writes {
  isCleared: boolean;
  /** JSON text; undefined for an erased row. */
  readonly rows: Map<Key, string | undefined>;
  /** A put alone would keep the fields that a later version has stored in the row. */
  erased?: Set<Key>;
}

const PAGE_ROWS_MAX = 1000;
const COUNTED_KEYS_MAX = 128;

/** Strings are in the order of their UTF-8, which differs from that of `<` above U+D7FF. */
function compareKeys(one: Key, other: Key): number {
  if (typeof one === "number" || typeof other === "number") return Number(one) - Number(other);
  let index = 0;
  while (index < one.length && one[index] === other[index]) index++;
  return (one.codePointAt(index) ?? -1) - (other.codePointAt(index) ?? -1);
}

function isInRange(key: Key, { start, after, before, prefix }: ScanOptions<Key>): boolean {
  return (start === undefined || compareKeys(key, start) >= 0) &&
    (after === undefined || compareKeys(key, after) > 0) &&
    (before === undefined || compareKeys(key, before) < 0) &&
    (prefix === undefined || String(key).startsWith(prefix));
}

/** Reads return parsed JSON, and see the writes up to their call. */
export class Rows {
  /** The rows of this turn cannot be read any more, so its handler must run again. */
  isStale = false;
  readonly #cached: CachedReader;
  readonly #reader: Reader | undefined;
  #hasStored: boolean;
  /** Of the handlers that have succeeded. */
  readonly #kept = new Map<string, Writes>();
  #own = new Map<string, Writes>();
  /** By table: the number of stored rows, and whether there is one with a key. */
  readonly #stored = new Map<string, { count?: number; keys: Map<Key, boolean> }>();

  constructor(turn: Turn, reader: Reader | undefined, cache = new RowCache()) {
    this.#cached = new CachedReader(cache, turn, (request) => this.#send(request));
    this.#reader = reader;
    this.#hasStored = turn.stamp !== undefined;
  }

  /** Of the current handler, as JSON objects. */
  get actions(): string[] {
    return [...this.#own].flatMap(([table, { isCleared, rows, erased = [] }]) => [
      ...(isCleared ? [`{"do":"clear","table":"${table}"}`] : []),
      ...[...erased].map((key) => `{"do":"erase","table":"${table}","row":${JSON.stringify(key)}}`),
      ...[...rows].filter(([, value]) => value !== undefined).map(([key, value]) =>
        `{"do":"put","table":"${table}","row":${JSON.stringify(key)},"value":${value}}`),
    ]);
  }

  /** The current handler has succeeded. */
  keep(isDestroyed: boolean): void {
    for (const [table, writes] of this.#own) {
      const kept = writes.isCleared ? undefined : this.#kept.get(table);
      if (kept) for (const [key, value] of writes.rows) kept.rows.set(key, value);
      else this.#kept.set(table, writes);
    }
    if (isDestroyed) this.#kept.clear();
    this.#hasStored &&= !isDestroyed;
  }

  endHandler(): void {
    this.#own = new Map();
  }

  change(table: string, key: Key, value: string | undefined): void {
    const writes: Writes = this.#own.get(table) ?? { isCleared: false, rows: new Map() };
    this.#own.set(table, writes);
    writes.rows.set(key, value);
    if (value === undefined) (writes.erased ??= new Set()).add(key);
  }

  clear(table: string): void {
    this.#own.set(table, { isCleared: true, rows: new Map() });
  }

  /** Undefined if there is no such row. */
  async get(table: string, key: Key): Promise<unknown> {
    const { layers, hasStored } = this.#layers(table);
    const written = layers.reverse().find((rows) => rows.has(key));
    const text = written?.get(key);
    if (written || !hasStored) return text === undefined ? undefined : parseJson(text);
    const value = await this.#cached.value(table, key);
    this.#storedIn(table).keys.set(key, value !== undefined);
    return value;
  }

  async count(table: string): Promise<number> {
    const { written, hasStored } = this.#written(table);
    const count = [...written.values()].filter((value) => value !== undefined).length;
    if (!hasStored) return count;
    const stored = this.#storedIn(table);
    const unknown = [...written.keys()].filter((key) => !stored.keys.has(key));
    while (unknown.length > 0 || stored.count === undefined) {
      const keys = unknown.splice(-COUNTED_KEYS_MAX);
      const page = await this.#cached.page(table, { do: "count", rows: keys });
      for (const key of keys) stored.keys.set(key, false);
      for (const [key] of page.rows) stored.keys.set(key, true);
      stored.count = page.count;
    }
    return count + stored.count - [...written.keys()].filter((key) => stored.keys.get(key)).length;
  }

  async scan(table: string, options: ScanOptions<Key>): Promise<[Key, unknown][]> {
    const { limit = Infinity, reverse = false, ...range } = options;
    const { written, hasStored } = this.#written(table);
    for (const key of written.keys()) if (!isInRange(key, range)) written.delete(key);
    const rows: [Key, unknown][] = [];
    for (let hasMore = hasStored; hasMore && rows.length < limit;) {
      const count = Math.min(limit - rows.length + written.size, PAGE_ROWS_MAX);
      const page = await this.#cached.page(table, { do: "scan", ...range, reverse, limit: count });
      rows.push(...page.rows.filter(([key]) => !written.has(key)));
      range[reverse ? "before" : "after"] = page.rows.at(-1)?.[0];
      hasMore = page.more;
    }
    for (const [key, text] of written) if (text !== undefined) rows.push([key, parseJson(text)]);
    rows.sort(([one], [other]) => (reverse ? compareKeys(other, one) : compareKeys(one, other)));
    return rows.slice(0, limit);
  }

  /** The writes, the oldest first, and whether there may be stored rows under them. */
  #layers(table: string): { layers: Writes["rows"][]; hasStored: boolean } {
    let [layers, hasStored] = [[] as Writes["rows"][], this.#hasStored];
    for (const writes of [this.#kept.get(table), this.#own.get(table)]) {
      if (writes?.isCleared) [layers, hasStored] = [[], false];
      if (writes) layers.push(writes.rows);
    }
    return { layers, hasStored };
  }

  #written(table: string): { written: Writes["rows"]; hasStored: boolean } {
    const { layers, hasStored } = this.#layers(table);
    return { written: new Map(layers.flatMap((rows) => [...rows])), hasStored };
  }

  #storedIn(table: string): { count?: number; keys: Map<Key, boolean> } {
    const stored = this.#stored.get(table) ?? { keys: new Map<Key, boolean>() };
    this.#stored.set(table, stored);
    return stored;
  }

  async #send(request: string): Promise<Page> {
    const result = !this.isStale && await this.#reader?.(request);
    if (result && "rows" in result) return result;
    if (result && "error" in result) throw new Error(`a table cannot be read: ${result.error}`);
    this.isStale = true;
    throw new Error("the rows of this turn cannot be read any more, so the handler runs again");
  }
}
