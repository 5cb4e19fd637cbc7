// Shows the parts of the overview that several pages share: counts, kinds and rows of groups.
import { linkTo } from "../address.js";
import { t } from "../language.js";
import { bytes, card, h, long, number, table, tag } from "../page.js";

/** @typedef {import("../overview.js").GroupRow} GroupRow */

/** @param {number | null} perSecond null until the server has two samples */
export const rate = (perSecond) => (perSecond === null ? "–" : `${number(perSecond)} /s`);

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
          bytes(kind.bytes),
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
const votersOf = ({ voters, out_of_service: failed = [], arriving = [] }) =>
  h(
    "div",
    { class: "chips" },
    voters.map((id) =>
      failed.includes(id)
        ? h("s", { class: "replica fails", title: t("replica.fails") }, id)
        : h("span", { class: "replica" }, id),
    ),
    arriving.map((id) =>
      h("span", { class: "replica arrives", title: t("replica.arrives") }, `+${id}`),
    ),
  );

/**
 * @param {GroupRow[]} groups
 * @param {string} empty
 * @param {(name: string) => import("../page.js").Child} [actionsOf]
 */
export const groupsTable = (groups, empty, actionsOf) =>
  table(
    t("groups"),
    [
      t("group.name"),
      t("group.leader"),
      t("group.voters"),
      `#${t("size")}`,
      `#${t("graph.writes")}`,
      ...(actionsOf ? [t("actions")] : []),
    ],
    groups.map((group) => ({
      cells: [
        groupLink(group.name),
        leaderOf(group),
        votersOf(group),
        bytes(group.bytes),
        rate(group.writes_per_second),
        ...(actionsOf ? [actionsOf(group.name)] : []),
      ],
    })),
    empty,
  );
