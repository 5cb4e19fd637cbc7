// Shows the parts of the overview that several pages share: counts, kinds, rows and rankings.
import { linkTo } from "../address.js";
import { t } from "../language.js";
import { bytes, card, h, long, number, table, tag } from "../page.js";
import { quotaText } from "./group_use.js";

/** @typedef {import("../overview.js").GroupRow} GroupRow */

/** @param {number | null} perSecond null until the server has two samples */
export const rate = (perSecond) => (perSecond === null ? "–" : `${number(perSecond)} /s`);

/**
 * Only its leader measures a group, so a sum may be incomplete.
 * @param {{bytes: number, unmeasured?: number | boolean}} measured
 */
export function sizeOf({ bytes: count, unmeasured }) {
  if (!unmeasured) return bytes(count);
  return count > 0 ? `≥ ${bytes(count)}` : "–";
}

/** @param {string} name */
export const groupLink = (name) =>
  h("a", { href: linkTo("group", [name]), "data-focus": name }, long(name));

/**
 * The choices of the parameter `only`.
 * @returns {[string, string][]}
 */
export const conditions = () => [
  ["", t("groups.all")],
  ["missing_replica", t("groups.missing")],
  ["leaderless", t("groups.leaderless")],
  ["moving", t("groups.moving")],
];

/**
 * @param {import("../overview.js").Counts} counts
 * @param {(only: string) => string} listOf the address of the groups behind a count
 */
export function countCards(counts, listOf = (only) => linkTo("map", [], { only })) {
  /**
   * @param {number} count
   * @param {string} only
   */
  const link = (count, only) =>
    count > 0 ? h("a", { href: listOf(only), "data-focus": `only ${only}` }, number(count)) : "0";
  const { groups, missing_replica: missing, leaderless, moving } = counts;
  return [
    card(t("groups.count"), link(groups, "")),
    card(t("groups.missing"), link(missing, "missing_replica"), missing > 0),
    card(t("groups.leaderless"), link(leaderless, "leaderless"), leaderless > 0),
    card(t("groups.moving"), link(moving, "moving")),
  ];
}

/** @param {import("../overview.js").NamedCounts[]} kinds */
export const kindsSection = (kinds) =>
  kinds.length > 0 && [
    h("h2", {}, t("kinds")),
    table(
      t("kinds"),
      [
        t("kinds.name"),
        `#${t("groups")}`,
        `#${t("kinds.missing")}`,
        `#${t("kinds.leaderless")}`,
        `#${t("size")}`,
        `#${t("graph.writes")}`,
      ],
      kinds.map((kind) => ({
        cells: [
          h("a", { href: linkTo("kind", [kind.name]), "data-focus": kind.name }, kind.name),
          ...[kind.groups, kind.missing_replica, kind.leaderless].map((count) => number(count)),
          sizeOf(kind),
          rate(kind.writes_per_second),
        ],
      })),
      "",
    ),
  ];

/** @param {GroupRow} group */
function leaderOf({ leader, leaderless }) {
  if (leader !== null) return t("node", { id: leader });
  return leaderless ? tag("bad", t("group.noLeader")) : "–";
}

/** @param {GroupRow} group */
function votersOf({ voters, out_of_service: failed, arriving = [], catching_up: behind }) {
  /** @param {number} id */
  const voter = (id) => {
    if (failed?.includes(id)) {
      return h("s", { class: "replica fails", title: t("replica.fails") }, id);
    }
    return behind?.includes(id)
      ? h("span", { class: "replica behind", title: t("member.probed") }, id)
      : h("span", { class: "replica" }, id);
  };
  return h(
    "div",
    { class: "chips" },
    voters.map(voter),
    arriving.map((id) =>
      h("span", { class: "replica arrives", title: t("replica.arrives") }, `+${id}`),
    ),
  );
}

/**
 * @param {GroupRow[]} groups
 * @param {string} empty
 * @param {(name: string) => import("../page.js").Child} [actionsOf]
 */
export function groupsTable(groups, empty, actionsOf) {
  const hasQuotas = groups.some((group) => group.quota);
  return table(
    t("groups"),
    [
      t("group.name"),
      t("group.leader"),
      t("group.voters"),
      `#${t("size")}`,
      `#${t("graph.writes")}`,
      ...(hasQuotas ? [t("quota")] : []),
      ...(actionsOf ? [t("actions")] : []),
    ],
    groups.map((group) => ({
      cells: [
        groupLink(group.name),
        leaderOf(group),
        votersOf(group),
        sizeOf(group),
        rate(group.writes_per_second),
        ...(hasQuotas ? [quotaText(group.quota)] : []),
        ...(actionsOf ? [actionsOf(group.name)] : []),
      ],
    })),
    empty,
  );
}

/**
 * Of each ranking, the first group.
 * @typedef {{busiest?: GroupRow, largest?: GroupRow, fullest?: GroupRow, unmeasured: number}}
 * TopGroups
 */

/**
 * @param {import("../overview.js").Overview} overview
 * @param {string} [of] the kind or app that was selected, which `total` ignores
 * @returns {TopGroups}
 */
export const topGroupsOf = ({ busiest, largest, fullest, total, kinds, apps }, of) => ({
  busiest: busiest[0],
  largest: largest[0],
  fullest: fullest[0],
  unmeasured: ([...kinds, ...apps].find(({ name }) => name === of) ?? total).unmeasured,
});

/**
 * A group of unknown size may be larger than all that are ranked.
 * @param {string} title of a ranking by size
 * @param {number} unmeasured the number of such groups
 */
export const sizeRankingTitle = (title, unmeasured) =>
  unmeasured > 0 ? t("top.partial", { title, count: number(unmeasured) }) : title;

/** @param {TopGroups} top */
export function topGroupsSection({ busiest, largest, fullest, unmeasured }) {
  const bySize = sizeRankingTitle(t("top.largest"), unmeasured);
  const rows = [
    busiest && [t("top.busiest"), groupLink(busiest.name), rate(busiest.writes_per_second)],
    largest && [bySize, groupLink(largest.name), sizeOf(largest)],
    fullest && [t("kind.fullest"), groupLink(fullest.name), quotaText(fullest.quota)],
  ].flatMap((cells) => (cells ? [{ cells }] : []));
  return (
    rows.length > 0 && [
      h("h2", {}, t("top")),
      table(t("top"), [t("top.measure"), t("group.name"), `#${t("value")}`], rows, ""),
    ]
  );
}
