// The row of the map that shows the server's outage: the absent nodes, the groups that lacked a
// leader, the pause of writes, and the repair of replicas. It infers nothing.
import { t } from "../language.js";
import { date, duration, h, number } from "../page.js";

/** @typedef {import("../overview.js").Overview} Overview */
/**
 * @typedef {{id: number, state: "unreachable" | "back" | "removed", since_ms: number | null,
 * absent_ms: number | null}} AbsentNode
 */
/**
 * @typedef {{nodes: AbsentNode[], reachable: number[], majority: boolean, leaderless: number,
 * recovered: number | null, new_leaders: {id: number, count: number}[], longest_pause_ms: number |
 * null, replicas_rebuilt: number, replicas_left: number}} Outage
 */

/**
 * @param {string} look good, warn, bad or plain
 * @param {string} title
 * @param {...import("../page.js").Child} details
 */
const step = (look, title, ...details) =>
  h("li", { class: look }, h("b", {}, title), h("div", { class: "dim" }, details));

/** @param {AbsentNode} absent */
function nodeStep({ id: node, state, since_ms: sinceMs, absent_ms: absentMs }) {
  if (state === "back") {
    const absence = absentMs !== null && t("failover.for", { absence: duration(absentMs) });
    return step("good", t("failover.back", { node }), absence);
  }
  if (state === "removed") return step("plain", t("failover.removed", { node }));
  const since = sinceMs !== null && t("failover.since", { time: date(sinceMs) });
  return step("bad", t("failover.down", { node }), since);
}

/** @param {Outage} outage */
function leaderStep({ recovered, new_leaders: leaders }) {
  if (!recovered) return null;
  const nodes = leaders.map(({ id, count }) => t("failover.share", { id, count: number(count) }));
  return step(
    "good",
    t("failover.recovered", { count: number(recovered) }),
    t("failover.to", { nodes: nodes.join(", ") }),
  );
}

/** @param {Outage} outage */
function pauseStep({ majority, leaderless, recovered, longest_pause_ms: pauseMs }) {
  if (leaderless > 0 && !majority) {
    return step("bad", t("failover.noMajority"), t("failover.noMajorityWhy"));
  }
  if (leaderless > 0) {
    const waiting = t("failover.leaderless", { count: number(leaderless) });
    return step("bad", t("failover.paused"), waiting);
  }
  if (recovered === 0) return step("good", t("failover.noPause"));
  return (
    pauseMs !== null &&
    step("good", t("failover.pause", { pause: duration(pauseMs) }), t("failover.pauseWhy"))
  );
}

/**
 * @param {Outage} outage
 * @param {Overview} overview
 */
function repairStep(outage, { placement, total, nodes }) {
  const { replicas_rebuilt: rebuilt, replicas_left: left } = outage;
  const all = rebuilt + left;
  // Without a majority, this node cannot know what the others have rebuilt.
  if (all === 0 || !outage.majority) return null;
  if (placement === "disabled") {
    return step("plain", t("failover.notRebuilt"), t("failover.noPlacement"));
  }
  const title = t("failover.rebuilt", { count: number(rebuilt), all: number(all) });
  if (left === 0) return step("good", title, t("failover.whole"));
  const isDelayed = placement === "running" && !nodes.some(({ lost }) => lost);
  const whyNot = t(isDelayed ? "failover.delayed" : "failover.waiting");
  return step(
    "warn",
    title,
    h("progress", { max: all, value: rebuilt, "aria-label": title }),
    total.moving > 0 ? t("failover.moving", { count: total.moving }) : whyNot,
  );
}

/**
 * @param {Outage} outage
 * @param {Overview} overview
 */
export const failoverSteps = (outage, overview) =>
  outage.nodes.length > 0 &&
  h(
    "ol",
    { class: "failover", "aria-label": t("failover") },
    outage.nodes.map(nodeStep),
    leaderStep(outage),
    pauseStep(outage),
    repairStep(outage, overview),
  );

/**
 * The overview waits for a node that hangs, so it may be seconds older than the outage, and still
 * have that node as a working leader.
 * @param {import("../overview.js").NodeShare[]} nodes
 * @param {Outage} outage
 */
export const nodesDuring = (nodes, outage) =>
  nodes.map((node) => {
    const absent = outage.nodes.find(({ id }) => id === node.id);
    const isOutdated = node.state === "up" && absent?.state === "unreachable";
    return isOutdated ? { ...node, state: "down", leaders: 0 } : node;
  });

/**
 * The groups that a node has taken over. None once the nodes are back, because leaders then return.
 * @param {Outage} outage
 * @param {number} node
 */
export function leadersGained({ nodes, reachable, new_leaders: leaders }, node) {
  const lasts = nodes.some(({ state }) => state === "unreachable") && reachable.includes(node);
  return lasts ? (leaders.find(({ id }) => id === node)?.count ?? 0) : 0;
}
