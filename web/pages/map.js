// The map: where the replicas and leaders are, the course of a failover, and why the planner waits.
import { loadActivity, writeGraphsOfCluster } from "../activity.js";
import { linkTo } from "../address.js";
import { cluster } from "../api.js";
import { graphCards } from "../graph.js";
import { t } from "../language.js";
import { loadOverview } from "../overview.js";
import { card, command, h, long, notice, number, table } from "../page.js";
import { filtersOf } from "./filters.js";
import { conditions, countCards, groupLink } from "./group_lists.js";
import { failoverSteps, leadersGained, nodesDuring } from "./map_failover.js";
import { NodeMap } from "./map_nodes.js";
import { catchingUpNotice, lostLearnersNote } from "./node_notes.js";

/** @typedef {import("../language.js").TextKey} TextKey */
/** @typedef {import("../overview.js").Overview} Overview */

/** With more groups, the map draws squares. */
const NAMED_MAX = 24;
/** Hundreds of small groups are repaired within seconds, which the usual refresh would miss. */
const REPAIR_REFRESH_MS = 400;
/** With more groups, surveys that frequent would slow the repair down. */
const REPAIR_REFRESH_GROUPS_MAX = 2000;

/**
 * The modes and reasons that the server reports.
 * @type {Record<string, TextKey>}
 */
const TERMS = {
  disabled: "placement.disabled",
  running: "placement.running",
  paused: "placement.paused",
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

/**
 * A titled table; nothing if there are no rows.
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
      rows.map((cells) => ({ cells })),
      "",
    ),
  ];

/** @param {import("../overview.js").GroupRow[]} groups */
const movesTable = (groups) =>
  listing(
    "moves",
    [t("group.name"), t("move.from"), t("move.to"), t("move.reason")],
    groups.flatMap(({ name, move, leaving = [], arriving = [] }) =>
      move ? [[groupLink(name), nodeList(leaving), nodeList(arriving), textOf(move)]] : [],
    ),
  );

/** @param {import("../overview.js").Wait[]} waits */
const waitsTable = (waits) =>
  listing(
    "waits",
    [t("move.reason"), t("node.head"), t("groups")],
    waits.map(({ reason, node, count, groups }) => [
      textOf(reason),
      node !== null && nodeList([node]),
      [
        count > 0 ? long(groups.join(", ")) : "–",
        count > groups.length &&
          h("span", { class: "dim" }, t("groups.more", { count: number(count - groups.length) })),
      ],
    ]),
  );

/**
 * @param {Overview} overview
 * @param {string} chosen
 */
function scopeLinks({ kinds, apps }, chosen) {
  const names = [...kinds, ...apps].map(({ name }) => name);
  /** @param {string} of */
  const link = (of) =>
    h(
      "a",
      { href: linkTo("map", [], { of }), "aria-current": of === chosen, "data-focus": `of ${of}` },
      of || t("groups.all"),
    );
  return names.length > 0 && h("nav", { class: "chips scopes" }, ["", ...names].map(link));
}

/** @param {Overview} overview */
const placementHint = ({ placement, kinds, apps }) =>
  placement === "disabled" &&
  kinds.length + apps.length > 0 &&
  h(
    "div",
    { class: "step" },
    h("p", {}, t("placement.disabledWhy")),
    command("troupectl placement enable"),
  );

/** @param {Overview} overview */
const isRepairNear = ({ placement, total, nodes }) =>
  placement === "running" &&
  total.groups <= REPAIR_REFRESH_GROUPS_MAX &&
  (total.moving > 0 || (total.missing_replica > 0 && nodes.some(({ lost }) => lost)));

/**
 * @param {string[]} _
 * @param {import("../page.js").Context} context
 * @returns {import("../page.js").Page}
 */
export function mapPage(_, context) {
  const filters = filtersOf(context);
  const map = new NodeMap();
  const of = filters.value("of");

  /** @param {{overview: Overview, outage: import("./map_failover.js").Outage}} data */
  const show = ({ overview, outage }) => {
    const { kinds, apps, total, nodes, groups, matching } = overview;
    const counts = [...kinds, ...apps].find(({ name }) => name === of) ?? total;
    const isFiltered = Boolean(filters.value("name") || filters.value("only"));
    const named = isFiltered || matching <= NAMED_MAX ? groups : null;
    /**
     * The outage is not counted by kind or app.
     * @param {import("../overview.js").NodeShare} node
     */
    const gainOf = ({ id }) => (of ? 0 : leadersGained(outage, id));
    const shown = { count: groups.length, all: number(matching) };
    return [
      !overview.current && notice(t("placement.stale"), true),
      scopeLinks(overview, of),
      h(
        "div",
        { class: "cards" },
        countCards(counts, (only) => linkTo("map", [], { of, only })),
        card(t("placement"), textOf(overview.placement)),
      ),
      failoverSteps(outage, overview),
      isFiltered && h("p", { class: "dim" }, t("map.matching", shown)),
      catchingUpNotice(nodes),
      lostLearnersNote(overview),
      map.draw(nodesDuring(nodes, outage), named, gainOf),
      graphCards(writeGraphsOfCluster),
      placementHint(overview),
      named && movesTable(named),
      waitsTable(overview.waits),
    ];
  };

  return {
    title: t("map"),
    frame: () => [
      h(
        "div",
        { class: "bar titled" },
        h("h1", {}, t("map")),
        filters.text(t("groups.name"), "name"),
        filters.choice(t("groups.only"), "only", conditions()),
      ),
    ],
    concerns: (finding) => finding.group !== null,
    isSecondary: () => true,
    load: async () => {
      const selection = { of, contains: filters.value("name"), only: filters.value("only") };
      const [overview, outage] = await Promise.all([
        loadOverview({ ...selection, limit: NAMED_MAX }),
        cluster.outage(),
        loadActivity(),
      ]);
      return { overview, outage, selection };
    },
    refreshMs: ({ overview }) => (isRepairNear(overview) ? REPAIR_REFRESH_MS : null),
    show,
  };
}
