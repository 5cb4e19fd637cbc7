// A resharding is planned work, but the server reports it as an app's problem. This module
// recognizes it, and shows its progress instead.
import { apps, Rejection } from "../api.js";
import { t } from "../language.js";
import { bytes, h } from "../page.js";
import { session } from "../session.js";

/**
 * @typedef {object} Resharding without members if the details are not available
 * @property {string} [state]
 * @property {number} [shards]
 * @property {number} [new_shards]
 * @property {{node: number, read_bytes: number | null}[]} [awaited]
 */

/** The server waits 2 s for a node that hangs. */
const TIMEOUT_MS = 3000;
const FOLLOWED_MS = 10000;
const UNAVAILABLE = 503;
/** @type {Map<string | undefined, import("../language.js").TextKey>} */
const STEPS = new Map([
  ["building", "reshard.building"],
  ["starting", "reshard.starting"],
  ["cancelling", "reshard.cancelling"],
]);

/**
 * Until when an app's problem is attributed to a resharding that was seen in progress. While the
 * new shards start, the problem is only a missing leader.
 * @type {Map<string, number>}
 */
const followedUntil = new Map();

/** @param {string | null} text a problem, an error or the evidence of a finding */
export const namesResharding = (text) => (text ?? "").includes(" is being resharded");

/**
 * Sets the member `resharding` in place of a `problem` that a resharding causes.
 * @param {any} app
 */
async function withResharding(app) {
  const isFrozen = namesResharding(app.problem);
  const isFollowed = performance.now() < (followedUntil.get(app.name) ?? 0);
  /** @type {Resharding | null} */
  const progress =
    app.problem && (isFrozen || isFollowed)
      ? await apps.resharding(app.name, AbortSignal.timeout(TIMEOUT_MS)).catch(() => null)
      : null;
  const goesOn = isFrozen || STEPS.has(progress?.state);
  followedUntil.set(app.name, goesOn ? performance.now() + FOLLOWED_MS : 0);
  // Also once after its end, because the problem was read before the progress.
  return isFrozen || progress ? { ...app, problem: null, resharding: progress ?? {} } : app;
}

/**
 * The apps for an administrator, each with its `resharding` if one is in progress.
 * @param {string} [tenant] see apps.list
 */
export const listApps = async (tenant) =>
  Promise.all((await apps.list(tenant)).map(withResharding));

/**
 * The resharding that explains why a request to an app has failed, if any. The error itself may
 * only say that a shard has no leader.
 * @param {string} name
 * @param {unknown} failure
 * @returns {Promise<Resharding | undefined>}
 */
export async function reshardingBehind(name, failure) {
  if (!(failure instanceof Rejection) || failure.status !== UNAVAILABLE) return undefined;
  const all = session.isAdministrator ? await listApps().catch(() => []) : [];
  const found = all.find((app) => app.name === name)?.resharding;
  return found ?? (namesResharding(failure.message) ? {} : undefined);
}

/** @param {Resharding} resharding */
export function reshardingNotice({ state, shards = 0, new_shards: to = 0, awaited = [] }) {
  const step = STEPS.get(state);
  const title = state === "building" ? t("reshard.counts", { from: shards, to }) : t("reshard");
  return h(
    "div",
    { class: "notice busy", role: "status" },
    h("div", { class: "chips" }, h("b", {}, title), h("progress", { "aria-label": title })),
    step && `${t(step)} `,
    t("reshard.calls"),
    state === "building" &&
      h(
        "ul",
        {},
        awaited.map(({ node, read_bytes: read }) =>
          h(
            "li",
            {},
            read === null
              ? t("reshard.noResponse", { node })
              : t("reshard.read", { node, size: bytes(read) }),
          ),
        ),
      ),
  );
}
