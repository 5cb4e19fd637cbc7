// Combines the nodes' reports of one Raft group: the leader's view, the state of each member, and
// the last changes of leader. Independent of how they are shown.
import { cluster } from "../api.js";
import { nodeState } from "./findings.js";

/**
 * @typedef {{term: number, from: number, to: number, time_ms: number, pause_ms: number}}
 * LeaderChange
 */
/**
 * @typedef {object} GroupView
 * @property {any} group as the leader reports it, or else as this or any other node does
 * @property {number} source the node that reports it
 * @property {Record<number, any>} replicas by node
 * @property {number[]} missing the nodes that did not respond
 */

const CHANGES_MAX = 10;
/** The server waits a second for a node that hangs. */
const ACTIVITY_TIMEOUT_MS = 5000;

/**
 * The activity with each node's replica of the group, or null if the request fails.
 * @param {string} name
 */
export const loadReplicas = (name) =>
  cluster.activity(AbortSignal.timeout(ACTIVITY_TIMEOUT_MS), name).catch(() => null);

/**
 * Null if no node reports the group.
 * @param {number} self the node whose view is preferred if no leader has reported
 * @param {any} local its replica, if that is known apart from the activity
 * @param {import("../activity.js").Activity | null} activity
 * @returns {GroupView | null}
 */
export function viewOf(self, local, activity) {
  /** @type {Record<number, any>} */
  const replicas = local ? { [self]: local } : {};
  for (const { id, replica } of activity?.nodes ?? []) {
    if (replica) replicas[id] = replica;
  }
  /** @param {number} id */
  const leadingTerm = (id) => (replicas[id].role === "leader" ? replicas[id].term : 0);
  // A deposed leader may not know it yet, so the highest term counts.
  const [source] = Object.keys(replicas)
    .map(Number)
    .sort(
      (a, b) =>
        leadingTerm(b) - leadingTerm(a) ||
        replicas[b].available - replicas[a].available ||
        Number(b === self) - Number(a === self),
    );
  if (source === undefined) return null;
  return { group: replicas[source], source, replicas, missing: activity?.missing ?? [] };
}

/**
 * The leader's `active` alone would mislead. It stays true for a node that hangs while the group is
 * quiesced, and is false for a healthy one between a quorum check and the next heartbeat.
 * @param {GroupView} view
 * @param {number} id of a member
 */
export function isUnresponsive({ group, source, replicas, missing }, id) {
  // A node that others can reach is also missing if one link is down.
  if (missing.includes(id) && nodeState(id)?.state !== "up") return true;
  const member = group.members.find((/** @type {any} */ each) => each.id === id);
  return member?.active === false && replicas[id]?.leader?.id !== source;
}

/**
 * A transfer needs a leader to start it, and a voter that keeps up with the log. The progress is
 * unknown if the leader has not reported.
 * @param {GroupView} view
 * @param {any} member
 */
export const canBecomeLeader = (view, { id, voter, state }) =>
  voter &&
  ["replicate", "unknown"].includes(state) &&
  view.group.leader !== null &&
  view.group.leader.id !== id &&
  !isUnresponsive(view, view.group.leader.id) &&
  !isUnresponsive(view, id);

/**
 * Newest first. A node that was cut off measures its own absence, so a change comes from the node
 * that won the election, or else from the first that learned of it.
 * @param {GroupView} view
 * @returns {LeaderChange[]}
 */
export function leaderChangesOf({ replicas }) {
  /** @type {(LeaderChange & {isOwn: boolean})[]} */
  const all = Object.entries(replicas).flatMap(([id, { leader_changes: changes = [] }]) =>
    changes.map((/** @type {LeaderChange} */ one) => ({ ...one, isOwn: one.to === Number(id) })),
  );
  return all
    .sort((a, b) => b.term - a.term || Number(b.isOwn) - Number(a.isOwn) || a.time_ms - b.time_ms)
    .filter(({ term }, at) => term !== all[at - 1]?.term)
    .slice(0, CHANGES_MAX);
}
