// Shows the parts of the health verdict: its status, its findings and the states of nodes.
import { linkTo } from "../address.js";
import { health } from "../health.js";
import { t } from "../language.js";
import { knownKinds } from "../overview.js";
import { command, h, long, number, table, tag } from "../page.js";
import { namesResharding } from "./resharding.js";

/** @typedef {import("../health.js").Finding} Finding */

const FINDINGS_MAX = 50;
const WORST_FIRST = ["critical", "warning", "unknown"];

/**
 * Statuses, severities and node states.
 * @type {Map<string | undefined, [string, import("../language.js").TextKey]>}
 */
const LOOKS = new Map([
  ["healthy", ["good", "healthy"]],
  ["warning", ["warn", "health.warning"]],
  ["critical", ["bad", "health.critical"]],
  ["up", ["good", "node.up"]],
  ["down", ["bad", "node.down"]],
]);

/** @param {string | undefined} term anything else than a key of LOOKS is shown as unknown */
export function healthTag(term) {
  const [kind, text] = LOOKS.get(term) ?? ["plain", "unknown"];
  return tag(kind, t(text));
}

/** @param {Finding} finding */
const severityTag = ({ kind, severity, evidence }) =>
  kind === "app_unavailable" && namesResharding(evidence)
    ? tag("busy", t("app.resharding"))
    : healthTag(severity);

const GROUPS_MAX = 5;
/** The kinds of findings that the map explains. */
const OF_PLACEMENT = new Set(["directory", "missing_replica", "move", "placement", "zone"]);
/**
 * The section of an app's page that lists what a kind of finding is about.
 * @type {Map<string, import("../language.js").TextKey>}
 */
const APP_SECTIONS = new Map([
  ["dead_letters", "deadLetters"],
  ["paused", "paused"],
  ["no_worker", "workers"],
  ["worker_hung", "workers"],
  ["effect_overdue", "effects"],
  ["effect_failing", "effects"],
]);

/**
 * @param {Finding} finding
 * @param {string} app
 * @returns {[string, string][]} addresses with their texts
 */
function placesInApp({ kind, actor }, app) {
  if (knownKinds.has(app)) return [[linkTo("kind", [app]), t("finding.kind", { kind: app })]];
  /** @type {[string, string][]} */
  const places = [[linkTo("app", [app]), t("finding.app", { app })]];
  const isRun = (kind === "effect_failing" || kind === "workflow_waiting") && actor;
  const at = APP_SECTIONS.get(kind);
  if (at && !isRun) places.push([linkTo("app", [app], { at }), t(at)]);
  if (kind === "workflow_stuck") {
    places.push([linkTo("workflows", [], { at: `stuck ${app}` }), t("runs.stuck")]);
  }
  if (kind === "workflow_version") {
    places.push([linkTo("workflows", [], { at: `versions ${app}` }), t("runs.byVersion")]);
  }
  if (actor) {
    const [type, ...key] = actor.split("/");
    places.push([linkTo(isRun ? "run" : "actor", [app, type, key.join("/")]), actor]);
  }
  return places;
}

/** @param {Finding} finding */
export const groupsIn = ({ group, groups }) => groups ?? (group ? [group] : []);

/** @param {Finding} finding */
function affectedBy(finding) {
  const { kind, node, app } = finding;
  const groups = groupsIn(finding);
  const places = app ? placesInApp(finding, app) : [];
  for (const name of groups.slice(0, GROUPS_MAX)) {
    places.push([linkTo("group", [name]), t("finding.group", { group: name })]);
  }
  if (groups.length > GROUPS_MAX) places.push([linkTo("groups"), t("finding.moreGroups")]);
  if (OF_PLACEMENT.has(kind)) places.push([linkTo("map"), t("map")]);
  if (node) places.push([linkTo("nodes", [], { at: `node ${node}` }), t("node", { id: node })]);
  if (places.length === 0) places.push([linkTo("nodes"), t("cluster")]);
  return places.map(([href, text]) =>
    h("a", { href, "data-focus": `${kind} ${href}` }, long(text)),
  );
}

/**
 * A remedy is advice with commands in it. Only those that the server lists are offered for copying.
 * @param {Finding} finding
 */
function remedyOf({ remedy, commands = [] }) {
  /** @param {string} text */
  const advice = (text) => text && h("p", {}, text);
  let rest = remedy;
  const parts = commands.flatMap((each) => {
    const at = rest.indexOf(each.command);
    const before = rest.slice(0, at);
    rest = rest.slice(at + each.command.length).replace(/^[;,.:] /, "");
    return [advice(before), command(each.command)];
  });
  return h("div", { lang: "en" }, parts, advice(rest));
}

/**
 * The verdict reports a cause once: a lost quorum is a finding about nodes, and not about each
 * group and app that it stops.
 * @param {Finding} finding
 */
const concernsAll = ({ severity, group, app }) => severity === "critical" && !group && !app;

/**
 * Nothing if there are no such findings.
 * @param {(finding: Finding) => boolean} concerns
 * @param {(finding: Finding) => boolean} isListed for a page that lists its findings in two places
 */
export function findingsTable(concerns, isListed) {
  const findings = health.verdict.findings
    .filter((each) => concerns(each) || concernsAll(each))
    .filter(isListed);
  /** @param {Finding} finding */
  const rank = (finding) => WORST_FIRST.indexOf(finding.severity);
  const rows = [...findings]
    .sort((a, b) => rank(a) - rank(b))
    .slice(0, FINDINGS_MAX)
    .map((finding) => ({
      cells: [
        severityTag(finding),
        affectedBy(finding),
        [h("div", { lang: "en" }, finding.evidence), h("code", { class: "dim" }, finding.kind)],
        finding.remedy && remedyOf(finding),
      ],
    }));
  const hidden = findings.length - rows.length;
  return (
    rows.length > 0 && [
      table(
        t("findings"),
        [t("finding.severity"), t("finding.affected"), t("finding.evidence"), t("finding.remedy")],
        rows,
        "",
      ),
      hidden > 0 && h("p", { class: "dim" }, t("findings.more", { count: number(hidden) })),
    ]
  );
}

/**
 * Undefined if the verdict does not have the node.
 * @param {number} id
 */
export const nodeState = (id) => health.verdict.nodes.find((node) => node.id === id);
