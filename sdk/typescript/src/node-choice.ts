// Which of the given nodes gets the next request. The search for the leader is described in
// sdk/python/src/troupe/_network/leader_search.py.

import type { Clock } from "./clock.js";

/** The pause between searches doubles, because behind load balancers none has a lasting effect. */
const PAUSE_MS = 1000;
const PAUSE_MS_MAX = 32_000;
const PROBE_MS = 1000;

/** Sends a GET, and returns the response's body. */
export type Probe<Node> = (node: Node, path: string, timeoutMs: number) => Promise<string>;

export class NodeChoice<Node> {
  readonly #clock: Pick<Clock, "now">;
  readonly #hintsMin: number;
  #hints = 0;
  #pauseMs = PAUSE_MS;
  #nextSearchMs = -Infinity;
  current: Node;

  /** A search for the leader needs `hintsMin` responses of a node that does not lead. */
  constructor(readonly nodes: readonly Node[], clock: Pick<Clock, "now">, hintsMin = 1) {
    this.#clock = clock;
    this.#hintsMin = hintsMin;
    this.current = nodes[0] as Node;
  }

  after(node: Node, count = 1): Node {
    return this.nodes[(this.nodes.indexOf(node) + count) % this.nodes.length] ?? node;
  }

  /** Moves on to the next node, unless an earlier failure or a search has already left this one. */
  leave(failed: Node): void {
    if (failed === this.current) this.current = this.after(failed);
  }

  /**
   * For a response with the header Troupe-Forwarded. `app` is percent-encoded. It searches in the
   * background, so that no request waits for a node that is down.
   */
  seekLeader(follower: Node, app: string, probe: Probe<Node>): void {
    const now = this.#clock.now();
    if (follower !== this.current) return;
    if (++this.#hints < this.#hintsMin || now < this.#nextSearchMs) return;
    const isRepeat = now < this.#nextSearchMs + PAUSE_MS_MAX;
    this.#pauseMs = isRepeat ? Math.min(2 * this.#pauseMs, PAUSE_MS_MAX) : PAUSE_MS;
    [this.#hints, this.#nextSearchMs] = [0, now + this.#pauseMs];
    for (const node of this.nodes.filter((one) => one !== follower)) {
      probe(node, `/actors/v1?leads=${app}`, PROBE_MS).then((body) => {
        const { leads } = JSON.parse(body) as { leads?: unknown };
        if (leads === true && this.current === follower) this.current = node;
      }).catch(() => undefined);
    }
  }
}
