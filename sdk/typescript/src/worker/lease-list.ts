// The turns that a worker holds, in memory that it shares with its lease thread. Writing the list
// wakes no thread, so it costs almost nothing.

export const RENEW_MS = 250;
const BYTES_MAX = 4 * 1024 * 1024;
const IDS_MAX = 16_000;
const PART_CHARACTERS = 512 * 1024;
const PARTS_MAX = 4;
// The words before the text. REVISION is odd while the text is being replaced.
const [REVISION, LENGTH, STARTING_LENGTH, TICKS] = [0, 1, 2, 3];
const WORD_BYTES = 16;
/** A longer turn ID might not fit into a request line. */
const STARTING_BYTES_MAX = 2000;
const HEADER_BYTES = WORD_BYTES + STARTING_BYTES_MAX;

/** The first line of the text. Each further line is the ID of a turn. */
export interface Destination {
  endpoint: string;
  authority?: string;
  path: string;
  token: string;
  worker: string;
  registration: string;
}

/** A list that might be too large for a proxy is sent in parts, one after another. */
export function partOf(ids: string[], tick: number): string[] {
  const characters = ids.reduce((sum, id) => sum + id.length, 0);
  const parts = Math.min(PARTS_MAX, Math.ceil(characters / PART_CHARACTERS));
  if (parts <= 1) return ids;
  const sumOf = (id: string): number => Buffer.from(id).reduce((sum, byte) => sum + byte, tick);
  return ids.filter((id) => sumOf(id) % parts === 0);
}

export class LeaseList {
  readonly #words: Int32Array;
  readonly #starting: Buffer;
  readonly #text: Buffer;
  #count = 0;

  constructor(readonly memory = new SharedArrayBuffer(HEADER_BYTES + BYTES_MAX)) {
    this.#words = new Int32Array(memory, 0, 4);
    this.#starting = Buffer.from(memory, WORD_BYTES, STARTING_BYTES_MAX);
    this.#text = Buffer.from(memory, HEADER_BYTES);
  }

  /** Changes with each `replace`, and so shows that the event loop is alive. */
  get revision(): number {
    return Atomics.load(this.#words, REVISION);
  }

  /** Counts the lease thread's periods of RENEW_MS, and so stands still in a paused process. */
  get ticks(): number {
    return Atomics.load(this.#words, TICKS);
  }

  tick(): void {
    Atomics.add(this.#words, TICKS, 1);
  }

  /** The turn whose handlers have not yielded yet, or "". If the loop blocks, that is the cause. */
  get starting(): string {
    return this.#starting.toString("latin1", 0, Atomics.load(this.#words, STARTING_LENGTH));
  }

  set starting(id: string) {
    const fits = id !== "" && id.length <= STARTING_BYTES_MAX;
    Atomics.store(this.#words, STARTING_LENGTH, fits ? this.#starting.write(id, "latin1") : 0);
  }

  replace(destination: Destination, ids: string[]): void {
    Atomics.add(this.#words, REVISION, 1);
    const length = this.#text.write([JSON.stringify(destination), ...ids].join("\n"));
    Atomics.store(this.#words, LENGTH, length);
    Atomics.add(this.#words, REVISION, 1);
    this.#count = ids.length;
  }

  /** Returns false if the list is new or full, and must be replaced. */
  append(ids: string[]): boolean {
    const length = Atomics.load(this.#words, LENGTH);
    const text = `\n${ids.join("\n")}`;
    this.#count += ids.length;
    if (length === 0 || this.#count > IDS_MAX || length + text.length > BYTES_MAX) return false;
    Atomics.store(this.#words, LENGTH, length + this.#text.write(text, length, "latin1"));
    return true;
  }

  /** Undefined if it is new, or is being replaced. */
  read(): { destination: Destination; ids: string[] } | undefined {
    const { revision } = this;
    const text = this.#text.toString("utf8", 0, Atomics.load(this.#words, LENGTH));
    const [first = "", ...ids] = text.split("\n");
    if (revision % 2 !== 0 || this.revision !== revision || first === "") return undefined;
    return { destination: JSON.parse(first) as Destination, ids };
  }
}
