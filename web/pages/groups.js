// The cluster's groups in total and by kind, and this node's replicas: leaders, terms and activity.
import { linkTo } from "../address.js";
import { cluster } from "../api.js";
import { t } from "../language.js";
import { loadOverview } from "../overview.js";
import { card, h, number, table, tag } from "../page.js";
import { graphsOf, record } from "./group_graphs.js";
import { countCards, groupLink, kindsSection } from "./group_lists.js";

/** @type {Map<string, [string, import("../language.js").TextKey]>} */
const ROLES = new Map([
  ["leader", ["good", "leader"]],
  ["follower", ["plain", "member.follower"]],
  ["pre_candidate", ["warn", "member.candidate"]],
  ["candidate", ["warn", "member.candidate"]],
  ["unregistered", ["bad", "group.notRunning"]],
]);

/** @param {string} role */
function roleOf(role) {
  const [look, text] = ROLES.get(role) ?? [];
  return tag(look ?? "plain", t(text ?? "unknown"));
}

/** @param {any} group */
function leaderOf(group) {
  if (!group.available) return tag("bad", t("group.notRunning"));
  return group.leader ? t("node", { id: group.leader.id }) : tag("plain", t("unknown"));
}

/**
 * Omits the values that change with every write; the graphs show those.
 * @param {any} group
 */
const shownOf = ({ name, available, leader, term, role, members }) => ({
  name,
  available,
  leader,
  term,
  role,
  members: members.map((/** @type {any} */ { id, voter }) => ({ id, voter })),
});

/**
 * @param {import("../overview.js").Overview} overview
 * @param {number} self
 */
const totals = ({ total, kinds, nodes }, self) => [
  h(
    "div",
    { class: "cards" },
    countCards(total),
    card(t("groups.led"), number(nodes.find(({ id }) => id === self)?.leaders ?? 0)),
  ),
  kindsSection(kinds),
];

/** @returns {import("../page.js").Page} */
export function groupsPage() {
  /** @param {any} group */
  const row = (group) => ({
    cells: [
      leaderOf(group),
      groupLink(group.name),
      graphsOf(group.name)?.writes.element,
      graphsOf(group.name)?.latency.element,
      graphsOf(group.name)?.lag.element,
      number(group.term),
      roleOf(group.role),
      group.members
        .map((/** @type {any} */ m) => (m.voter ? String(m.id) : t("group.learner", { id: m.id })))
        .join(", "),
    ],
  });
  return {
    title: t("groups"),
    frame: () => [h("h1", {}, t("groups"))],
    concerns: (finding) => finding.group !== null,
    isSecondary: () => true,
    load: async () => {
      const [{ node, groups }, overview] = await Promise.all([
        cluster.groups(),
        loadOverview({ limit: 0 }),
      ]);
      record(groups);
      return { node, overview, groups: groups.map(shownOf) };
    },
    show: ({ node, overview, groups }) => [
      totals(overview, node),
      h("h2", {}, t("groups.local", { id: node })),
      h(
        "p",
        { class: "dim" },
        overview.kinds.length > 0 && `${t("kinds.summed")} `,
        h("a", { href: linkTo("map") }, t("map.all")),
      ),
      table(
        t("groups"),
        [
          t("group.leader"),
          t("group.name"),
          t("graph.writes"),
          t("graph.latency"),
          t("graph.lag"),
          `#${t("group.term")}`,
          t("group.role"),
          t("members"),
        ],
        groups.map(row),
        t("groups.none"),
      ),
    ],
  };
}
