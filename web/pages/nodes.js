// The nodes of the cluster with their replicas, disks and uptime, and this node's metrics.
import { loadActivity } from "../activity.js";
import { cluster } from "../api.js";
import { graphCards } from "../graph.js";
import { health } from "../health.js";
import { t } from "../language.js";
import { loadOverview } from "../overview.js";
import { ago, bytes, card, date, h, long, number, place, table, tag } from "../page.js";
import { changesOf } from "./changes.js";
import { healthTag, nodeState } from "./findings.js";
import { metricValue, writeGraphs } from "./metrics.js";
import { catchingUpNotice, protectionTags } from "./node_notes.js";

/** @type {[string, import("../language.js").TextKey, (value: number) => string][]} */
const METRICS = [
  ["troupe_client_memory_bytes", "metric.clients", bytes],
  ["troupe_http_connections", "metric.connections", number],
  ["troupe_group_pending_proposals", "metric.pending", number],
  ["troupe_health_probes_waiting", "metric.probes", number],
  ["troupe_push_subscriptions", "metric.subscriptions", number],
];

/**
 * Empty if the node has not reported its disk.
 * @param {{disk_free_bytes: number | null, disk_bytes: number | null}} [disk]
 */
const freeSpace = (disk) =>
  disk?.disk_bytes
    ? t("metric.of", { free: bytes(disk.disk_free_bytes ?? 0), all: bytes(disk.disk_bytes) })
    : "";

/**
 * @param {{id: number, address: string, peer: string, lostAt?: number, replicas?: string, leaders?:
 * string, disk: string, uptime?: string}} node
 * @param {number} own the ID of this node
 */
function nodeRow({ id, address, peer, lostAt, replicas, leaders, disk, uptime }, own) {
  const { state, version, commit, zone } = nodeState(id) ?? {};
  // As after a restart: a node knows that it runs, but this one cannot reach it yet.
  const isUnreported =
    state === "up" &&
    health.verdict.findings.some(({ kind, node }) => kind === "not_examined" && node === id);
  return {
    class: state === "down" && "bad",
    cells: [
      isUnreported ? tag("warn", t("node.unreported")) : healthTag(state),
      h("span", place(`node ${id}`), t(id === own ? "node.this" : "node", { id })),
      zone ? long(zone) : "–",
      replicas,
      leaders,
      disk && h("span", { class: "unbroken" }, disk),
      state === "down" && lostAt ? t("node.lastSeen", { time: date(lostAt) }) : uptime,
      [version, commit && h("div", { class: "mono dim unbroken" }, commit)],
      [
        h("a", { href: `//${address}/console/#/nodes`, class: "mono" }, long(address)),
        h("div", { class: "mono dim" }, long(peer)),
      ],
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
    isSecondary: ({ kind }) => kind === "node_down",
    load: async () => {
      const [nodes, own, room, metrics, overview, activity] = await Promise.all([
        cluster.nodes(),
        cluster.node(),
        cluster.room(),
        cluster.metrics(),
        loadOverview({ limit: 0 }),
        loadActivity(),
      ]);
      graphs = writeGraphs(metrics);
      const losses = activity ? changesOf(activity).filter((c) => c.kind === "disconnect") : [];
      return {
        own: own.id,
        version: own.version,
        nodes: nodes.map(({ id, address, peer }) => {
          const share = overview.nodes.find((node) => node.id === id);
          const uptime = activity?.nodes.find((node) => node.id === id)?.uptime_ms;
          return {
            id,
            address,
            peer,
            lostAt: losses.find(({ value }) => value === String(id))?.time_ms,
            replicas: share && number(share.replicas),
            leaders: share && number(share.leaders),
            disk: freeSpace(share),
            uptime: uptime && ago(0, uptime),
          };
        }),
        shares: overview.nodes.filter((node) => node.catching_up > 0),
        memory: bytes(room.memory_bytes),
        disk: freeSpace(room),
        values: METRICS.map(([name]) => metricValue(metrics, name)),
      };
    },
    show: (data) => [
      catchingUpNotice(data.shares),
      table(
        t("nodes"),
        [
          t("state"),
          t("node.head"),
          t("node.zone"),
          `#${t("node.replicas")}`,
          `#${t("node.leaders")}`,
          t("node.disk"),
          t("node.uptime"),
          t("version"),
          t("node.addresses"),
        ],
        data.nodes.map((/** @type {any} */ node) => nodeRow(node, data.own)),
        "",
      ),
      data.nodes.length > 1 && h("p", { class: "dim" }, t("nodes.others")),
      protectionTags(),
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
