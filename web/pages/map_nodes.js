// Draws the nodes of the map by zone, each with its replicas: by name, or as squares if they are
// too many to read.
import { linkTo } from "../address.js";
import { t } from "../language.js";
import { h, number, tag } from "../page.js";
import { healthTag } from "./findings.js";
import { sizeOf } from "./group_lists.js";

/** @typedef {import("../overview.js").NodeShare} NodeShare */
/** @typedef {import("../overview.js").GroupRow} GroupRow */
/** @typedef {keyof typeof ROLES} Role */

const ROLES = /** @type {const} */ ({
  leads: "replica.leads",
  follows: "replica.follows",
  arrives: "replica.arrives",
  leaves: "replica.leaves",
  fails: "replica.fails",
});
const SQUARES_MAX = 320;

/**
 * Undefined if the node has no replica of the group.
 * @param {GroupRow} group
 * @param {NodeShare} node
 * @returns {Role | undefined}
 */
function roleIn(group, { id, state }) {
  if (group.out_of_service?.includes(id)) return "fails";
  if (group.leaving?.includes(id)) return "leaves";
  if (group.arriving?.includes(id)) return "arrives";
  if (group.leader === id && state === "up") return "leads";
  if (!group.voters.includes(id) && !group.learners?.includes(id)) return undefined;
  // Learners are never listed as out of service, because a group is whole without them.
  return state === "up" ? "follows" : "fails";
}

/**
 * The role of each square. Rounds up, so that a single move is visible among thousands of replicas.
 * @param {NodeShare} node
 * @param {number} scale replicas per square
 * @returns {Role[]}
 */
function squaresOf({ state, replicas, leaders, arriving, leaving }, scale) {
  /**
   * @param {Role} role
   * @param {number} count
   */
  const run = (role, count) => Array(Math.ceil(Math.max(0, count) / scale)).fill(role);
  if (state !== "up") return [...run("fails", replicas), ...run("arrives", arriving)];
  return [
    ...run("leads", leaders),
    ...run("follows", replicas - leaders - leaving),
    ...run("leaves", leaving),
    ...run("arrives", arriving),
  ];
}

/**
 * @param {NodeShare} node
 * @param {number} gain the groups that it has taken over in an outage
 * @param {HTMLElement} replicas
 */
function nodeCard(node, gain, replicas) {
  const { id, state, weight } = node;
  const isUp = state === "up";
  /**
   * @param {string} label
   * @param {number} count
   * @param {import("../page.js").Child} [change]
   */
  const figure = (label, count, change) =>
    h("div", {}, h("b", {}, number(count)), change, h("div", { class: "dim" }, label));
  const gained = gain > 0 && h("span", { class: "gained" }, ` +${number(gain)}`);
  // The size adds up the node's groups, which grow without it while it is away.
  const notes = [isUp && sizeOf(node), weight > 1 && t("map.weight", { weight })];
  return h(
    "div",
    { class: "card holder", "data-node": id, "data-state": state },
    h(
      "h3",
      {},
      t("node", { id }),
      healthTag(state),
      node.joining && tag("warn", t("placement.joining")),
      node.lost && !isUp && tag("warn", t("placement.lost")),
      node.draining && tag("warn", t("placement.draining")),
    ),
    h(
      "div",
      { class: "figures" },
      figure(t("map.leaders"), node.leaders, gained),
      figure(t("map.replicas"), node.replicas),
    ),
    replicas,
    h("p", { class: "dim" }, notes.filter(Boolean).join(" · ")),
  );
}

/** Remembers its last picture, so that it can highlight the replicas whose role has changed. */
export class NodeMap {
  /** @type {Map<string, Role>} by node, and the name of a group or the number of a square */
  #before = new Map();
  /** @type {Map<string, Role>} */
  #now = new Map();

  /**
   * @param {NodeShare[]} nodes
   * @param {GroupRow[] | null} named null to draw all replicas as squares
   * @param {(node: NodeShare) => number} gainOf
   */
  draw(nodes, named, gainOf) {
    [this.#before, this.#now] = [this.#now, new Map()];
    const most = Math.max(1, ...nodes.map((node) => node.replicas + node.arriving));
    const scale = [1, 2, 5, 10, 20, 50, 100].find((each) => most <= each * SQUARES_MAX) ?? 200;
    /** @param {NodeShare} node */
    const cardOf = (node) => {
      const replicas = named
        ? this.#names(node, named)
        : this.#squares(node.id, squaresOf(node, scale));
      return nodeCard(node, gainOf(node), replicas);
    };
    const zones = [...new Set(nodes.map((node) => node.zone))].sort();
    /** @param {string} zone */
    const zoneOf = (zone) => {
      const own = nodes.filter((node) => node.zone === zone);
      return h(
        "section",
        { class: "zone", style: `--nodes: ${own.length}` },
        zones.some(Boolean) && h("h2", {}, zone ? t("zone", { zone }) : t("zone.none")),
        h("div", {}, own.map(cardOf)),
      );
    };
    return [
      h("div", { class: "zones" }, zones.map(zoneOf)),
      h(
        "p",
        { class: "legend dim" },
        Object.entries(ROLES).map(([role, text]) =>
          h("span", {}, h("i", { class: `square ${role}` }), t(text)),
        ),
        !named && scale > 1 && h("span", {}, t("map.scale", { count: scale })),
      ),
    ];
  }

  /**
   * @param {string} key
   * @param {Role} role
   */
  #classOf(key, role) {
    this.#now.set(key, role);
    return this.#before.size > 0 && this.#before.get(key) !== role ? `${role} changed` : role;
  }

  /**
   * @param {NodeShare} node
   * @param {GroupRow[]} groups
   */
  #names(node, groups) {
    /** @param {GroupRow} group */
    const chip = (group) => {
      const role = roleIn(group, node);
      if (!role) return null;
      const key = `${node.id} ${group.name}`;
      const properties = {
        class: `replica ${this.#classOf(key, role)}`,
        href: linkTo("group", [group.name]),
        title: t(ROLES[role]),
        "aria-label": `${group.name}, ${t(ROLES[role])}`,
        "data-focus": key,
      };
      return h("a", properties, group.name);
    };
    return h("div", { class: "chips" }, groups.map(chip));
  }

  /**
   * @param {number} id
   * @param {Role[]} roles
   */
  #squares(id, roles) {
    const squares = roles.map((role, at) =>
      h("i", { class: `square ${this.#classOf(`${id} #${at}`, role)}` }),
    );
    return h("div", { class: "squares", "aria-hidden": "true" }, squares);
  }
}
