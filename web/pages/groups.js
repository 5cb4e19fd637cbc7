// Raft groups as this node sees them: leaders, terms and activity.
import { linkTo } from "../address.js";
import { cluster } from "../api.js";
import { t } from "../language.js";
import { card, h, long, notice, number, table, tag } from "../page.js";
import { graphsOf, record } from "./group_graphs.js";
import {
  allGroups,
  hasLostLeader,
  problemTag,
  problemsOf,
  problemsTable,
} from "./group_problems.js";

/** @type {Record<string, string>} */
const ROLES = { leader: "good", follower: "plain", candidate: "warn", pre_candidate: "warn" };

/** @param {any} group */
function leaderOf(group) {
  if (!group.leader && group.problems.length > 0) return problemTag(group.problems[0].kind);
  if (!group.available) return tag("bad", t("group.restarting"));
  return group.leader ? t("node", { id: group.leader.id }) : tag("bad", t("group.noLeader"));
}

/**
 * Omits the values that change with every write; the graphs show those.
 * @param {any} group
 */
const shownOf = ({ name, available, leader, term, role, members, problems }) => ({
  name,
  available,
  leader,
  term,
  role,
  problems,
  members: members.map((/** @type {any} */ { id, voter }) => ({ id, voter })),
});

/** @returns {import("../page.js").Page} */
export function groupsPage() {
  /** @param {any} group */
  const row = (group) => ({
    class: hasLostLeader(group) && "bad",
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
    load: async () => {
      const data = await cluster.groups();
      record(data.groups);
      return {
        node: data.node,
        isPlaced: "placement" in data,
        groups: data.groups.map(shownOf),
        problems: problemsOf(allGroups(data)),
      };
    },
    show: ({ node, isPlaced, groups, problems }) => {
      const lost = groups.filter(hasLostLeader).length;
      const led = groups.filter((/** @type {any} */ g) => g.role === "leader").length;
      return [
        lost > 0 && notice(t("groups.lost", { lost, all: groups.length }), true),
        h(
          "div",
          { class: "cards" },
          card(t("groups.count"), number(groups.length)),
          card(t("groups.leaderless"), number(lost), lost > 0),
          card(t("groups.problems"), number(problems.length), problems.length > 0),
          card(t("groups.led"), number(led)),
          card(t("thisNode"), node),
        ),
        isPlaced &&
          h("p", {}, `${t("shards.local")} `, h("a", { href: linkTo("shards") }, t("shards.all"))),
        problemsTable(problems),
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
      ];
    },
  };
}
