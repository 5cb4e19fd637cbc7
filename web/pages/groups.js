// Raft groups as this node sees them: leaders, terms and activity.
import { linkTo } from "../address.js";
import { cluster } from "../api.js";
import { t } from "../language.js";
import { card, h, long, number, table, tag } from "../page.js";
import { graphsOf, record } from "./group_graphs.js";

/** @type {Record<string, string>} */
const ROLES = { leader: "good", follower: "plain", candidate: "warn", pre_candidate: "warn" };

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

/** @param {any[]} kinds */
const kindsTable = (kinds) =>
  kinds.length > 0 && [
    h("h2", {}, t("kinds")),
    h("p", {}, `${t("kinds.summed")} `, h("a", { href: linkTo("shards") }, t("kinds.find"))),
    table(
      t("kinds"),
      [
        t("kinds.name"),
        `#${t("kinds.replicas")}`,
        `#${t("kinds.led")}`,
        `#${t("kinds.leaderless")}`,
        `#${t("kinds.withProblem")}`,
      ],
      kinds.map(({ name, replicas, led, leaderless, with_problem }) => ({
        cells: [long(name), ...[replicas, led, leaderless, with_problem].map((n) => number(n))],
      })),
      "",
    ),
  ];

/** @returns {import("../page.js").Page} */
export function groupsPage() {
  /** @param {any} group */
  const row = (group) => ({
    cells: [
      leaderOf(group),
      h("a", { href: linkTo("group", [group.name]), "data-focus": group.name }, long(group.name)),
      graphsOf(group.name)?.writes.element,
      graphsOf(group.name)?.latency.element,
      graphsOf(group.name)?.lag.element,
      number(group.term),
      tag(ROLES[group.role] ?? "plain", group.role),
      group.members
        .map((/** @type {any} */ m) => (m.voter ? String(m.id) : t("group.learner", { id: m.id })))
        .join(", "),
    ],
  });
  return {
    title: t("groups"),
    frame: () => [h("h1", {}, t("groups"))],
    concerns: (finding) => finding.group !== null,
    load: async () => {
      const data = await cluster.groups();
      record(data.groups);
      return {
        node: data.node,
        isPlaced: "placement" in data,
        groups: data.groups.map(shownOf),
        kinds: data.kinds ?? [],
      };
    },
    show: ({ node, isPlaced, groups, kinds }) => {
      const led = groups.filter((/** @type {any} */ g) => g.role === "leader").length;
      return [
        h(
          "div",
          { class: "cards" },
          card(t("groups.count"), number(groups.length)),
          card(t("groups.led"), number(led)),
          card(t("thisNode"), node),
        ),
        isPlaced &&
          h("p", {}, `${t("shards.local")} `, h("a", { href: linkTo("shards") }, t("shards.all"))),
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
        kindsTable(kinds),
      ];
    },
  };
}
