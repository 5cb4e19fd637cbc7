// Lanes, with which the attempts of a command take effect once without a stored key. See
// docs/reference/http.md#lanes.

import type { Network } from "./network.js";

/** A shard forgets a lane after 15 minutes. A position's age and a call's timeout stay below. */
const POSITION_MS_MAX = 300_000;
export const CALL_MS_MAX = 300_000;
/** After a longer pause, the process may be one of several that were started from a snapshot. */
const PAUSE_MS_MAX = 60_000;
/** Forgetting a tenant's position costs its next command a round trip. */
const TENANTS_MAX = 10_000;

/** Has one call at a time. */
export interface Lane {
  readonly name: string;
  sequence: number;
}

export type Position = readonly [shard: number, count: number, position: number];

/** Those of one client, and so of one app. A lane may be used with any shard. */
export class Lanes {
  readonly #network: Network;
  readonly #idle: Lane[] = [];
  #usedMs = 0;
  /** By tenant, which is "" in an app without tenants, and by shard. The latest is last. */
  readonly #seen = new Map<string, { position: number; timeMs: number }[]>();

  constructor(network: Network) {
    this.#network = network;
  }

  begin(): Lane {
    const nowMs = this.#network.timeOfDay();
    if (Math.abs(nowMs - this.#usedMs) > PAUSE_MS_MAX) this.#idle.length = 0;
    this.#usedMs = nowMs;
    const lane = this.#idle.pop() ?? { name: this.#network.newKey(), sequence: 0 };
    lane.sequence++;
    return lane;
  }

  end(lane: Lane): void {
    this.#idle.push(lane);
  }

  /** Keeps the latest position and not the highest, because a restore lowers it. */
  observe([shard, count, position]: Position, tenant: string): void {
    let seen = this.#seen.get(tenant);
    if (seen?.length !== count) {
      seen = Array.from({ length: count }, () => ({ position: 0, timeMs: 0 }));
    }
    seen[shard] = { position, timeMs: this.#network.timeOfDay() };
    if (tenant) this.#seen.delete(tenant);
    this.#seen.set(tenant, seen);
    if (this.#seen.size > TENANTS_MAX) this.#seen.delete(this.#seen.keys().next().value ?? "");
  }

  forgetPositions(): void {
    this.#seen.clear();
  }

  positions(tenant: string): number[] {
    const nowMs = this.#network.timeOfDay();
    return (this.#seen.get(tenant) ?? []).map(({ position, timeMs }) =>
      (Math.abs(nowMs - timeMs) <= POSITION_MS_MAX ? position : 0));
  }
}

/** Whether an earlier attempt could run with the positions that have got this stale result. */
export function couldRun(positions: readonly number[], [shard, count]: Position,
                         body: unknown): boolean {
  if ((body as { has_position?: boolean } | undefined)?.has_position === false) return false;
  return positions.length === count ? positions[shard] !== 0 : positions.some(Boolean);
}
