// The course of a failover on the map: the loss of a node, the leaders that moved, the pause of
// writes, and the repair of its replicas.
import { t } from "../language.js";
import { date, duration, h, number } from "../page.js";
import { newLeadersOf } from "./changes.js";

/** @typedef {import("./changes.js").Change} Change */
/** @typedef {import("../overview.js").Overview} Overview */
/**
 * @typedef {{node: number, isDown: boolean, loss?: Change, back?: Change, election?: Change,
 * repaired: number}} Failover
 */

/** The leaders of a node that hangs can move before its connections close. */
const SAME_FAILURE_MS = 30_000;
/** A node that was cut off reports the loss of all others at about the time that they report it. */
const SAME_PARTITION_MS = 5000;
const SHOWN_AFTER_RETURN_MS = 600_000;

/**
 * @param {number} node
 * @param {boolean} isDown
 * @param {Change[]} changes
 * @returns {Failover}
 */
function failoverOf(node, isDown, changes) {
  const own = changes.filter(({ value }) => value === String(node));
  const latest = own.find(({ kind }) => kind === "disconnect");
  const back = own.find(
    ({ kind, time_ms: time }) => kind === "reconnect" && latest && time >= latest.time_ms,
  );
  // If the node is down although it has reconnected, that loss was an earlier one.
  const loss = isDown && back ? undefined : latest;
  const since = loss?.time_ms ?? back?.time_ms ?? 0;
  const until = loss ? since + SAME_FAILURE_MS : Infinity;
  const election = own.find(
    ({ kind, time_ms: first, last_ms: last }) =>
      kind === "election" && last >= since - SAME_FAILURE_MS && first <= until,
  );
  const repaired = changes
    .filter(({ kind, last_ms: last }) => kind === "repaired" && loss && last >= since)
    .reduce((sum, { count }) => sum + count, 0);
  return { node, isDown, loss, back: isDown ? undefined : back, election, repaired };
}

/**
 * One for each node that is down, or else the last one if it is recent.
 * @param {import("../overview.js").NodeShare[]} nodes
 * @param {Change[]} changes newest first
 * @param {number} now by the server's clock
 */
export function failoversOf(nodes, changes, now) {
  const down = nodes.filter(({ state }) => state === "down");
  if (down.length > 0) return down.map(({ id }) => failoverOf(id, true, changes));
  const losses = changes.filter(({ kind }) => kind === "disconnect");
  const [last] = losses
    .filter(({ time_ms: time }) => losses[0].time_ms - time < SAME_PARTITION_MS)
    .sort((a, b) => b.nodes.length - a.nodes.length);
  if (!last) return [];
  const failover = failoverOf(Number(last.value), false, changes);
  return now - (failover.back ?? last).time_ms < SHOWN_AFTER_RETURN_MS ? [failover] : [];
}

/**
 * Follows a repair from the moment at which the page first sees the node down, because the server
 * reports only what is left to do, and keeps a count only for kinds.
 */
export class RepairProgress {
  #down = "";
  /** @type {Map<number, number>} */
  #replicasBefore = new Map();
  all = 0;
  left = 0;

  /**
   * @param {Overview} overview
   * @param {Failover[]} failovers
   */
  update({ kinds, apps, nodes }, failovers) {
    const down = failovers.filter(({ isDown }) => isDown);
    const key = down.map(({ node }) => node).join();
    this.left = [...kinds, ...apps].reduce((sum, counts) => sum + counts.missing_replica, 0);
    if (key !== this.#down || key === "") {
      this.#down = key;
      this.#replicasBefore = new Map(down.length > 0 ? nodes.map((n) => [n.id, n.replicas]) : []);
      this.all = this.left + Math.max(0, ...down.map(({ repaired }) => repaired));
    }
    this.all = Math.max(this.all, this.left);
  }

  /** @param {import("../overview.js").NodeShare} node */
  rebuiltOn({ id, replicas }) {
    const added = replicas - (this.#replicasBefore.get(id) ?? replicas);
    // New groups also add replicas.
    return Math.max(0, Math.min(added, this.all - this.left));
  }
}

/**
 * @param {string} look good, warn, bad or plain
 * @param {string} title
 * @param {...import("../page.js").Child} details
 */
const step = (look, title, ...details) =>
  h("li", { class: look }, h("b", {}, title), h("div", { class: "dim" }, details));

/** @param {Failover} failover */
function lossStep({ node, isDown, loss, back }) {
  if (isDown) {
    const since = loss && t("failover.since", { time: date(loss.time_ms) });
    return step("bad", t("failover.down", { node }), since);
  }
  const absence = loss && back && duration(back.time_ms - loss.time_ms);
  return step("good", t("failover.back", { node }), absence && t("failover.for", { absence }));
}

/**
 * @param {Failover} failover
 * @param {Overview} overview
 */
function leaderSteps({ election }, { total: { leaderless } }) {
  const moved = t("failover.moved", { count: number(election?.count ?? 0) });
  const leaders = step(election ? "good" : "plain", moved, election && newLeadersOf(election));
  if (leaderless > 0) {
    const waiting = t("failover.leaderless", { count: number(leaderless) });
    return [leaders, step("bad", t("failover.paused"), waiting)];
  }
  if (!election?.pause_ms) return leaders;
  const pause = t("failover.pause", { pause: duration(election.pause_ms) });
  return [leaders, step("good", pause, t("failover.pauseWhy"))];
}

/**
 * @param {RepairProgress} progress
 * @param {Overview} overview
 */
function repairStep({ all, left }, { placement, total, nodes }) {
  if (all === 0) return null;
  if (placement === "disabled") {
    return step("plain", t("failover.notRebuilt"), t("failover.noPlacement"));
  }
  const title = t("failover.rebuilt", { count: number(all - left), all: number(all) });
  if (left === 0) return step("good", title, t("failover.whole"));
  const isDelayed = placement === "running" && !nodes.some(({ lost }) => lost);
  const whyNot = t(isDelayed ? "failover.delayed" : "failover.waiting");
  return step(
    "warn",
    title,
    h("progress", { max: all, value: all - left, "aria-label": title }),
    total.moving > 0 ? t("failover.moving", { count: total.moving }) : whyNot,
  );
}

/**
 * Repairs are not counted by lost node, so only the last row has them.
 * @param {Failover[]} failovers
 * @param {RepairProgress} progress
 * @param {Overview} overview
 */
export const failoverSteps = (failovers, progress, overview) =>
  failovers.map((failover, at) =>
    h(
      "ol",
      { class: "failover", "aria-label": t("failover") },
      lossStep(failover),
      leaderSteps(failover, overview),
      failover.isDown && at === failovers.length - 1 && repairStep(progress, overview),
    ),
  );
