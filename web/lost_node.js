// Tells the user that the node which serves the console has stopped responding, and links to the
// same page on the other nodes. Independent of pages.
import { cluster, NoResponse } from "./api.js";
import { t } from "./language.js";
import { date, h, notice } from "./page.js";
import { session } from "./session.js";

const PAUSE_MS = 1000;
/**
 * A browser has six connections to a host, and reads of a group without a leader can hold them all
 * for 5 s. A shorter timeout would blame the node for that.
 */
const SILENCE_MS = 6000;

/**
 * Asks the node whether it runs, because a page's own requests may also wait for other nodes.
 * @param {(responds: boolean) => void} report
 */
export async function watchNode(report) {
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    if (document.hidden) continue;
    const failure = await cluster.ping(SILENCE_MS).catch((error) => error);
    report(!(failure instanceof NoResponse));
  }
}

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

/** @param {number} [loadedAt] when the page last got its data */
export const lostNodeNotice = (loadedAt) =>
  notice(
    [
      t("live.silent"),
      loadedAt ? [" ", t("live.outdated", { time: date(loadedAt) })] : null,
      others.length > 0 && [" ", t("live.others")],
      others.map(({ id, address }) => [
        " ",
        h("a", { href: `//${address}/console/${location.hash}` }, t("node", { id })),
      ]),
    ],
    true,
  );
