// The cluster's groups as GET /admin/v1/overview sums them up. Independent of pages.
import { cluster } from "./api.js";

/**
 * @typedef {{groups: number, missing_replica: number, leaderless: number, moving: number, bytes:
 * number, unmeasured: number, writes_per_second: number | null}} Counts
 */
/** @typedef {Counts & {name: string}} NamedCounts of a kind or an app */
/**
 * @typedef {{size_max?: number | null, size?: number, size_exact?: boolean, write_rate_max?: number
 * | null, write_rate?: number}} Quota
 */
/**
 * @typedef {{name: string, kind?: string, app?: string, leader: number | null, voters: number[],
 * learners?: number[], out_of_service?: number[], arriving?: number[], leaving?: number[], move?:
 * string, leaderless?: boolean, bytes: number, writes_per_second: number | null, catching_up?:
 * number[], quota?: Quota, unmeasured?: boolean}} GroupRow
 */
/**
 * @typedef {{id: number, state: string, zone: string, weight: number, joining: boolean, draining:
 * boolean, lost: boolean, replicas: number, leaders: number, arriving: number, leaving: number,
 * bytes: number, disk_bytes: number | null, disk_free_bytes: number | null, catching_up: number,
 * entries_behind: number | null, unmeasured: number}} NodeShare
 */
/** @typedef {{reason: string, node: number | null, count: number, groups: string[]}} Wait */
/**
 * @typedef {{placement: string, replicas: number, current: boolean, total: Counts, kinds:
 * NamedCounts[], apps: NamedCounts[], waits: Wait[], nodes: NodeShare[], matching: number, groups:
 * GroupRow[], largest: GroupRow[], busiest: GroupRow[], fullest: GroupRow[]}} Overview
 */
/**
 * @typedef {{of?: string, name?: string, contains?: string, only?: string, offset?: number, limit:
 * number}} Selection
 */

/**
 * The kinds that any page has seen. A finding has the name of a kind in its field `app`.
 * @type {Set<string>}
 */
export const knownKinds = new Set();

/**
 * Each call surveys all nodes, so a page makes one per refresh.
 * @param {Selection} selection
 * @returns {Promise<Overview>}
 */
export async function loadOverview(selection) {
  const overview = await cluster.overview(selection);
  for (const { name } of overview.kinds) knownKinds.add(name);
  return overview;
}
