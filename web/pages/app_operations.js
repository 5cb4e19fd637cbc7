// An administrator's controls for stuck work, which the pages of one app and one actor share.
import { actors, apps } from "../api.js";
import { ask, confirm, field } from "../dialog.js";
import { t } from "../language.js";
import { button, bytes, date, h, long, notice, number, place, table, tag } from "../page.js";
import { actorLink, isPaused, scopeName } from "./apps.js";

/** @typedef {{app: string, type: string, key: string}} Actor */
/** @typedef {import("../api.js").Scope} Scope */

/** @type {Record<string, import("../language.js").TextKey>} */
const REASONS = {
  operator: "paused.operator",
  own_sends: "paused.ownSends",
  shard_full: "paused.shardFull",
  exception: "paused.exception",
};

/** @param {{reason: string, since_ms: number}} pause */
const pauseOf = ({ reason, since_ms: since }) => [
  tag("warn", reason in REASONS ? t(REASONS[reason]) : reason),
  " ",
  h("span", { class: "dim" }, date(since)),
];

/**
 * A button that asks before it acts.
 * @param {{text: string, title: string, why: string, danger?: boolean}} words
 * @param {(submission: import("../api.js").Submission) => Promise<unknown>} act
 * @param {() => void} refresh
 */
const confirmed = ({ text, title, why, danger = true }, act, refresh) =>
  button(text, () => confirm(title, why, text, act, danger).then(refresh), { key: title });

/**
 * @param {Actor} actor
 * @param {() => void} refresh
 */
const resumeButton = (actor, refresh) =>
  confirmed(
    {
      text: t("actor.resume"),
      title: t("app.resumeTitle", { name: `${actor.type}/${actor.key}` }),
      why: t("app.resumeWhy"),
      danger: false,
    },
    (submission) => actors.control(actor, "resume", submission),
    refresh,
  );

/**
 * @param {Scope} app
 * @param {string} id
 * @param {() => void} refresh
 */
const cancelEffectButton = (app, id, refresh) =>
  confirmed(
    {
      text: t("effect.cancel"),
      title: t("effect.cancelTitle", { id }),
      why: t("effect.cancelWhy"),
    },
    () => apps.cancelEffect(app, id),
    refresh,
  );

/**
 * Nothing for work that cannot be cancelled.
 * @param {Actor} actor
 * @param {string | undefined} tenant
 * @param {any} item of the actor's pending work
 * @param {() => void} refresh
 */
export function cancelButton(actor, tenant, item, refresh) {
  const name = item.timer;
  let cancel;
  if (item.kind === "effect" && item.id) {
    cancel = cancelEffectButton({ name: actor.app, tenant }, String(item.id), refresh);
  } else if (item.kind === "timer" && name) {
    cancel = confirmed(
      {
        text: t("timer.cancel"),
        title: t("timer.cancelTitle", { name }),
        why: t("timer.cancelWhy"),
      },
      (submission) => actors.cancelTimer(actor, name, submission),
      refresh,
    );
  }
  return cancel && h("div", { class: "bar small tight" }, cancel);
}

/**
 * @param {Actor} actor
 * @param {any} inspected null if nothing is stored for the actor
 * @param {() => void} refresh
 */
export function actorControls(actor, inspected, refresh) {
  const name = { actor: `${actor.type}/${actor.key}` };
  const pause = confirmed(
    {
      text: t("actor.pause"),
      title: t("actor.pauseTitle", name),
      why: t("actor.pauseWhy"),
      danger: false,
    },
    (submission) => actors.control(actor, "pause", submission),
    refresh,
  );
  const purge = confirmed(
    { text: t("actor.purge"), title: t("actor.purgeTitle", name), why: t("actor.purgeWhy") },
    (submission) => actors.control(actor, "purge", submission),
    refresh,
  );
  const erase = confirmed(
    { text: t("actor.delete"), title: t("actor.deleteTitle", name), why: t("actor.deleteWhy") },
    (submission) => actors.control(actor, "delete", submission),
    refresh,
  );
  /** @param {string} member */
  const count = (member) => Number(inspected?.[member] ?? 0);
  const backlog = t("actor.backlog", {
    count: number(count("inbox_items")),
    inbox: bytes(count("inbox_bytes")),
    messages: bytes(count("message_bytes")),
    effects: bytes(count("effect_bytes")),
  });
  return [
    inspected?.pause && h("p", {}, pauseOf(inspected.pause)),
    h("p", { class: "dim" }, backlog),
    h(
      "div",
      { class: "bar small" },
      inspected?.pause?.reason !== "operator" && pause,
      inspected?.pause && resumeButton(actor, refresh),
      count("inbox_items") > 0 && purge,
      inspected && erase,
    ),
  ];
}

/**
 * The pauses of an app and its types, each with a button that ends it, or a button to pause it.
 * @param {any} app
 * @param {() => void} refresh
 */
export function appPauses(app, refresh) {
  const name = scopeName(app);
  /** @param {{type: string | null, since_ms: number}} pause */
  const pauseNotice = ({ type, since_ms: since }) => {
    const values = { name: type ?? name, time: date(since) };
    const words = { title: t("app.resumeTitle", values), why: t("app.resumeWhy"), danger: false };
    const text = t(type === null ? "app.resume" : "actor.resume");
    return notice([
      t(type === null ? "app.pausedSince" : "app.typePausedSince", values),
      confirmed({ ...words, text }, () => apps.resume(app, type), refresh),
    ]);
  };
  const words = { title: t("app.pauseTitle", { name }), why: t("app.pauseWhy") };
  return [
    (app.paused_types ?? []).map(pauseNotice),
    !isPaused(app) &&
      h(
        "div",
        { class: "bar small" },
        confirmed({ ...words, text: t("app.pause") }, () => apps.pause(app), refresh),
      ),
  ];
}

/**
 * @param {any} app
 * @param {any[]} paused
 * @param {() => void} refresh
 */
export const pausedSection = (app, paused, refresh) => [
  h("h2", place("paused"), t("paused")),
  // The same request would also end the pause of the whole app.
  !isPaused(app) &&
    paused.some(({ pause }) => !["operator", "exception"].includes(pause.reason)) &&
    notice([
      `${t("paused.advice")} `,
      confirmed(
        {
          text: t("paused.retry"),
          title: t("paused.retry"),
          why: t("paused.retryWhy"),
          danger: false,
        },
        () => apps.resume(app),
        refresh,
      ),
    ]),
  table(
    t("paused"),
    [t("actor"), t("letter.reason"), `#${t("actor.inbox")}`, t("actions")],
    paused.map((item) => ({
      cells: [
        actorLink(app.name, item.actor),
        pauseOf(item.pause),
        number(item.inbox_items),
        h(
          "div",
          { class: "bar small tight" },
          resumeButton({ app: app.name, ...item.actor }, refresh),
        ),
      ],
    })),
    "",
  ),
];

/**
 * @param {Scope} app
 * @param {any[]} effects
 * @param {() => void} refresh
 */
export const effectsTable = (app, effects, refresh) =>
  table(
    t("effects"),
    ["#ID", t("kind"), t("actor"), `#${t("effect.attempts")}`, t("effect.lastError"), t("actions")],
    effects.map((item) => ({
      cells: [
        String(item.id ?? ""),
        h("span", { class: "mono" }, item.name),
        actorLink(app.name, item.actor),
        [item.overdue && [tag("bad", t("effect.overdue")), " "], String(item.attempts ?? "?")],
        long(item.last_error ?? ""),
        item.id &&
          h("div", { class: "bar small tight" }, cancelEffectButton(app, String(item.id), refresh)),
      ],
    })),
    t("work.none"),
  );

/**
 * Asks for a filter, and counts the dead letters that match it.
 * @param {Scope} app
 * @param {string} title
 */
const selectLetters = (app, title) =>
  ask({
    title,
    action: t("letters.count"),
    done: "",
    body: [
      h("div", { class: "bar" }, field(t("actor.type"), "type"), field(t("actor.key"), "key")),
      h(
        "div",
        { class: "bar" },
        field(t("letters.name"), "name"),
        field(t("letters.reason"), "reason"),
      ),
      h(
        "label",
        { class: "check" },
        h("input", { type: "checkbox", name: "all", value: "true" }),
        t("letters.all"),
      ),
    ],
    act: async (form) => {
      const given = [...form].map(([name, value]) => [name, String(value)]).filter(([, v]) => v);
      if (given.length === 0 || (form.has("all") && given.length > 1)) {
        throw new Error(t("letters.choose"));
      }
      const selection = Object.fromEntries(given);
      const counted = await apps.countLetters(app, selection);
      if (counted.count === 0) throw new Error(t("letters.noMatch"));
      return { ...counted, selection };
    },
  });

/**
 * Reaches only the letters that were counted, so a repeat leaves out those that have failed again.
 * @param {Scope} app
 * @param {"retry" | "drop"} how
 */
async function resolveSeveral(app, how) {
  const isDrop = how === "drop";
  const title = t(isDrop ? "letters.dropTitle" : "letters.retryTitle");
  const found = await selectLetters(app, title);
  if (typeof found !== "object") return;
  const { selection, until, count, can_retry: retried } = found;
  const counts = { count: number(count), retried: number(retried) };
  const done = await ask({
    title,
    action: t(isDrop ? "letter.drop" : "letter.retry"),
    danger: isDrop,
    done: "",
    body: [
      h("p", {}, h("b", {}, t(isDrop ? "letters.matching" : "letters.retriable", counts))),
      h("p", {}, t(isDrop ? "letters.dropWhy" : "letters.retryWhy")),
    ],
    act: async (_, { isRepeat }) => ({
      ...(await apps.resolveAll(app, how, { ...selection, until })),
      isRepeat,
    }),
  });
  if (typeof done !== "object") return;
  const { isRepeat, ...resolved } = done;
  const summary = notice([
    t(isDrop ? "letters.dropped" : "letters.retried", resolved),
    isRepeat && ` ${t("submit.uncounted")}`,
  ]);
  summary.id = "resolved";
  summary.setAttribute("role", "status");
  document.getElementById(summary.id)?.remove();
  document.querySelector("main h1")?.after(summary);
  summary.scrollIntoView({ block: "center" });
}

/**
 * @param {Scope} app
 * @param {() => void} refresh
 */
export const bulkButtons = (app, refresh) =>
  h(
    "div",
    { class: "bar small" },
    button(t("letters.retry"), () => resolveSeveral(app, "retry").then(refresh)),
    button(t("letters.drop"), () => resolveSeveral(app, "drop").then(refresh)),
  );
