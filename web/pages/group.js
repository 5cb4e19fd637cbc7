// One Raft group: each member's progress, and leadership transfer.
import { linkTo } from "../address.js";
import { cluster, placement } from "../api.js";
import { confirm } from "../dialog.js";
import { graphCards } from "../graph.js";
import { t } from "../language.js";
import { button, card, h, long, notice, number, table, tag } from "../page.js";
import { callsOf } from "./group_calls.js";
import { graphsOf, record } from "./group_graphs.js";

/**
 * @param {any} group
 * @param {any} member
 * @param {() => void} refresh
 */
function transferButton(group, member, refresh) {
  if (group.leader?.id === member.id || !member.voter) return null;
  return button(
    t("transfer"),
    () =>
      confirm(
        t("transfer.title", { group: group.name, id: member.id }),
        t("transfer.why"),
        t("transfer.do"),
        () => cluster.transfer(group.name, member.id),
      ).then(refresh),
    { key: `transfer ${member.id}` },
  );
}

/**
 * @param {any} group
 * @param {any} member
 */
function stateOf(group, member) {
  if (group.leader?.id === member.id) return tag("good", t("leader"));
  if (group.role !== "leader" || member.match === null) return tag("plain", t("unknown"));
  return member.active === false ? tag("bad", t("member.unresponsive")) : tag("plain", member.state);
}

/**
 * @param {any} group
 * @param {any} member
 * @param {() => void} refresh
 */
function memberRow(group, member, refresh) {
  const known = group.role === "leader" && member.match !== null;
  return {
    class: known && member.active === false && group.leader?.id !== member.id && "bad",
    cells: [
      stateOf(group, member),
      t("node", { id: member.id }),
      h("span", { class: "mono" }, long(member.address)),
      member.voter ? t("voter") : t("learner"),
      known ? number(member.match) : "",
      known ? number(Math.max(0, group.last - member.match)) : "",
      transferButton(group, member, refresh),
    ],
  };
}

/** @param {{active: number, lowest: number, highest: number, pinned: number}} version */
const versionCard = (version) =>
  card(t(version.pinned > 0 ? "group.versionPinned" : "group.version", version), version.active);

/**
 * The nodes that hold a shard which this node does not; null if there is no such shard.
 * @param {string} name
 */
async function findElsewhere(name) {
  const [{ groups }, nodes] = await Promise.all([placement.show(), cluster.nodes()]);
  const shard = groups.find((/** @type {any} */ group) => group.name === name);
  if (!shard?.app) return null;
  const holders = nodes
    .map((/** @type {any} */ node) => ({ id: Number(node.extendInfo.nodeId), at: node.address }))
    .filter((/** @type {{id: number}} */ { id }) => shard.voters.includes(id));
  return { holders, leader: shard.leader };
}

/**
 * @param {string} name
 * @param {{holders: {id: number, at: string}[], leader: number | null}} shard
 */
const holdersTable = (name, { holders, leader }) => [
  notice(t("shards.elsewhere")),
  table(
    t("members"),
    [t("node.head"), t("kind")],
    holders.map(({ id, at }) => ({
      cells: [
        h("a", { href: `//${at}/console/${linkTo("group", [name])}` }, t("node", { id })),
        id === leader ? tag("good", t("leader")) : t("voter"),
      ],
    })),
    "",
  ),
];

/**
 * @param {string[]} parts
 * @param {import("../page.js").Context} context
 * @returns {import("../page.js").Page}
 */
export function groupPage([name], { refresh }) {
  const calls = callsOf(name);
  return {
    title: name,
    frame: () => [
      h("p", { class: "crumbs" }, h("a", { href: linkTo("groups") }, t("groups"))),
      h("h1", {}, name),
      calls.element,
    ],
    concerns: (finding) => (finding.groups ?? [finding.group]).includes(name),
    load: async () => {
      const data = await cluster.groups(name);
      record(data.groups);
      // Not awaited: without a leader a query blocks, and that is when the rest matters most.
      calls.refresh();
      const stored = [...data.groups, ...(data.unregistered ?? [])];
      const local = stored.find((/** @type {any} */ group) => group.name === name);
      return local ?? (data.placement ? findElsewhere(name) : null);
    },
    show: (group) => {
      if (group === null) return notice(t("group.none"));
      if (group.holders) return holdersTable(name, group);
      if (group.role === "unregistered") return notice(t("group.unregistered"));
      const graphs = graphsOf(name);
      return [
        graphCards([graphs?.writes, graphs?.latency, graphs?.lag]),
        h(
          "div",
          { class: "cards" },
          card(t("group.term"), number(group.term)),
          card(t("group.committed"), number(group.commit)),
          card(t("group.applied"), number(group.applied)),
          card(t("group.last"), number(group.last)),
          card(t("group.pending"), number(group.pending)),
          versionCard(group.version),
          card(
            t("group.exceptions"),
            number(group.processor_exceptions),
            group.processor_exceptions > 0,
          ),
        ),
        table(
          t("members"),
          [
            t("state"),
            t("node.head"),
            t("address"),
            t("kind"),
            `#${t("member.has")}`,
            `#${t("member.behind")}`,
            t("actions"),
          ],
          group.members.map((/** @type {any} */ member) => memberRow(group, member, refresh)),
          t("groups.none"),
        ),
        group.role !== "leader" &&
          group.leader &&
          h("p", { class: "dim" }, t("group.askLeader", { id: group.leader.id })),
      ];
    },
  };
}
