// The console's user: signing in, signing out, and permissions. Independent of pages.
import { accounts, cluster, onUnknownUser, Rejection } from "./api.js";
import { ask, field } from "./dialog.js";
import { t } from "./language.js";
import { h } from "./page.js";
import { ACTORS, permits, permitsActors } from "./rights.js";

/** @typedef {import("./api.js").Who} Who */

const LAST_USER = "troupe.user";
/** This node may apply a new user a moment after the leader. */
const MADE_TRIES = 10;
const MADE_PAUSE_MS = 200;

/** @type {Who | null} null until a user signs in */
let who = null;
/** @type {(() => void)[]} */
const watchers = [];
/** @type {Promise<boolean> | null} one dialog, however many requests were rejected meanwhile */
let asking = null;
/** After cancelling the dialog, the user is not prompted again until they try an action. */
let declined = false;

export const session = {
  get who() {
    return who;
  },
  /** Whether to show the pages for administrators. */
  get isAdministrator() {
    return who?.administrator ?? false;
  },
  /**
   * Whether the node would let the user do it.
   * @param {"r" | "w" | null} action
   * @param {import("./rights.js").Place} place
   */
  may: (action, place) =>
    who !== null && (who.administrator || permits(who.permissions, action, place)),
  /**
   * Whether the user may call or watch some actors.
   * @param {string} [app] by default, of any app
   */
  mayUse: (app) => who !== null && (who.administrator || permitsActors(who.permissions, app)),
  /**
   * Listing needs a permission for every key with the prefix.
   * @param {string} app
   * @param {string} type
   * @param {string} prefix
   * @returns {boolean}
   */
  mayList: (app, type, prefix) =>
    session.may("r", { namespace: ACTORS, group: app, name: `${type}/${prefix}*`, action: "list" }),
  /**
   * Whether such a list may include the actors' fields.
   * @param {string} app
   * @param {string} type
   * @param {string} prefix
   * @returns {boolean}
   */
  mayListStates: (app, type, prefix) =>
    session.may(null, {
      namespace: ACTORS,
      group: app,
      name: `${type}/${prefix}*`,
      action: "states",
    }),
  /** Loads the current user, prompting for a name and password if necessary. */
  async begin() {
    try {
      who = await accounts.me();
    } catch {
      // The page itself shows the error.
    }
    notifyWatchers();
  },
  signIn: () => signIn(true),
  signOut() {
    accounts.forget();
    who = null;
    declined = true;
    notifyWatchers();
  },
  /** @param {() => void} watcher called when the user changes */
  watch: (watcher) => watchers.push(watcher),
};

function notifyWatchers() {
  for (const watcher of watchers) watcher();
}

/** Whether there is no administrator yet. The first visitor then sets that password. */
async function isUnclaimed() {
  try {
    return (await cluster.state()).auth_admin_request === "true";
  } catch {
    return false;
  }
}

async function askForPassword() {
  const isFirst = await isUnclaimed();
  let isMade = false;
  const user = isFirst ? "nacos" : (sessionStorage.getItem(LAST_USER) ?? "");
  const done = await ask({
    title: isFirst ? t("signIn.first") : t("signIn"),
    action: t("signIn"),
    cancel: t("signIn.later"),
    ofPage: false,
    body: [
      isFirst && h("p", {}, t("signIn.firstWhy")),
      h(
        "p",
        {},
        field(t("signIn.user"), "username", {
          required: true,
          value: user,
          readonly: isFirst,
          autocomplete: "username",
        }),
      ),
      h(
        "p",
        {},
        field(t("signIn.password"), "password", {
          type: "password",
          required: true,
          autofocus: user !== "",
          autocomplete: isFirst ? "new-password" : "current-password",
        }),
      ),
    ],
    act: async (form) => {
      const [name, password] = [String(form.get("username")), String(form.get("password"))];
      if (isFirst && !isMade) await accounts.begin(password);
      isMade = isFirst;
      await enter(name, password, isFirst ? MADE_TRIES : 1);
    },
  });
  return Boolean(done);
}

/**
 * @param {string} name
 * @param {string} password
 * @param {number} tries
 */
async function enter(name, password, tries) {
  try {
    await accounts.login(name, password);
  } catch (error) {
    if (!(error instanceof Rejection) || !error.unknownUser) throw error;
    if (tries <= 1) throw new Error(t("signIn.wrong"));
    await new Promise((resolve) => setTimeout(resolve, MADE_PAUSE_MS));
    return enter(name, password, tries - 1);
  }
  sessionStorage.setItem(LAST_USER, name);
  const before = who?.user;
  who = await accounts.me();
  if (who.user !== before) notifyWatchers();
}

/** @param {boolean} isWanted whether a user action caused the prompt */
function signIn(isWanted) {
  if (declined && !isWanted) return Promise.resolve(false);
  asking ??= askForPassword().then((done) => {
    asking = null;
    declined = !done;
    return done;
  });
  return asking;
}

onUnknownUser(signIn);
