// One service: its instances, subscribers and settings.
import { linkTo } from "../address.js";
import { services } from "../api.js";
import { ask, confirm, field } from "../dialog.js";
import { t } from "../language.js";
import { ago, button, card, date, h, long, number, pager, table, tag } from "../page.js";
import { session } from "../session.js";
import { filtersOf } from "./filters.js";

const PAGE_SIZE = 100;

/** @typedef {import("../api.js").Service} Service */

// Clients register IPv6 addresses with and without brackets.
/** @param {string} ip */
const isBareV6 = (ip) => ip.includes(":") && !ip.startsWith("[");
/** @param {{ip: string, port: number}} host */
const addressOf = (host) => `${isBareV6(host.ip) ? `[${host.ip}]` : host.ip}:${host.port}`;

/** @param {any} host */
const stateOf = (host) => [
  host.healthy ? host.enabled && tag("good", t("healthy")) : tag("bad", t("unhealthy")),
  !host.enabled && [" ", tag("warn", t("disabled"))],
];

/** @param {any} host */
function whyOf(host) {
  if (!host.health_since_ms) return h("span", { class: "dim" }, t("instance.asRegistered"));
  const since = t("instance.since", {
    when: date(host.health_since_ms),
    ago: ago(host.health_since_ms),
  });
  return [
    host.health_reason && h("div", { class: host.healthy ? "dim" : "why" }, host.health_reason),
    h("div", { class: "dim" }, since),
  ];
}

/**
 * @param {Service} s
 * @param {any} host
 */
const weightDialog = (s, host) =>
  ask({
    title: t("weight.title", { address: addressOf(host) }),
    action: t("weight.set"),
    body: field(t("weight.range"), "weight", {
      type: "number",
      min: 0,
      max: 10000,
      step: "any",
      value: host.weight,
      required: true,
    }),
    act: (form) => services.adjust(s, host, { weight: String(form.get("weight")) }),
  });

/**
 * @param {Service} s
 * @param {any} host
 */
function switchDialog(s, host) {
  const action = host.enabled ? t("disable") : t("enable");
  const title = t(host.enabled ? "disable.title" : "enable.title", { address: addressOf(host) });
  return confirm(
    title,
    host.enabled ? t("disable.why") : t("enable.why"),
    action,
    () => services.adjust(s, host, { enabled: !host.enabled }),
    host.enabled,
  );
}

/**
 * @param {Service} s
 * @param {any} host
 */
const deregisterDialog = (s, host) =>
  confirm(
    t("deregister.title", { address: addressOf(host) }),
    t("deregister.why", { service: `${s.group}@@${s.name}` }),
    t("deregister"),
    () => services.deregister(s, host),
    true,
  );

/**
 * @param {Service} s
 * @param {any} host
 * @param {() => void} refresh
 */
function actionsOf(s, host, refresh) {
  /**
   * @param {string} text
   * @param {(s: Service, host: any) => Promise<unknown>} dialog
   */
  const action = (text, dialog) =>
    button(text, () => dialog(s, host).then(refresh), {
      key: `${addressOf(host)} ${host.cluster} ${text}`,
    });
  return h(
    "div",
    { class: "bar small tight" },
    action(host.enabled ? t("disable") : t("enable"), switchDialog),
    action(t("weight"), weightDialog),
    action(t("deregister"), deregisterDialog),
  );
}

/** @param {any} data */
function settingsOf(data) {
  const rows = [{ cells: [t("settings.protection"), String(data.protect_threshold)] }];
  for (const c of data.clusters) {
    const port = c.use_instance_port
      ? t("settings.ownPort")
      : t("settings.port", { port: c.check_port });
    rows.push({ cells: [t("settings.check", { cluster: c.name }), `${c.checker}, ${port}`] });
  }
  for (const [key, value] of Object.entries(data.metadata)) {
    rows.push({ cells: [`${t("metadata")} ${key}`, value] });
  }
  return table(t("settings"), [t("setting"), t("value")], rows, "");
}

/** @param {any[]} found */
const subscribersTable = (found) =>
  table(
    t("subscribers"),
    [t("subscribers.address"), t("subscribers.agent"), t("subscribers.app")],
    found.map((who) => ({ cells: [`${who.ip}:${who.port}`, long(who.agent), long(who.app)] })),
    t("subscribers.none"),
  );

/**
 * @param {string[]} parts
 * @param {import("../page.js").Context} context
 * @returns {import("../page.js").Page}
 */
export function servicePage([namespace, group, name], context) {
  const { refresh } = context;
  const filters = filtersOf(context);
  const s = { namespace, group, name };
  const mayWrite = session.may("w", { namespace, group, name: `naming/${name}` });
  const heads = [
    t("state"),
    t("instance"),
    t("instance.why"),
    t("cluster"),
    `#${t("weight")}`,
    t("metadata"),
  ];
  /** @param {any} host */
  const row = (host) => ({
    class: !host.healthy ? "bad" : !host.enabled && "off",
    cells: [
      stateOf(host),
      h("span", { class: "mono" }, long(addressOf(host))),
      whyOf(host),
      host.cluster,
      number(host.weight),
      Object.entries(host.metadata).map(([key, value]) =>
        h("div", { class: "mono" }, long(`${key}=${value}`)),
      ),
      ...(mayWrite ? [actionsOf(s, host, refresh)] : []),
    ],
  });
  return {
    title: name,
    frame: () => [
      h(
        "p",
        { class: "crumbs" },
        h(
          "a",
          { href: linkTo("services", [], namespace === "public" ? {} : { namespace }) },
          t("services"),
        ),
        ` / ${group}`,
      ),
      h("h1", {}, name),
    ],
    load: async () => {
      const [data, subscribers] = await Promise.all([services.get(s), services.subscribers(s)]);
      return { data, subscribers: subscribers.subscribers };
    },
    show: ({ data, subscribers }) => {
      const sick = data.hosts.filter((/** @type {any} */ host) => !host.healthy);
      // Instances that need attention come first, so that they are not hidden on a later page.
      const hosts = [...sick, ...data.hosts.filter((/** @type {any} */ host) => host.healthy)];
      return [
        h(
          "div",
          { class: "cards" },
          card(t("instances.count"), number(data.hosts.length)),
          card(t("instances.unhealthy"), number(sick.length), sick.length > 0),
          card(t("kind"), data.ephemeral ? t("ephemeral") : t("persistent")),
        ),
        table(
          t("instances"),
          mayWrite ? [...heads, t("actions")] : heads,
          hosts.slice((filters.page - 1) * PAGE_SIZE, filters.page * PAGE_SIZE).map(row),
          t("instances.none"),
        ),
        pager(filters.page, PAGE_SIZE, hosts.length, filters.go),
        h("h2", {}, t("subscribers")),
        subscribersTable(subscribers),
        h("h2", {}, t("settings")),
        settingsOf(data),
      ];
    },
  };
}
