// What the cluster is doing: turns the nodes' totals into graphs, for the cluster and each app, and
// keeps their recent events. Independent of pages.
import { cluster } from "./api.js";
import { Graph } from "./graph.js";
import { t } from "./language.js";
import { h } from "./page.js";

/** @typedef {{calls: number[], errors: number, backlog: number}} Totals */
/**
 * @typedef {{kind: string, time_ms: number, value: string, subjects: string[], count: number,
 * last_ms?: number}} NodeEvent
 */
/**
 * @typedef {{id: number, uptime_ms: number, total: Totals, apps: Record<string, Totals>, events:
 * NodeEvent[], writes: number[], replica?: any}} NodeActivity
 */
/**
 * @typedef {{time_ms: number, bounds_ms: number[], nodes: NodeActivity[], missing: number[]}}
 * Activity
 */
/** @typedef {{calls: Graph, latency: Graph, errors: Graph, backlog: Graph}} Graphs */

/** A page also loads after each keystroke in a filter, and a rate needs a longer interval. */
const INTERVAL_MIN_MS = 1000;
/** After a longer pause, such as on another page, the graphs start again. */
const INTERVAL_MAX_MS = 15000;
const TIMEOUT_MS = 5000;
/** In place of an app's name. */
export const WHOLE_CLUSTER = "";

/** The writes of all groups, and their latency. */
export const writeGraphsOfCluster = [
  new Graph(t("graph.writes"), "/s"),
  new Graph(t("graph.writeP99"), "ms"),
];
/** @type {Map<string, Graphs>} */
const graphs = new Map();
/** @type {Activity | null} */
let latest = null;
let askedAt = -Infinity;

/**
 * @param {string} app
 * @returns {Graphs}
 */
export function activityGraphs(app) {
  const found = graphs.get(app) ?? {
    calls: new Graph(t("graph.calls"), "/s"),
    latency: new Graph(t("graph.p99"), "ms"),
    errors: new Graph(t("graph.errors"), "/s", "errors"),
    backlog: new Graph(t("graph.backlog"), ""),
  };
  graphs.set(app, found);
  return found;
}

/** Names the nodes whose calls the graphs omit, if there are any. */
export function missingNodesNote() {
  const nodes = latest?.missing.map((id) => t("node", { id })).join(", ");
  return nodes ? h("p", { class: "dim" }, t("start.missing", { nodes })) : null;
}

/** @param {number[]} values */
const sum = (values) => values.reduce((total, value) => total + value, 0);

/**
 * Interpolates within a bucket, as Prometheus does. Null without calls.
 * @param {number[]} counts one more than `bounds`
 * @param {number[]} bounds
 */
function percentile99(counts, bounds) {
  let rank = 0.99 * sum(counts);
  if (rank === 0) return null;
  for (const [at, upper] of bounds.entries()) {
    const lower = bounds[at - 1] ?? 0;
    if (rank <= counts[at]) return lower + ((upper - lower) * rank) / counts[at];
    rank -= counts[at];
  }
  return bounds[bounds.length - 1];
}

/**
 * @param {string} app
 * @param {Activity} now
 * @param {Activity} before
 */
function addPoints(app, now, before) {
  /** @param {NodeActivity} node */
  const totalsOf = (node) =>
    app === WHOLE_CLUSTER ? node.total : new Map(Object.entries(node.apps)).get(app);
  const rates = Array.from({ length: now.bounds_ms.length + 1 }, () => 0);
  let [errors, backlog] = [0, 0];
  for (const node of now.nodes) {
    const totals = totalsOf(node);
    backlog += totals?.backlog ?? 0;
    const earlier = before.nodes.find(({ id }) => id === node.id);
    const base = earlier && totalsOf(earlier);
    // A restarted node, or an app that was created again, counts from 0.
    if (!totals || !base || node.uptime_ms <= earlier.uptime_ms) continue;
    const seconds = (node.uptime_ms - earlier.uptime_ms) / 1000;
    totals.calls.forEach((count, at) => {
      rates[at] += Math.max(0, count - base.calls[at]) / seconds;
    });
    errors += Math.max(0, totals.errors - base.errors) / seconds;
  }
  const shown = activityGraphs(app);
  shown.calls.add(sum(rates));
  shown.latency.add(percentile99(rates, now.bounds_ms));
  shown.errors.add(errors);
  shown.backlog.add(backlog);
}

/**
 * @param {Activity} now
 * @param {Activity} before
 */
function addWritePoints(now, before) {
  const rates = Array.from({ length: now.bounds_ms.length + 1 }, () => 0);
  for (const { id, writes, uptime_ms: uptime } of now.nodes) {
    const earlier = before.nodes.find((node) => node.id === id);
    const base = earlier?.writes;
    if (!base || uptime <= earlier.uptime_ms) continue;
    writes.forEach((count, at) => {
      rates[at] += (1000 * Math.max(0, count - base[at])) / (uptime - earlier.uptime_ms);
    });
  }
  const [writes, latency] = writeGraphsOfCluster;
  writes.add(sum(rates));
  latency.add(percentile99(rates, now.bounds_ms));
}

/**
 * Adds a point to each graph. Null if the node does not report its activity.
 * @returns {Promise<Activity | null>}
 */
export async function loadActivity() {
  const interval = performance.now() - askedAt;
  if (interval < INTERVAL_MIN_MS && latest) return latest;
  askedAt = performance.now();
  const now = await cluster.activity(AbortSignal.timeout(TIMEOUT_MS)).catch(() => null);
  const before = latest;
  latest = now;
  if (now && before && interval < INTERVAL_MAX_MS) {
    const apps = new Set(now.nodes.flatMap((node) => Object.keys(node.apps)));
    for (const app of [WHOLE_CLUSTER, ...apps]) addPoints(app, now, before);
    addWritePoints(now, before);
    return now;
  }
  const ofCalls = [...graphs.values()].flatMap((each) => Object.values(each));
  for (const graph of [...writeGraphsOfCluster, ...ofCalls]) {
    // No figure may stay on the screen as if it were current.
    if (interval < INTERVAL_MAX_MS) graph.add(null);
    else graph.clear();
  }
  return now;
}
