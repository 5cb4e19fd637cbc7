// Shows what several pages say about the nodes: which are catching up, which learners are
// unavailable, and how the nodes are protected.
import { health } from "../health.js";
import { t } from "../language.js";
import { h, number, tag } from "../page.js";

/** @typedef {[string, import("../language.js").TextKey]} Look */

/** @type {Record<string, Look>} by --tls-mode */
const TLS = {
  off: ["warn", "protection.noTls"],
  accept: ["warn", "protection.tlsOptional"],
  dial: ["warn", "protection.tlsOptional"],
  nodes: ["warn", "protection.tlsNodes"],
  all: ["good", "protection.tls"],
};

/**
 * @param {import("../health.js").Protection} protection
 * @returns {Look}
 */
function authentication({ auth, auth_clients: checksClients }) {
  if (!auth) return ["warn", "protection.noAuth"];
  return checksClients ? ["good", "protection.auth"] : ["warn", "protection.authHttp"];
}

/** A tag names its nodes, unless every node has reported the same setting. */
export function protectionTags() {
  const { nodes } = health.verdict;
  /** @param {(protection: import("../health.js").Protection) => Look | undefined} lookOf */
  const tagsOf = (lookOf) => {
    const known = nodes.flatMap(({ id, protection }) => {
      const look = protection && lookOf(protection);
      return look ? [{ id, look: look[0], text: t(look[1]) }] : [];
    });
    return [...Map.groupBy(known, ({ text }) => text)].map(([text, same]) => {
      const names = same.map(({ id }) => t("node", { id })).join(", ");
      const isEverywhere = same.length === nodes.length;
      return tag(same[0].look, isEverywhere ? text : t("protection.on", { text, nodes: names }));
    });
  };
  const tags = [...tagsOf(authentication), ...tagsOf(({ tls_mode: mode }) => TLS[mode])];
  const unreported = nodes.filter((node) => !node.protection).map(({ id }) => t("node", { id }));
  const unknown = t("protection.on", { text: t("unknown"), nodes: unreported.join(", ") });
  return (
    tags.length > 0 &&
    h(
      "div",
      { class: "protection" },
      h("div", { class: "dim" }, t("protection")),
      h("div", { class: "chips" }, tags, unreported.length > 0 && tag("plain", unknown)),
    )
  );
}

/**
 * If no group is missing a replica, all replicas on the nodes that are down are learners.
 * @param {import("../overview.js").Overview} overview
 */
export function lostLearnersNote({ total, nodes }) {
  const down = nodes.filter(({ state }) => state === "down");
  const count = down.reduce((sum, { replicas }) => sum + replicas, 0);
  return (
    total.missing_replica === 0 &&
    count > 0 &&
    h("p", { class: "dim" }, t("groups.lostLearners", { count: number(count) }))
  );
}

/**
 * One notice for all nodes, because a rebuild gives each healthy node replicas that are behind.
 * @param {import("../overview.js").NodeShare[]} nodes
 */
export function catchingUpNotice(nodes) {
  const behind = nodes.filter((node) => node.catching_up > 0);
  const names = behind.map(({ id }) => t("node", { id })).join(", ");
  const entries = behind.reduce((sum, node) => sum + (node.entries_behind ?? 0), 0);
  const isKnown = behind.every((node) => node.entries_behind !== null);
  return (
    behind.length > 0 &&
    h(
      "p",
      { class: "notice busy catching-up" },
      t("catchingUp", { nodes: names }),
      isKnown && [" ", t("catchingUp.entries", { count: number(entries) })],
    )
  );
}
