// Nacos namespaces, which isolate services and configurations.
import { linkTo } from "../address.js";
import { namespaces } from "../api.js";
import { ask, confirm, field } from "../dialog.js";
import { t } from "../language.js";
import { button, h, long, number, table } from "../page.js";
import { session } from "../session.js";

/** @typedef {Awaited<ReturnType<typeof namespaces.list>>[number]} Namespace */

/** @param {Namespace | null} old null: a new one */
const namespaceDialog = (old) =>
  ask({
    title: old ? t("namespace.change", { name: old.name }) : t("namespace.new"),
    action: old ? t("save") : t("create"),
    body: [
      h(
        "p",
        {},
        field(t("namespace.name"), "name", {
          required: true,
          value: old?.name ?? "",
          maxlength: 256,
        }),
      ),
      !old &&
        h(
          "p",
          {},
          field(t("namespace.id"), "id", {
            pattern: "[\\w\\-]*",
            maxlength: 128,
            placeholder: t("namespace.idHint"),
          }),
        ),
      h(
        "p",
        {},
        field(t("config.description"), "description", {
          value: old?.description ?? "",
          maxlength: 256,
        }),
      ),
    ],
    act: (form, submission) => {
      const [name, description] = [String(form.get("name")), String(form.get("description"))];
      return old
        ? namespaces.rename(old, name, description)
        : namespaces.create(String(form.get("id")), name, description, submission);
    },
  });

/**
 * @param {string[]} _
 * @param {import("../page.js").Context} context
 * @returns {import("../page.js").Page}
 */
export function namespacesPage(_, { refresh }) {
  /** @param {Namespace} n */
  const actions = (n) =>
    h(
      "div",
      { class: "bar small tight" },
      button(t("change"), () => namespaceDialog(n).then(refresh), { key: `change ${n.id}` }),
      button(
        t("remove"),
        () =>
          confirm(
            t("namespace.removeTitle", { name: n.name }),
            t("namespace.removeWhy"),
            t("remove"),
            () => namespaces.remove(n.id),
            true,
          ).then(refresh),
        { key: `remove ${n.id}` },
      ),
    );
  /** @param {Namespace} n */
  const row = (n) => ({
    cells: [
      long(n.name),
      h("span", { class: "mono" }, long(n.id)),
      long(n.description),
      n.configurations !== null && number(n.configurations),
      h(
        "div",
        { class: "bar tight" },
        h("a", { href: linkTo("services", [], { namespace: n.id }) }, t("services")),
        h("a", { href: linkTo("configs", [], { namespace: n.id }) }, t("configs")),
      ),
      ...(session.isAdministrator ? [n.id !== "public" && actions(n)] : []),
    ],
  });
  const heads = [
    t("namespace.name"),
    t("namespace.id"),
    t("config.description"),
    `#${t("configs")}`,
    t("namespace.holds"),
  ];
  return {
    title: t("namespaces"),
    frame: () => [
      h("h1", {}, t("namespaces")),
      session.isAdministrator &&
        h(
          "div",
          { class: "bar" },
          button(t("namespace.new"), () => namespaceDialog(null).then(refresh), { quiet: false }),
        ),
    ],
    load: namespaces.list,
    show: (data) =>
      table(
        t("namespaces"),
        session.isAdministrator ? [...heads, t("actions")] : heads,
        data.map(row),
        t("namespaces.none"),
      ),
  };
}
