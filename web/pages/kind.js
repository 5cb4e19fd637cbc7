// One kind: its groups by page, those that use the most, and buttons to create and remove one.
import { linkTo } from "../address.js";
import { kinds } from "../api.js";
import { ask, confirm, field } from "../dialog.js";
import { t } from "../language.js";
import { loadOverview } from "../overview.js";
import { button, card, h, notice, pager, table } from "../page.js";
import { filtersOf } from "./filters.js";
import { groupsIn } from "./findings.js";
import {
  conditions,
  countCards,
  groupLink,
  groupsTable,
  rate,
  sizeOf,
  sizeRankingTitle,
} from "./group_lists.js";
import { quotaText } from "./group_use.js";

/** @typedef {import("../overview.js").GroupRow} GroupRow */

const PAGE_SIZE = 25;

/** @param {string} kind */
async function create(kind) {
  const name = await ask({
    title: t("kind.createTitle", { kind }),
    action: t("create"),
    body: [
      h("p", {}, field(t("key"), "key", { required: true, pattern: "[\\w.\\-]{1,128}" })),
      h("p", { class: "dim" }, t("kind.keyHint", { kind })),
    ],
    act: async (form, submission) => {
      const wanted = `${kind}:${form.get("key")}`;
      await kinds.create(wanted, submission);
      return wanted;
    },
  });
  if (typeof name === "string") location.hash = linkTo("group", [name]);
}

/**
 * Uses the exact name, so that a dialog that stays open cannot remove a later group of that name.
 * @param {string} name
 */
async function remove(name) {
  const exactName = await kinds.exactName(name);
  const title = t("kind.removeTitle", { name });
  await confirm(title, t("kind.removeWhy"), t("remove"), () => kinds.remove(exactName), true);
}

/**
 * @param {string} title
 * @param {string} measure
 * @param {GroupRow[]} groups
 * @param {(group: GroupRow) => import("../page.js").Child} valueOf
 * @param {string} empty
 */
const ranking = (title, measure, groups, valueOf, empty) =>
  table(
    title,
    [title, `#${measure}`],
    groups.map((group) => ({ cells: [groupLink(group.name), valueOf(group)] })),
    empty,
  );

/**
 * @param {import("../overview.js").Overview} overview
 * @param {import("../overview.js").Counts} counts of the kind
 */
const rankings = ({ busiest, largest, fullest }, { unmeasured }) => [
  fullest.length > 0 &&
    ranking(t("kind.fullest"), t("quota"), fullest, (group) => quotaText(group.quota), ""),
  ranking(
    t("kind.busiest"),
    t("graph.writes"),
    busiest,
    (group) => rate(group.writes_per_second),
    t("kind.noWrites"),
  ),
  ranking(
    sizeRankingTitle(t("kind.largest"), unmeasured),
    t("size"),
    largest,
    sizeOf,
    unmeasured > 0 ? "–" : t("kind.noData"),
  ),
];

/**
 * @param {string[]} parts
 * @param {import("../page.js").Context} context
 * @returns {import("../page.js").Page}
 */
export function kindPage([kind = ""], context) {
  const filters = filtersOf(context);
  /** @param {string} name */
  const removeButton = (name) =>
    button(t("remove"), () => remove(name).then(context.refresh), { key: `remove ${name}` });

  /** @param {import("../overview.js").Overview} overview */
  const show = (overview) => {
    const counts = overview.kinds.find(({ name }) => name === kind);
    if (!counts) return notice(t("kind.none", { kind }));
    const empty = t(counts.groups === 0 ? "kind.empty" : "groups.notFound");
    return [
      !overview.current && notice(t("placement.stale"), true),
      h(
        "div",
        { class: "cards" },
        countCards(counts, (only) => linkTo("kind", [kind], { only })),
        card(t("kind.size"), sizeOf(counts)),
        card(t("kind.writes"), rate(counts.writes_per_second)),
      ),
      h(
        "div",
        { class: "kind" },
        h(
          "section",
          {},
          groupsTable(overview.groups, empty, removeButton),
          pager(filters.page, PAGE_SIZE, overview.matching, filters.go),
        ),
        h("aside", {}, rankings(overview, counts)),
      ),
    ];
  };

  return {
    title: kind,
    frame: () => [
      h("p", { class: "crumbs" }, h("a", { href: linkTo("groups") }, t("groups"))),
      h("h1", {}, kind),
      h(
        "div",
        { class: "bar" },
        filters.text(t("groups.name"), "name"),
        filters.choice(t("groups.only"), "only", conditions()),
        button(t("kind.create"), () => create(kind), { quiet: false }),
        h("a", { class: "button quiet", href: linkTo("map", [], { of: kind }) }, t("map.show")),
      ),
    ],
    concerns: (finding) =>
      finding.app === kind || groupsIn(finding).some((group) => group.startsWith(`${kind}:`)),
    isSecondary: () => true,
    load: () =>
      loadOverview({
        of: kind,
        contains: filters.value("name"),
        only: filters.value("only"),
        offset: (filters.page - 1) * PAGE_SIZE,
        limit: PAGE_SIZE,
      }),
    show,
  };
}
