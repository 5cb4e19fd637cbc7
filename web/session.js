// The console's user: signing in, signing out, and permissions. Independent of pages.
import { accounts, cluster, onUnknownUser, Rejection } from "./api.js";
import { ask, discardDialogs, field } from "./dialog.js";
import { dropAllDrafts, hasDrafts } from "./drafts.js";
import { t } from "./language.js";
import { h, notice } from "./page.js";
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
/** @type {string | null} the user for whom this document has loaded data, also after a sign-out */
let loadedFor = null;
/** Carries the token of a sign-in that has ended to the tabs that share it. */
const tabs = new BroadcastChannel("troupe.signOut");

/** Says that the cluster has not confirmed a sign-out. It outlasts the page. */
export const signOutNote = h("div", { "aria-live": "polite" });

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
  /** Loads the user's current permissions, prompting for a name and password if necessary. */
  async update() {
    const before = who;
    if (before ? before.user === null : declined) return;
    // The page itself shows the error.
    const now = await accounts.me().catch(() => null);
    if (now && who === before) setUser(now);
  },
  signIn: () => signIn(true),
  async signOut() {
    if (hasDrafts() && !(await askToDropDrafts())) return;
    const ended = accounts.signOut();
    tabs.postMessage(accounts.token());
    leave();
    const note = notice(t("signOut.pending"));
    signOutNote.replaceChildren(note);
    try {
      await ended;
    } catch (failure) {
      if (!(failure instanceof Rejection && failure.unknownUser)) {
        note.replaceWith(notice(t("signOut.unconfirmed"), true));
      }
    }
    note.remove();
  },
  changePassword: askForNewPassword,
  /** @param {() => void} watcher called when the user or their permissions change */
  watch: (watcher) => watchers.push(watcher),
};

/** @param {Who | null} next */
function setUser(next) {
  const isSame = JSON.stringify(next) === JSON.stringify(who);
  who = next;
  loadedFor = next?.user ?? loadedFor;
  declined = next === null;
  if (next === null) discardDialogs();
  else signOutNote.replaceChildren();
  if (!isSame) for (const watcher of watchers) watcher();
}

/** Leaves nothing of the sign-in in this tab. */
function leave() {
  accounts.forget();
  dropAllDrafts();
  setUser(null);
}

const askToDropDrafts = () =>
  ask({
    title: t("signOut.title"),
    body: h("p", {}, t("signOut.drafts")),
    action: t("signOut"),
    danger: true,
    done: "",
    act: () => true,
  });

function askForNewPassword() {
  const user = who?.user ?? "";
  /**
   * @param {import("./language.js").TextKey} label
   * @param {string} name
   * @param {string} autocomplete
   */
  const secret = (label, name, autocomplete) =>
    h("p", {}, field(t(label), name, { type: "password", required: true, autocomplete }));
  return ask({
    title: t("password.change"),
    action: t("save"),
    body: [
      secret("password.old", "old", "current-password"),
      secret("password.new", "password", "new-password"),
      secret("password.again", "again", "new-password"),
      h("p", { class: "dim" }, t("password.why")),
    ],
    act: (form) => {
      const password = String(form.get("password"));
      if (password !== form.get("again")) throw new Error(t("password.differs"));
      const changed = accounts
        .setOwnPassword(String(form.get("old")), password)
        .then(() => enter(user, password, 1));
      // The requests that are rejected between the two wait for the new token.
      asking = changed
        .then(
          () => true,
          () => false,
        )
        .finally(() => (asking = null));
      return changed;
    },
  });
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
  if (name !== sessionStorage.getItem(LAST_USER)) dropAllDrafts();
  sessionStorage.setItem(LAST_USER, name);
  if (loadedFor !== null && loadedFor !== name) await startAgain();
  setUser(await accounts.me());
}

/**
 * Another user gets a new document, and so no editor, no cached data, and none of the requests
 * that wait for the prompt.
 * @returns {Promise<never>}
 */
function startAgain() {
  discardDialogs();
  location.reload();
  return new Promise(() => {});
}

/**
 * @param {boolean} isWanted whether a user action caused the prompt
 * @param {boolean} [hasNewToken] whether the rejected token has been replaced or forgotten since
 */
function signIn(isWanted, hasNewToken) {
  if (hasNewToken && !asking) return Promise.resolve(who !== null);
  if (declined && !isWanted) return Promise.resolve(false);
  asking ??= askForPassword().then((done) => {
    asking = null;
    if (!done) setUser(null);
    return done;
  });
  return asking;
}

onUnknownUser(signIn);
tabs.addEventListener("message", ({ data }) => data === accounts.token() && leave());
