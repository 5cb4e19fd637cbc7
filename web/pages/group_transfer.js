// Transfers a group's leadership and follows the outcome, because a node responds as soon as the
// transfer has begun.
import { cluster, Failure } from "../api.js";
import { ask } from "../dialog.js";
import { t } from "../language.js";
import { button, h, notice } from "../page.js";
import { loadReplicas, viewOf } from "./group_view.js";

/** A leader gives up a transfer after one election timeout, which is usually a second. */
const OUTCOME_TIMEOUT_MS = 10_000;
const PAUSE_MS = 100;

/**
 * Resolves with the term in which the node leads.
 * @param {string} name of the group
 * @param {number} id
 * @returns {Promise<number>}
 */
async function transfer(name, id) {
  await cluster.transfer(name, id);
  const end = performance.now() + OUTCOME_TIMEOUT_MS;
  while (performance.now() < end) {
    const { group, source } = viewOf(id, undefined, await loadReplicas(name)) ?? {};
    if (group?.leader?.id === id) return group.term;
    if (source && group.role === "leader" && group.transferring_to !== id) {
      throw new Error(t("transfer.failed", { id, leader: source }));
    }
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
  throw new Failure(t("transfer.unconfirmed", { id })).withUnknownOutcome();
}

/**
 * @param {string} name of the group
 * @param {() => void} refresh
 */
export function transfersOf(name, refresh) {
  /** @type {{id: number, term: number} | undefined} the last one on this page that has succeeded */
  let last;
  return {
    /** @param {number} id */
    button: (id) =>
      button(
        t("transfer"),
        () =>
          ask({
            title: t("transfer.title", { group: name, id }),
            body: [
              h("p", {}, t("transfer.why")),
              h("p", { class: "dim" }, t("transfer.balancing")),
            ],
            action: t("transfer.do"),
            done: t("transfer.done", { id }),
            act: async () => {
              last = undefined;
              last = { id, term: await transfer(name, id) };
            },
          }).then(refresh),
        { key: `transfer ${id}` },
      ),
    /**
     * Says so if the last transfer has not lasted.
     * @param {import("./group_view.js").GroupView} view
     */
    note({ group, source }) {
      if (!last || group.role !== "leader" || group.term <= last.term) return null;
      const text = t("transfer.undone", { id: last.id, leader: source });
      return source !== last.id && notice([text, " ", t("transfer.balancing")]);
    },
  };
}
