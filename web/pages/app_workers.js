// The workers of an app, its backlog and its running turns, on the page of that app.
import { t } from "../language.js";
import { card, duration, h, long, number, place, table, tag } from "../page.js";
import { actorLink, workerCount } from "./apps.js";

const TURNS_SHOWN = 20;

/** @param {any} app */
export function workerCards(app) {
  const count = workerCount(app) ?? 0;
  return [
    card(t("workers"), number(count), count === 0 && app.waiting_actors > 0),
    card(t("turns"), number(app.running_turns)),
    card(t("turns.waiting"), number(app.waiting_actors)),
    card(t("turns.wait"), duration(app.waiting_ms)),
    card(t("turns.retrying"), number(app.retrying_actors)),
  ];
}

/** @param {string} name */
const workerName = (name) => h("span", { class: "mono" }, long(name));

/** @param {any} app */
const workersTable = (app) =>
  table(
    t("workers"),
    [t("worker"), t("version"), t("worker.node"), `#${t("turns")}`],
    app.workers.map((/** @type {any} */ worker) => ({
      cells: [
        workerName(worker.name),
        [worker.version, " ", worker.version < app.version && tag("warn", t("worker.superseded"))],
        t("node", { id: worker.node }),
        number(worker.running_turns),
      ],
    })),
    t("workers.none", { version: app.version }),
  );

/**
 * @param {any} app
 * @param {(type: string) => "actor" | "run"} pageOf
 */
export function workersSection(app, pageOf) {
  /** @param {{type: string, key: string}} actor */
  const link = (actor) => actorLink(app.name, actor, pageOf(actor.type));
  /** @type {any[]} */
  const turns = app.turns.slice(0, TURNS_SHOWN);
  const workers = [h("h2", place("workers"), t("workers")), workersTable(app)];
  if (turns.length === 0 && !app.retried_actor) {
    return [workers, h("p", { class: "dim" }, t("turns.none"))];
  }
  return [
    workers,
    h("h2", {}, t("turns")),
    app.retried_actor &&
      h("p", {}, t("turns.retried", { time: duration(app.retried_ms) }), link(app.retried_actor)),
    app.retry_error && h("p", { class: "why" }, long(app.retry_error)),
    table(
      t("turns"),
      [t("actor"), t("turn.handler"), `#${t("turn.age")}`, `#${t("turn.attempt")}`, t("worker")],
      turns.map((turn) => ({
        cells: [
          link(turn.actor),
          h("span", { class: "mono" }, long(turn.handler)),
          duration(turn.age_ms),
          number(turn.attempt),
          workerName(turn.worker),
        ],
      })),
      t("turns.none"),
    ),
    app.running_turns > turns.length && h("p", { class: "dim" }, t("turns.more")),
  ];
}
