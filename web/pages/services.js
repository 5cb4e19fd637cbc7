// The services of a namespace, highlighting those that need attention.
import { linkTo } from "../address.js";
import { services } from "../api.js";
import { t } from "../language.js";
import { card, h, long, number, pager, table, tag } from "../page.js";
import { filtersOf } from "./filters.js";
import { firstService } from "./first_steps.js";

const PAGE_SIZE = 50;

/** @typedef {{hosts: number, healthy: number, enabled: number}} Counts of instances */

/** @param {Counts} s */
const needsAttention = (s) => s.healthy < s.hosts || (s.hosts > 0 && s.enabled === 0);

/** @param {Counts} s */
function healthOf(s) {
  if (s.hosts === 0) return tag("plain", t("health.empty"));
  const sick = s.hosts - s.healthy;
  const disabled = s.hosts - s.enabled;
  return [
    !needsAttention(s) && tag("good", t("healthy")),
    sick > 0 && tag("bad", sick === s.hosts ? t("health.all") : t("health.some", { count: sick })),
    disabled > 0 && " ",
    disabled === s.hosts
      ? tag("bad", t("health.allDisabled"))
      : disabled > 0 && tag("warn", t("health.disabled", { count: disabled })),
  ];
}

/**
 * @param {string} namespace
 * @param {any[]} found
 * @param {import("../page.js").Child} empty
 */
export function servicesTable(namespace, found, empty) {
  const heads = [
    t("health"),
    t("service"),
    t("group"),
    `#${t("instances")}`,
    `#${t("instances.healthy")}`,
    t("kind"),
  ];
  return table(
    t("services"),
    heads,
    found.map((s) => ({
      class: needsAttention(s) && "bad",
      cells: [
        healthOf(s),
        h(
          "a",
          {
            href: linkTo("service", [namespace, s.group, s.name]),
            "data-focus": `${s.group}@@${s.name}`,
          },
          long(s.name),
        ),
        long(s.group),
        number(s.hosts),
        number(s.healthy),
        s.ephemeral ? t("ephemeral") : t("persistent"),
      ],
    })),
    empty,
  );
}

/**
 * @param {string[]} _
 * @param {import("../page.js").Context} context
 * @returns {import("../page.js").Page}
 */
export function servicesPage(_, context) {
  const { namespace } = context;
  const filters = filtersOf(context);
  return {
    title: t("services"),
    frame: () => [
      h("h1", {}, t("services")),
      h(
        "div",
        { class: "bar" },
        filters.text(t("services.name"), "name"),
        filters.text(t("services.group"), "group"),
        filters.check(t("services.unhealthy"), "unhealthy"),
      ),
    ],
    load: () =>
      services.list({
        namespace,
        name: filters.value("name"),
        group: filters.value("group"),
        unhealthy: filters.value("unhealthy"),
        page: filters.page,
        size: PAGE_SIZE,
      }),
    show: (data) => [
      h(
        "div",
        { class: "cards" },
        card(t("services.count"), number(data.total)),
        card(t("instances.count"), number(data.instances)),
        card(t("instances.unhealthy"), number(data.unhealthy), data.unhealthy > 0),
      ),
      servicesTable(
        namespace,
        data.services,
        data.total > 0 ? t("services.notFound") : firstService(namespace),
      ),
      pager(filters.page, PAGE_SIZE, data.matching, filters.go),
    ],
  };
}
