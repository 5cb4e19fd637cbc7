// The nodes of the cluster, and this node's metrics.
import { cluster } from "../api.js";
import { graphCards } from "../graph.js";
import { t } from "../language.js";
import { bytes, card, date, h, long, number, place, table } from "../page.js";
import { healthTag, nodeState } from "./findings.js";
import { metricValue, writeGraphs } from "./metrics.js";

/** @type {[string, import("../language.js").TextKey, (value: number) => string][]} */
const METRICS = [
  ["troupe_client_memory_bytes", "metric.clients", bytes],
  ["troupe_http_connections", "metric.connections", number],
  ["troupe_group_pending_proposals", "metric.pending", number],
  ["troupe_health_probes_waiting", "metric.probes", number],
  ["troupe_push_subscriptions", "metric.subscriptions", number],
];

/**
 * @param {{id: number, address: string, peer: string, seen: string}} node
 * @param {number} own the ID of this node
 */
function nodeRow({ id, address, peer, seen }, own) {
  const { state, version, commit, zone } = nodeState(Number(id)) ?? {};
  return {
    class: state === "down" && "bad",
    cells: [
      healthTag(state),
      h("span", place(`node ${id}`), t(id === own ? "node.this" : "node", { id })),
      long(zone || "–"),
      version,
      commit && h("span", { class: "mono" }, commit),
      h("a", { href: `//${address}/console/#/nodes`, class: "mono" }, long(address)),
      h("span", { class: "mono" }, long(peer)),
      seen,
    ],
  };
}

/** @returns {import("../page.js").Page} */
export function nodesPage() {
  /** @type {import("../graph.js").Graph[]} */
  let graphs = [];
  return {
    title: t("nodes"),
    frame: () => [h("h1", {}, t("nodes"))],
    concerns: (finding) => finding.node !== null,
    load: async () => {
      const [nodes, own, room, metrics] = await Promise.all([
        cluster.nodes(),
        cluster.node(),
        cluster.room(),
        cluster.metrics(),
      ]);
      graphs = writeGraphs(metrics);
      return {
        own: own.id,
        version: own.version,
        nodes: nodes.map((/** @type {any} */ { state, address, extendInfo }) => ({
          address,
          id: extendInfo.nodeId,
          peer: extendInfo.raftAddress,
          seen: state === "UP" ? "" : date(extendInfo.lastRefreshTime),
        })),
        memory: bytes(room.memory_bytes),
        disk:
          room.disk_free_bytes === null
            ? ""
            : t("metric.of", {
                free: bytes(room.disk_free_bytes),
                all: bytes(room.disk_bytes ?? 0),
              }),
        values: METRICS.map(([name]) => metricValue(metrics, name)),
      };
    },
    show: (data) => [
      table(
        t("nodes"),
        [
          t("state"),
          t("node.head"),
          t("node.zone"),
          t("version"),
          t("node.commit"),
          t("node.http"),
          t("node.peer"),
          t("node.lastSeen"),
        ],
        data.nodes.map((/** @type {any} */ node) => nodeRow(node, data.own)),
        "",
      ),
      data.nodes.length > 1 && h("p", { class: "dim" }, t("nodes.others")),
      h("h2", {}, t("node.metrics", { id: data.own, version: data.version })),
      h(
        "div",
        { class: "cards" },
        card(t("metric.memory"), data.memory),
        card(t("metric.disk"), data.disk),
      ),
      graphCards(graphs),
      table(
        t("nodes"),
        [t("metric"), `#${t("value")}`],
        METRICS.flatMap(([, label, shape], at) =>
          data.values[at] === null ? [] : [{ cells: [t(label), shape(data.values[at])] }],
        ),
        "",
      ),
    ],
  };
}
