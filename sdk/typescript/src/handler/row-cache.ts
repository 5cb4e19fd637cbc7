// A worker's cache of what the nodes have returned for its tables' reads. Independent of HTTP.
//
// It never holds a handler's writes or objects, so the outcome of a turn cannot affect it.
// docs/internals/durable.md#the-cache-of-rows has the whole argument.

import type { Page, Turn } from "./protocol.js";

type Key = string | number;

/** Of one actor's table. Every row that is cached under `id` is as it was at `stamp`. */
interface View {
  readonly id: number;
  stamp: Turn["stamp"];
  /** One read has asked for the changes, and only it may set `stamp`. */
  isMoving: boolean;
}

const BYTES_MAX = 32 << 20;
const ENTRY_BYTES_MAX = 256 << 10;
/** Besides its key and value. */
const ENTRY_BYTES = 200;
/** Besides a string's characters. */
const PART_BYTES = 32;

/** Of parsed JSON. Stops counting once an entry would be too large. */
function sizeOf(value: unknown): number {
  if (typeof value === "string") return PART_BYTES + 2 * value.length;
  if (typeof value !== "object" || value === null) return PART_BYTES;
  let bytes = PART_BYTES;
  for (const part of Array.isArray(value) ? value : Object.entries(value)) {
    if ((bytes += sizeOf(part)) > ENTRY_BYTES_MAX) break;
  }
  return bytes;
}

/** Of parsed JSON. Unlike its text, a copy keeps every bigint and -0, and the members' order. */
function copyOf(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(copyOf);
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, copyOf(part)]));
}

/** Copies the key: V8 keeps a whole string alive for a part that a handler has cut from it. */
function nameOfRow(view: View, key: Key): string {
  return `${view.id} ${JSON.stringify(String(key))}`;
}

/** Entries that are set or used join the newer half. When that is full, the older is dropped. */
export class RowCache {
  readonly #bytesMax: number;
  #newer = new Map<string, { value: unknown; bytes: number }>();
  #older = new Map<string, { value: unknown; bytes: number }>();
  #newerBytes = 0;
  #views = 0;

  constructor(bytesMax = BYTES_MAX) {
    this.#bytesMax = bytesMax;
  }

  view(name: string): View | undefined {
    return this.#use(name) as View | undefined;
  }

  newView(name: string, stamp: View["stamp"]): View {
    const view = { id: ++this.#views, stamp, isMoving: false };
    this.#remove(name);
    this.#add(name, view, ENTRY_BYTES + sizeOf(name));
    return view;
  }

  /** Returns a copy. */
  get(key: string): unknown {
    return copyOf(this.#use(key));
  }

  /** Stores a copy. A value that is too large still removes the earlier one. */
  set(key: string, value: unknown): void {
    const bytes = ENTRY_BYTES + sizeOf(key) + sizeOf(value);
    this.#remove(key);
    if (bytes <= ENTRY_BYTES_MAX) this.#add(key, copyOf(value), bytes);
  }

  #use(key: string): unknown {
    const entry = this.#newer.get(key) ?? this.#older.get(key);
    if (entry && this.#older.delete(key)) this.#add(key, entry.value, entry.bytes);
    return entry?.value;
  }

  #remove(key: string): void {
    this.#newerBytes -= this.#newer.get(key)?.bytes ?? 0;
    this.#newer.delete(key);
    this.#older.delete(key);
  }

  #add(key: string, value: unknown, bytes: number): void {
    if (this.#newerBytes + bytes > this.#bytesMax / 2) {
      this.#older = this.#newer;
      this.#newer = new Map();
      this.#newerBytes = 0;
    }
    this.#newer.set(key, { value, bytes });
    this.#newerBytes += bytes;
  }
}

/** The reads of one turn. */
export class CachedReader {
  readonly #cache: RowCache;
  readonly #turn: Turn;
  readonly #send: (request: string) => Promise<Page>;
  readonly #usedTables = new Set<string>();

  constructor(cache: RowCache, turn: Turn, send: (request: string) => Promise<Page>) {
    this.#cache = cache;
    this.#turn = turn;
    this.#send = send;
  }

  /** For a scan or a count. */
  async page(table: string, members: object): Promise<Page> {
    const request = this.#request(table, members);
    const cached = this.#cache.get(request) as Page | undefined;
    if (cached) return cached;
    const page = await this.#send(request);
    this.#cache.set(request, page);
    return page;
  }

  /** Undefined if there is no such row. */
  async value(table: string, key: Key): Promise<unknown> {
    const [cache, { stamp }] = [this.#cache, this.#turn];
    let view = cache.view(this.#nameOf(table)) ?? this.#newView(table);
    // Otherwise a slow query would keep taking the view back from the commands.
    const mayMove = this.#turn.items[0]?.kind !== "query" || !this.#usedTables.has(table);
    this.#usedTables.add(table);
    if (view.stamp === stamp) {
      const cached = cache.get(nameOfRow(view, key)) as [value: unknown] | undefined;
      if (cached) return cached[0];
    } else if (mayMove && !view.isMoving) {
      if (this.#turn.lists_changes) return await this.#move(view, table, key);
      view = this.#newView(table);
    }
    const { rows: [row] } = await this.#send(this.#request(table, { do: "get", row: key }));
    if (view.stamp === stamp) cache.set(nameOfRow(view, key), [row?.[1]]);
    return row?.[1];
  }

  /** Brings the view to the turn's stamp, and returns the value of this row. */
  async #move(view: View, table: string, key: Key): Promise<unknown> {
    view.isMoving = true;
    try {
      const { rows, more } =
        await this.#send(this.#request(table, { do: "changes", row: key, since: view.stamp }));
      const moved = more ? this.#newView(table) : view;
      for (const row of rows) this.#cache.set(nameOfRow(moved, row[0]), [row[1]]);
      moved.stamp = this.#turn.stamp;
      return rows[0]?.[1];
    } finally {
      view.isMoving = false;
    }
  }

  #newView(table: string): View {
    return this.#cache.newView(this.#nameOf(table), this.#turn.stamp);
  }

  /** In the cache, the key of a row starts with a digit, and that of a page with a brace. */
  #nameOf(table: string): string {
    return `/${this.#turn.type}/${table}/${this.#turn.key}`;
  }

  #request(table: string, members: object): string {
    const { type, key, stamp } = this.#turn;
    return JSON.stringify({ type, key, stamp, table, ...members });
  }
}
