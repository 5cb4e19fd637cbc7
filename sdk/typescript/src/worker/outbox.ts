// The results that a worker has not delivered yet, and how many of them fit into one request.

export interface Finished {
  id: string;
  text: string;
  /** The first result, if there are several. */
  first?: string;
  /** How often a proxy has found it too large on its own. */
  rejections?: number;
  /** Only for an append: drops its run. */
  abandon?: () => void;
}

const TURNS_MAX = 4096;
/** Proxies often accept 1 MiB. */
const CHARACTERS_MAX = 512 * 1024;
const CHARACTERS_MIN = 16 * 1024;
const REJECTIONS_MAX = 3;

/** `results` are JSON objects, separated by commas. */
function finished(id: string, results: string): Finished {
  return { id, text: `{"id":${JSON.stringify(id)},"results":[${results}]}` };
}

function appended(id: string, append: string, abandon?: () => void): Finished {
  return { id, text: `{"id":${JSON.stringify(id)},"append":${append}}`, abandon };
}

export function finishedMember(batch: Finished[]): string {
  return batch.length > 0 ? `,"finished":[${batch.map((one) => one.text).join()}]` : "";
}

export class Outbox {
  waiting: Finished[] = [];
  #charactersMax = CHARACTERS_MAX;

  add(id: string, results: string, firstLength: number): void {
    const added = finished(id, results);
    if (firstLength < results.length) added.first = results.slice(0, firstLength);
    this.waiting.push(added);
  }

  addAppend(id: string, append: string, abandon?: () => void): void {
    this.waiting.push(appended(id, append, abandon));
  }

  take(): Finished[] {
    let count = 0;
    let characters = 0;
    for (const { text } of this.waiting) {
      characters += text.length;
      if (count > 0 && (characters > this.#charactersMax || count === TURNS_MAX)) break;
      count++;
    }
    return this.waiting.splice(0, count);
  }

  putBack(batch: Finished[]): void {
    this.waiting.unshift(...batch);
  }

  /** After a delivery, because the proxy's limit may have been raised. */
  grow(): void {
    this.#charactersMax = Math.min(CHARACTERS_MAX, this.#charactersMax * 65 / 64);
  }

  /**
   * For a batch that was too large. A result that cannot be sent even alone becomes an error, or
   * its actor would wait for ever. Returns that error.
   */
  shrink(batch: Finished[]): string | undefined {
    const size = batch.reduce((sum, one) => sum + one.text.length, 0);
    // Then something else was too large, or the proxy is misconfigured.
    if (size < CHARACTERS_MIN) return undefined;
    this.#charactersMax = Math.max(CHARACTERS_MIN, Math.min(this.#charactersMax, size / 2));
    const [only] = batch;
    if (!only || batch.length > 1) return undefined;
    // The other items run again.
    if (only.first) batch[0] = finished(only.id, only.first);
    only.rejections = (only.rejections ?? 0) + 1;
    if (only.first || only.rejections < REJECTIONS_MAX) return undefined;
    const error = `its result and state have ${Buffer.byteLength(only.text)} bytes as JSON, ` +
      "which a proxy rejects with status 413; raise the proxy's limit for request bodies to 16 MiB";
    const stuck = { records: [{ kind: "end", phase: "stuck", error }], release: true };
    only.abandon?.();
    batch[0] = only.abandon
      ? appended(only.id, JSON.stringify(stuck))
      : finished(only.id, JSON.stringify({ error }));
    return error;
  }
}
