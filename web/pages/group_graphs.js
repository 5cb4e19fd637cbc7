// Live graphs for each Raft group: writes, latency and lag. Independent of pages.
import { Graph } from "../graph.js";
import { t } from "../language.js";

/** @typedef {{writes: Graph, latency: Graph, lag: Graph, commit: number, at: number}} Watched */

/** @type {Map<string, Watched>} */
const groups = new Map();

/**
 * On the leader, how many entries the slowest member is behind; elsewhere, how many this node has
 * not applied.
 * @param {any} group
 */
export function lagOf(group) {
  // A new leader reports 0 for a member that has not responded to it.
  const behind = group.members.map((/** @type {any} */ member) =>
    member.match ? group.last - member.match : 0,
  );
  return Math.max(0, group.commit - group.applied, ...(group.role === "leader" ? behind : []));
}

/**
 * @param {any[]} data as the node reports them now
 * @param {number} [now]
 */
export function record(data, now = performance.now()) {
  for (const group of data) {
    let watched = groups.get(group.name);
    if (!watched) {
      watched = {
        writes: new Graph(t("graph.writes"), "/s"),
        latency: new Graph(t("graph.latency"), "ms"),
        lag: new Graph(t("graph.lag"), ""),
        commit: group.commit,
        at: now,
      };
      groups.set(group.name, watched);
    }
    const seconds = (now - watched.at) / 1000;
    watched.writes.add(seconds > 0 ? Math.max(0, group.commit - watched.commit) / seconds : 0);
    watched.latency.add(group.apply_longest_ms);
    watched.lag.add(lagOf(group));
    Object.assign(watched, { commit: group.commit, at: now });
  }
}

/** @param {string} name */
export const graphsOf = (name) => groups.get(name);
