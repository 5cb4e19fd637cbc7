// The runs of one workflow type, and what this page shares with those of one app and one run.
import { linkTo } from "../address.js";
import { apps, Rejection, runs } from "../api.js";
import { t } from "../language.js";
import { card, date, duration, h, long, nodesOf, number, table, tag } from "../page.js";
import { session } from "../session.js";
import { actorLink } from "./apps.js";
import { filtersOf } from "./filters.js";
import { canRetryNow, findFailingStep } from "./run_attempts.js";
import {
  actorAt,
  findObstacles,
  findStuckRun,
  obstacleNotices,
  stuckRunText,
  unlessRejected,
} from "./run_obstacles.js";
import { bulkRunButtons } from "./run_operations.js";
import { AWAITS_RUN, runTimes } from "./run_times.js";
import { errorSummary, timesSwitch, valueCell } from "./values.js";

/** @typedef {import("../language.js").TextKey} TextKey */

const PAGE_SIZE = 20;
/** A request reads a bounded number of runs, and may find none that matches. */
const SEARCHES_MAX = 5;
/** For each listed run, among those that it waits for. */
const SEARCHED_RUNS_MAX = 3;
const PHASES = ["running", "stuck", "completed", "failed"];

/**
 * The phases of runs and the states of steps.
 * @type {Map<string, [string, TextKey]>}
 */
const LOOKS = new Map([
  ["running", ["busy", "run.running"]],
  ["stuck", ["warn", "run.stuck"]],
  ["completed", ["good", "run.completed"]],
  ["failed", ["bad", "run.failed"]],
  ["pending", ["busy", "step.pending"]],
  ["uncertain", ["warn", "step.uncertain"]],
  ["abandoned", ["plain", "step.abandoned"]],
]);

/** @type {Map<string, TextKey>} */
const KINDS = new Map([
  ["call", "step.call"],
  ["send", "step.send"],
  ["effect", "work.effect"],
  ["child", "step.child"],
  ["signal", "step.signal"],
  ["sleep", "step.sleep"],
]);

/**
 * The steps that the engine has named, by kind and name.
 * @type {Map<string, TextKey>}
 */
const BUILT_IN = new Map([
  ["sleep deadline", "step.deadline"],
  ["sleep children", "step.stopping"],
  ["sleep stopping", "step.stopping"],
  [`call ${AWAITS_RUN}`, "step.awaitsRun"],
  ["child undo", "step.undoChild"],
]);

/** @param {string} state */
export const lookOf = (state) => LOOKS.get(state)?.[0] ?? "plain";

/** @param {string} state */
const stateText = (state) => t(LOOKS.get(state)?.[1] ?? "unknown");

/** @param {string} state */
export const stateTag = (state) => tag(lookOf(state), stateText(state));

/** @param {{kind: string, name: string}} step */
export function stepName({ kind, name }) {
  const builtIn = BUILT_IN.get(`${kind} ${name}`);
  if (builtIn) return tag("plain", t(builtIn));
  return [tag("plain", t(KINDS.get(kind) ?? "unknown")), " ", h("span", { class: "mono" }, name)];
}

/** @typedef {{count: number, hasMore: boolean}} RunCount */

/** @param {RunCount} counted */
const countText = ({ count, hasMore }) => number(count) + (hasMore ? "+" : "");

/**
 * Counts an app's runs in the order of PHASES. Counting reads the runs, so a count is kept for a
 * millisecond for each of them.
 * @param {string} app
 */
export function runCounter(app) {
  /** @type {Map<string, {id: string, until: number, counts: RunCount[]}>} by type */
  const kept = new Map();
  /**
   * @param {string} type
   * @param {import("../api.js").RunFilter} filter
   */
  const count = async (type, filter) => {
    const id = JSON.stringify(filter);
    const last = kept.get(type);
    if (last?.id === id && Date.now() < last.until) return last.counts;
    const counts = await Promise.all(
      PHASES.map((phase) => runs.count(app, type, { ...filter, phase })),
    );
    const read = counts.reduce((sum, one) => sum + (one.hasMore ? 10_000 : one.count), 0);
    kept.set(type, { id, until: Date.now() + read, counts });
    return counts;
  };
  return { count, forget: () => kept.clear() };
}

/**
 * Links to the runs of an app's workflow types.
 * @param {string} app
 * @param {string[]} types
 * @param {(RunCount[] | null)[]} [counts] in the order of the types
 * @param {string} [key] the prefix of their keys
 */
export function workflowsTable(app, types, counts = [], key = "") {
  /**
   * @param {string} type
   * @param {string} phase
   * @param {RunCount} [counted]
   */
  const link = (type, phase, counted) =>
    h(
      "a",
      { href: linkTo("runs", [app, type], { phase, key }), "data-focus": `runs ${type} ${phase}` },
      phase ? stateText(phase) : long(type),
      counted && [" ", h("b", {}, countText(counted))],
    );
  const rows = types.map((type, row) => ({
    cells: [
      link(type, ""),
      h(
        "div",
        { class: "bar tight" },
        PHASES.map((phase, at) => link(type, phase, counts[row]?.[at])),
      ),
    ],
  }));
  return table(t("workflows"), [t("actor.type"), t("runs")], rows, "");
}

/**
 * The signals of a workflow type, and the times in its values. Fails if the app has no such type.
 * @param {string} app
 * @param {string} type
 */
export async function describeWorkflow(app, type) {
  const { types, structs } = await apps.describe(app);
  const described = types.get(type);
  if (!described?.isWorkflow) throw new Rejection(404, t("workflow.unknown", { type }));
  const signals = described.handlers.filter(
    ({ name, isQuery }) => !isQuery && !["start", "cancel", "resume"].includes(name),
  );
  return { signals, structs, types, times: runTimes(types, type) };
}

/**
 * The links above the heading.
 * @param {string} app
 * @param {string} [type]
 */
export const crumbsOf = (app, type) =>
  h(
    "p",
    { class: "crumbs" },
    h("a", { href: linkTo("workflows") }, t("workflows")),
    " / ",
    h("a", { href: linkTo("app", [app]) }, app),
    type && [" / ", h("a", { href: linkTo("runs", [app, type]) }, type)],
  );

/**
 * Precedes an error that a run has from another one.
 * @param {string} app
 * @param {string | undefined} address "type/key"
 */
export const errorSource = (app, address) =>
  address && [t("run.errorFrom"), " ", actorLink(app, actorAt(app, address), "run")];

/**
 * @typedef {object} ListedRun
 * @property {string} key
 * @property {any} status only its `error` if it could not be read
 * @property {import("./run_steps.js").Step} [failing]
 * @property {import("./run_obstacles.js").StuckRun} [stuck] one that it waits for
 * @property {string} [errorFrom]
 */

/**
 * A run that undoes its steps has both an error and steps that it waits for.
 * @param {string} app
 * @param {ListedRun} run
 * @param {import("../times.js").Times} [times] of its result
 */
function progressOf(app, { status, failing, stuck, errorFrom }, times) {
  const { phase, error, result } = status;
  if (phase === "completed" && !error) return result !== null && valueCell(result, times);
  const waits = phase === "running" ? status.waiting_for : [];
  return [
    error && [errorSource(app, errorFrom), errorSummary(error)],
    waits.length > 0 && stepName(failing ?? waits[0]),
    waits.length > 1 && h("span", { class: "dim" }, ` +${number(waits.length - 1)}`),
    failing && h("div", { class: "why" }, errorSummary(failing.error)),
    failing?.due_ms && h("div", { class: "dim" }, t("step.next", { time: date(failing.due_ms) })),
    stuck && h("div", { class: "why" }, stuckRunText(stuck)),
  ];
}

/**
 * @param {string} app
 * @param {string} type
 * @param {ListedRun} run
 * @param {import("../times.js").Times} [times] of its result
 */
const runRow = (app, type, { key, status, failing, ...causes }, times) => ({
  cells: [
    h(
      "a",
      { href: linkTo("run", [app, type, key]), class: "mono", "data-focus": `run ${key}` },
      long(key),
    ),
    [stateTag(status.phase), failing && [" ", tag("warn", t("run.stepFailing"))]],
    status.version ? number(status.version) : "",
    h("span", { class: "dim" }, date(status.started_ms)),
    status.ended_ms ? duration(status.ended_ms - status.started_ms) : "",
    progressOf(app, { key, status, failing, ...causes }, times),
  ],
});

/**
 * @param {string?} next
 * @param {import("../api.js").RunFilter} filter
 */
function emptyText(next, filter) {
  if (next !== null) return t("runs.notFoundYet");
  return t(Object.keys(filter).length > 0 ? "runs.notFound" : "runs.none");
}

/**
 * @param {string[]} parts
 * @param {import("../page.js").Context} context
 * @returns {import("../page.js").Page}
 */
export function runsPage([app = "", type = ""], context) {
  const { query } = context;
  const filters = filtersOf(context);
  const phases = h(
    "select",
    {
      name: "phase",
      value: filters.value("phase"),
      onchange: () => filters.set("phase", phases.value),
    },
    h("option", { value: "" }, t("runs.anyPhase")),
    PHASES.map((phase) => h("option", { value: phase }, stateText(phase))),
  );
  /** @param {SubmitEvent} event */
  const open = (event) => {
    event.preventDefault();
    location.hash = linkTo("run", [app, type, query.get("key") ?? ""]);
  };

  /**
   * A list has neither the results of runs nor what they wait for.
   * @param {string} key
   * @returns {Promise<ListedRun>}
   */
  const readRun = async (key) => {
    try {
      const run = { app, type, key };
      const status = await runs.status(run);
      const [failing, stuck, page] = await Promise.all([
        findFailingStep(run, status),
        findStuckRun(app, status, SEARCHED_RUNS_MAX),
        status.error && unlessRejected(runs.steps(run, 1, 1)),
      ]);
      return { key, status, failing, stuck, errorFrom: page?.error_from };
    } catch (failure) {
      if (failure instanceof Rejection) return { key, status: { error: failure.message } };
      throw failure;
    }
  };

  /** @returns {import("../api.js").RunFilter} */
  const currentFilter = () => {
    filters.requireComplete();
    /** @param {string} name of a field with a local time */
    const time = (name) => filters.value(name) && String(Date.parse(filters.value(name)));
    const all = {
      prefix: query.get("key") ?? "",
      phase: filters.value("phase"),
      version: filters.value("version"),
      started_after_ms: time("after"),
      started_before_ms: time("before"),
    };
    return Object.fromEntries(Object.entries(all).filter(([, value]) => value));
  };

  const counter = runCounter(app);

  /** @param {import("../api.js").RunFilter} filter */
  const findRuns = async (filter) => {
    let from = query.get("from") || null;
    for (let searches = 1; ; searches++) {
      const page = await runs.list(app, type, { ...filter, from, limit: PAGE_SIZE });
      if (page.runs.length > 0 || page.next === null || searches === SEARCHES_MAX) return page;
      from = page.next;
    }
  };

  /** @type {Awaited<ReturnType<typeof describeWorkflow>> | undefined} */
  let described;
  const load = async () => {
    described ??= await describeWorkflow(app, type);
    const filter = currentFilter();
    if (!session.mayList(app, type, filter.prefix ?? "")) return null;
    const [page, counts] = await Promise.all([findRuns(filter), counter.count(type, filter)]);
    const found = await Promise.all(page.runs.map(({ key }) => readRun(key)));
    const waiting = found.find(({ status }) => status.phase === "running");
    const obstacles = waiting ? await findObstacles({ app, type }, waiting.status.version) : [];
    const offersRetryNow = canRetryNow(
      found.map(({ status }) => status),
      found.flatMap(({ failing }) => failing ?? []),
    );
    return { found, next: page.next, filter, counts, offersRetryNow, obstacles };
  };

  const outcome = h("div", { class: "outcome" });
  /** @param {import("../page.js").Child} shown */
  const report = (shown) => {
    outcome.replaceChildren(...nodesOf([shown]));
    counter.forget();
    context.refresh();
  };

  /** @param {NonNullable<Awaited<ReturnType<typeof load>>>} data */
  const list = ({ found, next, filter, counts, offersRetryNow, obstacles }) => [
    obstacleNotices(app, obstacles),
    h(
      "div",
      { class: "cards" },
      counts.map((one, at) =>
        card(stateText(PHASES[at]), countText(one), PHASES[at] === "stuck" && one.count > 0),
      ),
    ),
    session.isAdministrator &&
      (found.length > 0 || next !== null) &&
      bulkRunButtons(app, type, currentFilter, report, filter.phase, offersRetryNow),
    table(
      t("runs"),
      [
        t("actor.key"),
        t("run.phase"),
        `#${t("version")}`,
        t("run.started"),
        `#${t("duration")}`,
        t("runs.progress"),
      ],
      found.map((run) => runRow(app, type, run, described?.times.result)),
      emptyText(next, filter),
    ),
    filters.pageLinks("from", next),
  ];

  return {
    title: type,
    app,
    frame: () => [
      timesSwitch(),
      crumbsOf(app),
      h("h1", {}, t("runs.of", { type })),
      h(
        "form",
        { class: "bar", onsubmit: open },
        h("label", {}, t("run.phase"), phases),
        filters.text(t("actor.keyOrPrefix"), "key", true),
        h("button", { type: "submit" }, t("actor.open")),
      ),
      h(
        "div",
        { class: "bar" },
        filters.input(t("version"), "version", "number"),
        filters.input(t("runs.startedAfter"), "after", "datetime-local"),
        filters.input(t("runs.startedBefore"), "before", "datetime-local"),
      ),
      outcome,
    ],
    load,
    show: (data) => (data ? list(data) : h("p", { class: "dim" }, t("actors.notPermitted"))),
  };
}
