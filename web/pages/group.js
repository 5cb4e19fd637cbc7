// One Raft group as its leader sees it: each member's progress, leadership transfer, and the last
// changes of leader.
import { linkTo } from "../address.js";
import { cluster, Rejection } from "../api.js";
import { ask } from "../dialog.js";
import { graphCards } from "../graph.js";
import { t } from "../language.js";
import { knownKinds, loadOverview } from "../overview.js";
import { button, card, date, duration, h, long, notice, number, table, tag } from "../page.js";
import { healthTag, nodeState } from "./findings.js";
import { callsOf } from "./group_calls.js";
import { graphsOf, record } from "./group_graphs.js";
import { canBecomeLeader, isUnresponsive, leaderChangesOf, viewOf } from "./group_view.js";

/** @typedef {import("./group_view.js").GroupView} GroupView */

/** The server waits a second for a node that hangs. */
const ACTIVITY_TIMEOUT_MS = 5000;

/**
 * A follower's progress as its leader reports it, or else a replica's own role.
 * @type {Map<string, [string, import("../language.js").TextKey]>}
 */
const STATES = new Map([
  ["replicate", ["good", "member.following"]],
  ["probe", ["warn", "member.probed"]],
  ["snapshot", ["busy", "member.snapshot"]],
  ["follower", ["plain", "member.follower"]],
  ["pre_candidate", ["warn", "member.candidate"]],
  ["candidate", ["warn", "member.candidate"]],
]);

/**
 * @param {string} name
 * @param {number} id
 * @param {() => void} refresh
 */
const transferButton = (name, id, refresh) =>
  button(
    t("transfer"),
    () =>
      ask({
        title: t("transfer.title", { group: name, id }),
        body: h("p", {}, t("transfer.why")),
        action: t("transfer.do"),
        done: t("transfer.begun", { id }),
        act: () => cluster.transfer(name, id),
      }).then(refresh),
    { key: `transfer ${id}` },
  );

/**
 * @param {GroupView} view
 * @param {any} member
 */
function stateOf(view, { id, state }) {
  if (isUnresponsive(view, id)) return tag("bad", t("member.unresponsive"));
  if (view.group.leader?.id === id) return tag("good", t("leader"));
  const [look, text] = STATES.get(state) ?? STATES.get(view.replicas[id]?.role) ?? [];
  return look && text ? tag(look, t(text)) : healthTag(nodeState(id)?.state);
}

/**
 * @param {GroupView} view
 * @param {any} member
 * @param {() => void} refresh
 */
function memberRow(view, member, refresh) {
  const { group } = view;
  // A new leader reports 0 for a member that has not responded to it.
  const known = member.match > 0 || (member.match === 0 && !isUnresponsive(view, member.id));
  return {
    class: isUnresponsive(view, member.id) && "bad",
    cells: [
      stateOf(view, member),
      t("node", { id: member.id }),
      h("span", { class: "mono" }, long(member.address)),
      member.voter ? t("voter") : t("learner"),
      known ? number(member.match) : "–",
      known ? number(Math.max(0, group.last - member.match)) : "–",
      canBecomeLeader(view, member) && transferButton(group.name, member.id, refresh),
    ],
  };
}

/**
 * Says whose view the page shows.
 * @param {GroupView} view
 */
function sourceNote(view) {
  const { group, source } = view;
  if (group.role === "leader") return h("p", { class: "dim" }, t("group.view", { source }));
  if (!group.leader) return notice(t("group.viewNoLeader", { source }));
  const values = { source, id: group.leader.id };
  return isUnresponsive(view, group.leader.id)
    ? notice(t("group.viewNoResponse", values))
    : h("p", { class: "dim" }, t("group.viewNoReport", values));
}

/** @param {GroupView} view */
const changesTable = (view) =>
  table(
    t("leaderChanges"),
    [
      t("leaderChanges.time"),
      t("group.term"),
      t("leaderChanges.from"),
      t("leaderChanges.to"),
      `#${t("leaderChanges.pause")}`,
    ],
    leaderChangesOf(view).map((change) => ({
      cells: [
        date(change.time_ms),
        number(change.term),
        t("node", { id: change.from }),
        t("node", { id: change.to }),
        duration(change.pause_ms),
      ],
    })),
    t("leaderChanges.none"),
  );

/** @param {{active: number, lowest: number, highest: number, pinned: number}} version */
const versionCard = (version) =>
  card(t(version.pinned > 0 ? "group.versionPinned" : "group.version", version), version.active);

/**
 * This node's replica, or the error that says why it has none.
 * @param {string} name
 * @returns {Promise<{local?: any, absence?: Rejection}>}
 */
async function findReplica(name) {
  try {
    return { local: await cluster.replica(name) };
  } catch (failure) {
    // Without a quorum in the directory, other nodes may still report the group.
    if (failure instanceof Rejection && failure.status !== 403) return { absence: failure };
    throw failure;
  }
}

/**
 * The nodes that hold a group which none of them reports. Null if there is no such group.
 * @param {string} name
 */
async function findElsewhere(name) {
  const [overview, nodes] = await Promise.all([
    loadOverview({ of: name.split(":")[0], contains: name, limit: 1 }),
    cluster.nodes(),
  ]);
  const [group] = overview.groups;
  if (group?.name !== name) return null;
  return { holders: nodes.filter(({ id }) => group.voters.includes(id)), leader: group.leader };
}

/**
 * @param {string} name
 * @param {{holders: {id: number, address: string}[], leader: number | null}} group
 */
const holdersTable = (name, { holders, leader }) => [
  notice(t("group.elsewhere")),
  table(
    t("members"),
    [t("node.head"), t("role")],
    holders.map(({ id, address }) => ({
      cells: [
        h("a", { href: `//${address}/console/${linkTo("group", [name])}` }, t("node", { id })),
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
  const crumbs = h("p", { class: "crumbs" }, h("a", { href: linkTo("groups") }, t("groups")));
  /** @type {number | undefined} */
  let self;
  return {
    title: name,
    frame: () => [crumbs, h("h1", {}, name), calls.element],
    concerns: (finding) => (finding.groups ?? [finding.group]).includes(name),
    isSecondary: ({ group, groups = [] }) => group !== name || groups.length > 1,
    load: async () => {
      self ??= Number((await cluster.node()).id);
      const [{ local, absence }, activity] = await Promise.all([
        findReplica(name),
        cluster.activity(AbortSignal.timeout(ACTIVITY_TIMEOUT_MS), name).catch(() => null),
      ]);
      if (absence?.code === "unknown_group") {
        calls.hide();
        return null;
      }
      // Not awaited, because a processor that hangs must not hide the rest.
      calls.refresh();
      if (local?.role === "unregistered") return { isUnregistered: true };
      const view = viewOf(self, local, activity);
      if (!view) {
        const elsewhere = absence?.code === "no_replica" && (await findElsewhere(name));
        if (elsewhere) return elsewhere;
        throw absence;
      }
      const { kind } = view.group;
      if (kind && crumbs.childElementCount === 1) {
        knownKinds.add(kind);
        crumbs.append(" / ", h("a", { href: linkTo("kind", [kind]) }, kind));
      }
      record([view.group]);
      // Each node has its own program, and counts its own exceptions.
      const { version, processor_exceptions: exceptions } = local ?? view.group;
      return { view, version, exceptions };
    },
    show: (data) => {
      if (data === null) return notice(t("group.none", { name }));
      if (data.holders) return holdersTable(name, data);
      if (data.isUnregistered) return notice(t("group.unregistered"));
      const { view, version, exceptions } = data;
      const { group } = view;
      const graphs = graphsOf(name);
      return [
        sourceNote(view),
        table(
          t("members"),
          [
            t("state"),
            t("node.head"),
            t("address"),
            t("role"),
            `#${t("member.has")}`,
            `#${t("member.behind")}`,
            t("actions"),
          ],
          group.members.map((/** @type {any} */ member) => memberRow(view, member, refresh)),
          t("groups.none"),
        ),
        h("h2", {}, t("leaderChanges")),
        changesTable(view),
        h("h2", {}, t("start.activity")),
        graphCards([graphs?.writes, graphs?.latency, graphs?.lag]),
        h(
          "div",
          { class: "cards" },
          card(t("group.term"), number(group.term)),
          card(t("group.committed"), number(group.commit)),
          card(t("group.applied"), number(group.applied)),
          card(t("group.last"), number(group.last)),
          card(t("group.pending"), number(group.pending)),
          versionCard(version),
          card(t("group.exceptions"), number(exceptions), exceptions > 0),
        ),
      ];
    },
  };
}
