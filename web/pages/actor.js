// One durable actor: a form to call it, its state and pending work, its controls, and its events.
import { linkTo } from "../address.js";
import { actors, apps, Rejection } from "../api.js";
import { feedOf } from "../feed.js";
import { t } from "../language.js";
import { date, h, notice, table, tag } from "../page.js";
import { ACTORS } from "../rights.js";
import { session } from "../session.js";
import { timesIn } from "../times.js";
import { callForm } from "./actor_call.js";
import { actorControls, cancelButton } from "./app_operations.js";
import { actorLink, workName } from "./apps.js";
import { shortJson, timesSwitch, valueCell, valueLines } from "./values.js";

const START_OF_HISTORY = "0-0-0";

/**
 * @param {any} state
 * @param {import("../times.js").Times} [times]
 */
const stateOf = (state, times) =>
  h(
    "pre",
    { class: "content", id: "state", tabindex: "0", "data-focus": "state" },
    valueLines(state, times),
  );

/**
 * @param {Record<string, {count: number, rows: any[][], more: boolean} | null>} tables
 * @param {import("../times.js").Times} [times]
 */
const tablesOf = (tables, times) =>
  Object.entries(tables).map(([name, page]) => [
    h("h2", {}, t("rows.title", { name })),
    page && table(
      name,
      [t("key"), t("value")],
      page.rows.map(([key, value]) => ({
        cells: [shortJson(key), valueCell(value, timesIn(timesIn(times, name), String(key)))],
      })),
      t("rows.none"),
    ),
    page?.more && h("p", { class: "dim" },
      t("rows.more", { shown: page.rows.length, count: page.count })),
    !page && h("p", { class: "dim" }, t("rows.large")),
  ]);

/**
 * @param {{app: string, type: string, key: string}} actor
 * @param {any} inspected null if the actor has neither state nor pending work
 * @param {import("../api.js").ActorType["times"]} times
 * @param {boolean} isRun then its state, tables and timers are the engine's
 * @param {() => void} refresh
 */
const inspectionOf = (actor, inspected, times, isRun, refresh) => [
  h("h2", {}, t("state")),
  actorControls(actor, inspected, refresh),
  !isRun && [
    inspected?.state ? stateOf(inspected.state, times.state) : table("", [], [], t("actor.new")),
    tablesOf(inspected?.tables ?? {}, times.tables),
  ],
  h("h2", {}, t("work")),
  table(
    t("work"),
    [t("kind"), t("actor"), t("value"), t("work.time")],
    (inspected?.pending ?? []).map((/** @type {any} */ item) => ({
      cells: [
        isRun && item.kind === "timer"
          ? tag("plain", t("work.runTimer"))
          : [workName(item), cancelButton(actor, inspected.tenant, item, refresh)],
        actorLink(actor.app, item.actor),
        [
          valueCell(item.error ?? item.value),
          item.reason && h("p", { class: "dim" }, item.reason.message),
        ],
        h("span", { class: "dim" }, date(item.time_ms)),
      ],
    })),
    t("work.none"),
  ),
  inspected?.truncated && h("p", { class: "dim" }, t("work.truncated")),
];

/**
 * @param {string[]} parts
 * @param {import("../page.js").Context} context
 * @returns {import("../page.js").Page}
 */
export function actorPage([app = "", type = "", ...rest], { refresh }) {
  const actor = { app, type, key: rest.join("/") };
  const title = `${type}/${actor.key}`;
  /**
   * @param {"r" | "w"} broad
   * @param {string} [action] a narrow one that also suffices
   */
  const may = (broad, action) =>
    session.may(broad, { namespace: ACTORS, group: app, name: title, action });
  const calls = h("section");
  const events = h("section");
  /** @type {ReturnType<typeof feedOf> | undefined} */
  let feed;
  let isClosed = false;
  /** @type {import("../api.js").ActorType["times"]} */
  let times = {};
  let isRun = false;
  const runAddress = linkTo("run", [app, type, actor.key]);
  /**
   * @param {string} handler
   * @param {any} response
   */
  const showOutcome = (handler, response) => {
    const hasStarted = isRun && handler === "start" && response?.started !== false;
    if (hasStarted && may("r")) location.hash = runAddress;
    else refresh();
  };

  /** Runs once, so that typed values survive a refresh. */
  const build = async () => {
    const { types, structs } = await apps.describe(app);
    if (isClosed || calls.hasChildNodes()) return;
    const described = types.get(type);
    times = described?.times ?? {};
    isRun = Boolean(described?.isWorkflow);
    const handlers = (described?.handlers ?? []).filter(({ isQuery, name }) =>
      may(isQuery ? "r" : "w", `call:${name}`),
    );
    calls.append(
      h("h2", {}, t("actor.call")),
      handlers.length > 0
        ? callForm(actor, handlers, structs, showOutcome)
        : notice(t(described?.handlers.length ? "error.forbidden" : "actor.noMessages", { type })),
    );
    if (isRun && may("r")) {
      calls.append(h("p", {}, h("a", { href: runAddress }, t("actor.asRun"))));
    }
    if (!described?.hasEvents || !may("r", "watch")) return;
    feed = feedOf({
      poll: (cursor, signal) => actors.events(actor, cursor, signal),
      from: START_OF_HISTORY,
      heads: [t("events.cursor"), t("value")],
      cellsOf: ({ cursor, value }) => [
        h("span", { class: "dim cursor" }, cursor),
        valueCell(value, times.event),
      ],
      empty: t("events.none"),
    });
    events.append(h("h2", {}, t("events")), feed.element);
  };

  return {
    title,
    app,
    frame: (region) => [
      timesSwitch(),
      h(
        "p",
        { class: "crumbs" },
        h("a", { href: linkTo("apps") }, t("apps")),
        " / ",
        h("a", { href: linkTo("app", [app], { type }) }, app),
      ),
      h("h1", { class: "exact" }, title),
      h("div", { class: "columns" }, calls, h("div", {}, region, events)),
    ],
    load: async () => {
      if (!actor.key) throw new Rejection(400, t("actor.noKey"));
      if (!calls.hasChildNodes()) await build();
      return session.isAdministrator ? { inspected: await actors.inspect(actor) } : null;
    },
    show: (data) =>
      data
        ? inspectionOf(actor, data.inspected, times, isRun, refresh)
        : [h("h2", {}, t("state")), h("p", { class: "dim" }, t("actor.notAdministrator"))],
    close: () => {
      isClosed = true;
      feed?.close();
    },
  };
}
