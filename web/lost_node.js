// Tells the user that the node which serves the console has stopped responding, and links to the
// same page on the other nodes. Independent of pages.
import { cluster } from "./api.js";
import { t } from "./language.js";
import { date, h, notice } from "./page.js";
import { session } from "./session.js";

/** @type {{id: number, address: string}[]} */
let others = [];

/** Call this while the node responds, because afterwards it cannot name the others. */
export async function findOtherNodes() {
  if (!session.isAdministrator) return;
  try {
    const [nodes, own] = await Promise.all([cluster.nodes(), cluster.node()]);
    others = nodes.filter(({ id, address }) => address && id !== own.id);
  } catch {
    // The notice then has no links.
  }
}

/** @param {number} loadedAt when the page last got its data */
export const lostNodeNotice = (loadedAt) =>
  notice(
    [
      t("live.outdated", { time: date(loadedAt) }),
      others.length > 0 && [" ", t("live.others")],
      others.map(({ id, address }) => [
        " ",
        h("a", { href: `//${address}/console/${location.hash}` }, t("node", { id })),
      ]),
    ],
    true,
  );
