// The problems that this node reports for its groups, registered or not.
import { linkTo } from "../address.js";
import { t } from "../language.js";
import { h, long, table, tag } from "../page.js";

/** @typedef {{group: string, kind: string, message: string}} Problem */

/** @type {Record<string, [string, import("../language.js").TextKey]>} */
const KINDS = {
  not_founded: ["warn", "problem.notFounded"],
  conflict: ["bad", "problem.conflict"],
  diverged: ["bad", "problem.diverged"],
  no_majority: ["bad", "problem.noMajority"],
  replies_differ: ["warn", "problem.repliesDiffer"],
  suspended: ["bad", "problem.suspended"],
  stuck: ["bad", "problem.stuck"],
  unsupported_version: ["bad", "problem.unsupportedVersion"],
  unregistered: ["warn", "problem.unregistered"],
};

/**
 * @param {any[]} groups
 * @returns {Problem[]}
 */
export const problemsOf = (groups) =>
  groups.flatMap((group) =>
    group.problems.map((/** @type {any} */ { kind, message }) => ({
      group: group.name,
      kind,
      message,
    })),
  );

/**
 * Registered groups, then unregistered ones.
 * @param {any} data what GET /admin/v1/groups returns
 * @returns {any[]}
 */
export const allGroups = (data) => [...data.groups, ...(data.unregistered ?? [])];

/**
 * A group that has yet to be founded has no leader to lose.
 * @param {any} group
 */
export const hasLostLeader = (group) =>
  !group.leader &&
  !group.problems.some((/** @type {any} */ problem) => problem.kind === "not_founded");

/** @param {string} kind */
export const problemTag = (kind) =>
  kind in KINDS ? tag(KINDS[kind][0], t(KINDS[kind][1])) : tag("bad", kind);

/** @param {Problem[]} problems */
export const problemsTable = (problems) =>
  problems.length > 0 &&
  h(
    "section",
    { class: "problems" },
    table(
      t("problems"),
      [t("problem"), t("group.name"), t("problem.details")],
      problems.map(({ group, kind, message }) => ({
        cells: [
          problemTag(kind),
          h(
            "a",
            { href: linkTo("group", [group]), "data-focus": `${kind} ${group}` },
            long(group),
          ),
          h("span", { lang: "en" }, message),
        ],
      })),
      "",
    ),
  );
