// One Raft group as its leader sees it: its quota and channels, each member's progress, leadership
// transfer, and the last changes of leader.
import { linkTo } from "../address.js";
import { cluster, Rejection } from "../api.js";
import { graphCards } from "../graph.js";
import { t } from "../language.js";
import { knownKinds, loadOverview } from "../overview.js";
import { card, date, duration, h, long, notice, number, table, tag } from "../page.js";
import { groupsIn, healthTag, nodeState } from "./findings.js";
import { callsOf } from "./group_calls.js";
import { graphsOf, record } from "./group_graphs.js";
import { sizeOf } from "./group_lists.js";
import { transfersOf } from "./group_transfer.js";
import { useOf } from "./group_use.js";
import {
  canBecomeLeader,
  isUnresponsive,
  leaderChangesOf,
  loadReplicas,
  viewOf,
} from "./group_view.js";

/** @typedef {import("./group_view.js").GroupView} GroupView */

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
 * @param {(id: number) => HTMLElement} transferButton
 */
function memberRow(view, member, transferButton) {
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
      canBecomeLeader(view, member) && transferButton(member.id),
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
    loadOverview({ of: name.split(":")[0], name, limit: 1 }),
    cluster.nodes(),
  ]);
  const [group] = overview.groups;
  if (group?.name !== name) return null;
  const holders = group.voters.map((id) => ({
    id,
    address: nodes.find((node) => node.id === id)?.address,
    state: overview.nodes.find((node) => node.id === id)?.state,
  }));
  return { holders, leader: group.leader };
}

/**
 * Links only to the nodes that are up.
 * @param {string} name
 * @param {{holders: {id: number, address?: string, state?: string}[], leader: number | null}} group
 */
const holdersTable = (name, { holders, leader }) => [
  holders.some(({ state }) => state === "up")
    ? notice(t("group.elsewhere"))
    : notice(t("group.unreachable"), true),
  table(
    t("members"),
    [t("state"), t("node.head"), t("role")],
    holders.map(({ id, address, state }) => ({
      class: state === "down" && "bad",
      cells: [
        healthTag(state),
        state === "up" && address
          ? h("a", { href: `//${address}/console/${linkTo("group", [name])}` }, t("node", { id }))
          : t("node", { id }),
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
  const transfers = transfersOf(name, refresh);
  const crumbs = h("p", { class: "crumbs" }, h("a", { href: linkTo("groups") }, t("groups")));
  /** @type {number | undefined} */
  let self;
  const size = h("span", { class: "estimate" }, "–");
  let isEstimating = false;
  /** @param {string} [of] the group's kind or app */
  const estimateSize = async (of = "") => {
    if (isEstimating) return;
    isEstimating = true;
    const overview = await loadOverview({ of, name, limit: 1 }).catch(() => null);
    size.textContent = overview?.groups[0] ? sizeOf(overview.groups[0]) : "–";
    isEstimating = false;
  };
  return {
    title: name,
    frame: () => [crumbs, h("h1", {}, name), calls.element],
    concerns: (finding) => groupsIn(finding).includes(name),
    isSecondary: ({ group, groups = [] }) => group !== name || groups.length > 1,
    load: async () => {
      self ??= Number((await cluster.node()).id);
      const [{ local, absence }, activity] = await Promise.all([
        findReplica(name),
        loadReplicas(name),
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
      // Not awaited, because the overview waits for a node that hangs.
      if (!view.group.quota?.size_max) estimateSize(view.group.app);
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
        transfers.note(view),
        useOf(group),
        !group.quota?.size_max &&
          h(
            "p",
            { class: "dim" },
            [t("group.estimate"), " ", size],
            group.kind && [" · ", t("quota.none", { name })],
          ),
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
          group.members.map((/** @type {any} */ each) => memberRow(view, each, transfers.button)),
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
          group.channels && card(t("channels.queued"), number(group.channels.queued)),
          versionCard(version),
          card(t("group.exceptions"), number(exceptions), exceptions > 0),
        ),
      ];
    },
  };
}
