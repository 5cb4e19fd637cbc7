// The cluster's recent changes: the events of all nodes as one list, newest first.
import { t } from "../language.js";
import { ago, date, h, long, number } from "../page.js";

/**
 * `nodes` have reported it.
 * @typedef {import("../activity.js").NodeEvent & {last_ms: number, nodes: number[]}} Change
 */

const CHANGES_MAX = 50;
/** Several nodes report the same event within this time. */
const SAME_EVENT_MS = 5000;
const SEEN_BY_SEVERAL = new Set(["disconnect", "reconnect", "version", "level"]);
/** As in actors/recent_events.cpp. */
const SAME_BURST_MS = 30_000;
/**
 * What happened to the groups of a kind: the texts for one group and for several.
 * @type {Map<string, import("../language.js").TextKey[]>}
 */
const OF_KINDS = new Map([
  ["created", ["change.createdOne", "change.created"]],
  ["removed", ["change.removedOne", "change.removed"]],
  ["repaired", ["change.repairedOne", "change.repaired"]],
  ["moved", ["change.movedOne", "change.moved"]],
]);
const NAMES_MAX = 3;

/**
 * Whether each node counts only its own part of such events.
 * @param {Change} change
 */
const isSummed = ({ kind }) => OF_KINDS.has(kind);

/**
 * @param {Change} change
 * @param {Change} event which ended no later
 */
const includes = (change, event) =>
  change.kind === event.kind &&
  change.value === event.value &&
  (isSummed(event)
    ? change.time_ms - event.last_ms <= SAME_BURST_MS
    : SEEN_BY_SEVERAL.has(event.kind) && change.time_ms - event.last_ms < SAME_EVENT_MS);

/**
 * @param {Change} change
 * @param {Change} event of one node
 */
function merge(change, event) {
  const [node] = event.nodes;
  change.nodes = [...new Set([...change.nodes, node])].sort((a, b) => a - b);
  change.subjects = [...new Set([...change.subjects, ...event.subjects])];
  if (!isSummed(event)) return;
  change.time_ms = Math.min(change.time_ms, event.time_ms);
  change.count += event.count;
}

/**
 * Newest first.
 * @param {import("../activity.js").Activity} activity
 */
export function changesOf({ nodes }) {
  const events = nodes.flatMap(({ id, events: own }) =>
    own.map((event) => ({ last_ms: event.time_ms, ...event, nodes: [id] })),
  );
  /** @type {Change[]} */
  const changes = [];
  for (const event of events.sort((a, b) => b.last_ms - a.last_ms)) {
    const same = changes.find((change) => includes(change, event));
    if (same) merge(same, event);
    else changes.push(event);
  }
  return changes;
}

/**
 * The changes to list. The loss of a node that is still missing stays at the top.
 * @param {import("../activity.js").Activity} activity
 */
export function recentChanges(activity) {
  const { missing, time_ms: now } = activity;
  const all = changesOf(activity);
  const losses = missing.flatMap(
    (id) => all.find(({ kind, value }) => kind === "disconnect" && value === String(id)) ?? [],
  );
  return [...new Set([...losses, ...all])].slice(0, CHANGES_MAX).map((change) => ({
    ...change,
    age:
      now - change.last_ms < 60_000
        ? t("change.now")
        : t("change.ago", { time: ago(change.last_ms, now) }),
  }));
}

/**
 * A sentence, and its details. Nothing for a kind of a newer release.
 * @param {Change} change
 * @returns {[import("../page.js").Child, string] | undefined}
 */
function wordsOf(change) {
  const { kind, value, subjects, count, nodes } = change;
  const node = nodes[0];
  const names = subjects.slice(0, NAMES_MAX).join(", ") + (subjects.length > NAMES_MAX ? ", …" : "");
  const seenBy = t("change.seenBy", { nodes: nodes.map((id) => t("node", { id })).join(", ") });
  const [one, several] = OF_KINDS.get(kind) ?? [];
  if (one && count === 1) return [t(one, { group: names }), ""];
  if (several) return [t(several, { count: number(count), kind: value }), names];
  switch (kind) {
    case "start":
      return [t("change.start", { node }), t("change.release", { version: value })];
    case "disconnect":
      return [t("change.disconnect", { node: value }), seenBy];
    case "reconnect":
      return [t("change.reconnect", { node: value }), seenBy];
    case "election":
      return [t(count > 1 ? "change.elections" : "change.election", { node, count }), names];
    case "move":
      return [h("span", { lang: "en" }, value), t("change.planner")];
    case "version":
      return [t("change.version", { version: value }), names];
    case "level":
      return [t("change.level", { level: value }), ""];
    case "command": {
      const by = t(names ? "change.commandBy" : "change.command", { user: names, node });
      return [h("code", {}, value), count > 1 ? `${by} × ${number(count)}` : by];
    }
    default:
      return undefined;
  }
}

/** @param {ReturnType<typeof recentChanges>} changes */
export const changesList = (changes) =>
  h(
    "ol",
    {
      class: "changes",
      tabindex: "0",
      "data-focus": "changes",
      "data-scrolls": true,
      "aria-label": t("changes"),
    },
    changes.map((change) => {
      const words = wordsOf(change);
      return (
        words &&
        h(
          "li",
          { "data-kind": change.kind },
          h("div", {}, words[0], h("div", { class: "dim" }, long(words[1]))),
          h("span", { class: "dim", title: date(change.last_ms) }, change.age),
        )
      );
    }),
  );
