// Shards by zone and node, with the moves in progress and what the planner waits for.
import { linkTo } from "../address.js";
import { placement } from "../api.js";
import { t } from "../language.js";
import { bytes, card, command, h, long, notice, number, table, tag } from "../page.js";
import { filtersOf } from "./filters.js";
import { healthTag, nodeState } from "./findings.js";

/** @typedef {import("../language.js").TextKey} TextKey */

const SHARDS_PER_NODE_MAX = 48;
const ROWS_MAX = 50;
const NAMES_MAX = 5;

/**
 * The modes, states and reasons that the server reports.
 * @type {Record<string, TextKey>}
 */
const TERMS = {
  disabled: "placement.disabled",
  running: "placement.running",
  paused: "placement.paused",
  joining: "placement.joining",
  lost: "placement.lost",
  node_lost: "move.nodeLost",
  node_draining: "move.nodeDraining",
  requested: "move.requested",
  voter_count: "move.voterCount",
  zone_spread: "move.zoneSpread",
  load: "move.load",
  missing_voter: "move.missingVoter",
  misplaced: "move.misplaced",
  placement_paused: "wait.paused",
  too_few_reports: "wait.tooFewReports",
  half_down: "wait.halfDown",
  node_down: "wait.nodeDown",
  no_leader: "group.noLeader",
  move_limit: "wait.moveLimit",
  cooldown: "wait.cooldown",
  no_spare_node: "wait.noSpareNode",
  no_node_in_zones: "wait.noNodeInZones",
  unsupported_version: "wait.unsupportedVersion",
  no_disk_space: "wait.noDiskSpace",
  target_retiring: "wait.targetRetiring",
};

/** @param {string} term */
const textOf = (term) => (Object.hasOwn(TERMS, term) ? t(TERMS[term]) : term);

/** @param {number[]} ids */
const nodeList = (ids) => ids.map((id) => t("node", { id })).join(", ");

/** @param {string} name */
const groupLink = (name) => h("a", { href: linkTo("group", [name]) }, long(name));

/** @param {number} count that are not shown */
const more = (count) => count > 0 && h("span", { class: "dim" }, t("shards.more", { count }));

/**
 * @param {any} shard
 * @param {number} id of a node that holds it
 */
function shardChip(shard, id) {
  /** @type {[string, TextKey]} */
  let role = ["follows", "shard.follows"];
  if (shard.leader === id) role = ["leads", "shard.leads"];
  if (shard.move?.to.includes(id)) role = ["arrives", "shard.arrives"];
  if (shard.leaving.includes(id)) role = ["leaves", "shard.leaves"];
  const properties = {
    class: `shard ${role[0]}`,
    href: linkTo("group", [shard.name]),
    title: t(role[1]),
    "aria-label": `${shard.name}, ${t(role[1])}`,
    "data-focus": `${id} ${shard.name}`,
  };
  return h("a", properties, shard.name);
}

/**
 * @param {any} node
 * @param {any[]} shards
 */
function nodeCard(node, shards) {
  const held = shards.filter((shard) =>
    [shard.voters, shard.learners, shard.leaving].some((ids) => ids.includes(node.id)),
  );
  if (held.length > SHARDS_PER_NODE_MAX) held.sort((a, b) => Number(!a.move) - Number(!b.move));
  const { shards: count, leaders, size, weight } = node;
  return h(
    "div",
    { class: "card holder", "data-node": node.id },
    h(
      "h3",
      {},
      t("node", { id: node.id }),
      healthTag(nodeState(node.id)?.state),
      ["joining", "lost"].includes(node.state) && tag("warn", textOf(node.state)),
      node.draining && tag("warn", t("placement.draining")),
    ),
    h("p", { class: "dim" }, t("shards.held", { count, leaders: leaders ?? "?", size, weight })),
    h(
      "div",
      { class: "chips" },
      held.slice(0, SHARDS_PER_NODE_MAX).map((shard) => shardChip(shard, node.id)),
      more(held.length - SHARDS_PER_NODE_MAX),
    ),
  );
}

/**
 * @param {any[]} nodes
 * @param {any[]} shards
 */
const zones = (nodes, shards) =>
  [...new Set(nodes.map((node) => node.zone))].sort().map((zone) =>
    h(
      "section",
      { class: "zone" },
      h("h2", {}, zone ? t("zone", { zone }) : t("zone.none")),
      nodes.filter((node) => node.zone === zone).map((node) => nodeCard(node, shards)),
    ),
  );

const legend = () =>
  h(
    "p",
    { class: "chips" },
    h("span", { class: "shard leads" }, t("shard.leads")),
    h("span", { class: "shard follows" }, t("shard.follows")),
    h("span", { class: "shard arrives" }, t("shard.arrives")),
    h("span", { class: "shard leaves" }, t("shard.leaves")),
  );

/**
 * A titled table of limited length; nothing if there are no rows.
 * @param {TextKey} title
 * @param {string[]} heads
 * @param {import("../page.js").Child[][]} rows
 */
const listing = (title, heads, rows) =>
  rows.length > 0 && [
    h("h2", {}, t(title)),
    table(
      t(title),
      heads,
      rows.slice(0, ROWS_MAX).map((cells) => ({ cells })),
      "",
    ),
    more(rows.length - ROWS_MAX),
  ];

/** @param {any[]} groups */
const movesTable = (groups) =>
  listing(
    "moves",
    [t("group.name"), t("move.from"), t("move.to"), t("move.reason")],
    groups.map(({ name, move }) => [
      groupLink(name),
      nodeList(move.from),
      nodeList(move.to),
      textOf(move.reason),
    ]),
  );

/**
 * One row per reason and node.
 * @param {any[]} waits
 */
function waitsTable(waits) {
  /** @type {Map<string, {reason: string, node: number | null, groups: string[]}>} */
  const merged = new Map();
  for (const { reason, node, group } of waits) {
    if (reason === "move_in_progress") continue;
    const key = `${reason} ${node}`;
    if (!merged.has(key)) merged.set(key, { reason, node, groups: [] });
    if (group !== null) merged.get(key)?.groups.push(group);
  }
  return listing(
    "waits",
    [t("move.reason"), t("node.head"), t("groups")],
    [...merged.values()].map(({ reason, node, groups }) => [
      textOf(reason),
      node !== null && nodeList([node]),
      [long(groups.slice(0, NAMES_MAX).join(", ")), more(groups.length - NAMES_MAX)],
    ]),
  );
}

/**
 * Omits the values that change all the time, so that the page is rendered again only rarely.
 * @param {any} shown what GET /admin/v1/placement returns
 */
const steadyPartOf = ({ mode, replicas, current, nodes, groups }) => ({
  mode,
  replicas,
  current,
  nodes: nodes.map((/** @type {any} */ node) => ({
    ...node,
    size: bytes(node.bytes ?? 0),
    bytes: null,
    disk_free_bytes: null,
  })),
  groups: groups.map((/** @type {any} */ group) => ({
    ...group,
    move: group.move && { ...group.move, age_ms: null },
    caught_up: null,
    bytes: null,
  })),
});

/** @param {any} data */
function showPlacement({ mode, replicas, current, nodes, groups, waits, search }) {
  /** @type {any[]} */
  const all = groups;
  const shards = all.filter((group) => group.app !== null);
  const moving = all.filter((group) => group.move);
  /** @param {any[]} some */
  const found = (some) => some.filter((group) => group.name.includes(search));
  const isDisabled = mode === "disabled";
  return [
    !current && notice(t("placement.stale"), true),
    h(
      "div",
      { class: "cards" },
      card(t("placement"), textOf(mode)),
      card(t("shards.count"), number(shards.length)),
      !isDisabled && card(t("shards.replicas"), number(replicas)),
      card(t("moves.count"), number(moving.length)),
    ),
    isDisabled &&
      h(
        "div",
        { class: "step" },
        h("p", {}, t("placement.disabledWhy")),
        command("troupectl placement enable"),
      ),
    movesTable(found(moving)),
    waitsTable(waits),
    h("div", { class: "zones" }, zones(nodes, found(shards))),
    legend(),
  ];
}

/**
 * @param {string[]} _
 * @param {import("../page.js").Context} context
 * @returns {import("../page.js").Page}
 */
export function shardsPage(_, context) {
  const filters = filtersOf(context);
  return {
    title: t("shards"),
    frame: () => [
      h("h1", {}, t("shards")),
      h("div", { class: "bar" }, filters.text(t("shards.name"), "name")),
    ],
    concerns: (finding) => finding.group !== null,
    load: async () => {
      const shown = await placement.show();
      const waits = shown.mode === "disabled" ? [] : (await placement.plan()).waits;
      return { ...steadyPartOf(shown), waits, search: filters.value("name") };
    },
    show: showPlacement,
  };
}
