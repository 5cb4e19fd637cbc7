// Users, their roles, and each role's permissions.
import { accounts, cluster, namespaces } from "../api.js";
import { ask, confirm, field } from "../dialog.js";
import { t } from "../language.js";
import { modules } from "../modules.js";
import { button, h, long, notice, table, tag } from "../page.js";
import { ACTORS, canNameNacosItem } from "../rights.js";

const ADMINISTRATOR = "ROLE_ADMIN";

/** @typedef {{role: string, resource: string, action: string}} Permission */

/** @type {Record<string, import("../language.js").TextKey>} */
const ACTIONS = { r: "permission.r", w: "permission.w", rw: "permission.rw" };
const NARROW_ACTIONS = ["call", "watch", "list", "states", "issue"];
/** @param {string} action */
export const actionText = (action) => (action in ACTIONS ? t(ACTIONS[action]) : action);

const passwordField = () =>
  h(
    "p",
    {},
    field(t("signIn.password"), "password", {
      type: "password",
      required: true,
      autocomplete: "new-password",
    }),
  );

const userDialog = () =>
  ask({
    title: t("user.new"),
    action: t("create"),
    body: [h("p", {}, field(t("signIn.user"), "username", { required: true })), passwordField()],
    act: (form) => accounts.addUser(String(form.get("username")), String(form.get("password"))),
  });

/** @param {string} user */
const passwordDialog = (user) =>
  ask({
    title: t("user.password", { user }),
    action: t("save"),
    body: passwordField(),
    act: (form) => accounts.setPassword(user, String(form.get("password"))),
  });

/** @param {string} user */
const roleDialog = (user) =>
  ask({
    title: t("role.give", { user }),
    action: t("role.giveIt"),
    body: [
      h("p", {}, field(t("role"), "role", { required: true })),
      h("p", { class: "dim" }, t("role.hint")),
    ],
    act: (form) => accounts.giveRole(String(form.get("role")), user),
  });

/**
 * Rejects a permission that would grant nothing. The node cannot, because a module may have
 * resources of its own, and a namespace can be used without being created.
 * @param {string} namespace
 * @param {string} name
 */
async function checkResource(namespace, name) {
  if (namespace === ACTORS && !/[*/]/.test(name)) throw new Error(t("permission.noType"));
  if (namespace.startsWith("@")) return;
  if (!canNameNacosItem(name)) throw new Error(t("permission.noKind", { name }));
  const all = await namespaces.list();
  const named = !all.some(({ id }) => id === namespace) && all.find((n) => n.name === namespace);
  if (named) throw new Error(t("permission.displayName", { name: namespace, id: named.id }));
  if (!/^[\w*-]+$/.test(namespace)) throw new Error(t("permission.noNamespace"));
}

/**
 * Has a field for each part, so that users need not know the resource syntax.
 * @param {boolean} isForActors otherwise for services and configurations
 */
const permissionDialog = (isForActors) =>
  ask({
    title: t(isForActors ? "permission.newActors" : "permission.new"),
    action: t("create"),
    body: [
      h("p", {}, field(t("role"), "role", { required: true })),
      h(
        "div",
        { class: "bar" },
        isForActors
          ? h("input", { type: "hidden", name: "namespace", value: ACTORS })
          : field(t("namespace"), "namespace", { value: "public", required: true }),
        field(t(isForActors ? "app" : "group"), "group", { value: "*", required: true }),
        field(t("permission.name"), "name", { value: "*", required: true }),
      ),
      h("p", { class: "dim" }, t(isForActors ? "permission.hintActors" : "permission.hint")),
      h(
        "p",
        {},
        h(
          "label",
          {},
          t("permission.action"),
          h(
            "select",
            { name: "action" },
            h("option", { value: "r" }, t("permission.r")),
            h("option", { value: "w" }, t("permission.w")),
            h("option", { value: "rw" }, t("permission.rw")),
            (isForActors ? NARROW_ACTIONS : []).map((value) => h("option", { value }, value)),
          ),
        ),
      ),
      ...(isForActors ? [h("p", {}, field(t("permission.handler"), "handler", {}))] : []),
    ],
    act: async (form) => {
      await checkResource(String(form.get("namespace")), String(form.get("name")));
      await accounts.permit({
        role: String(form.get("role")),
        resource: ["namespace", "group", "name"].map((part) => form.get(part)).join(":"),
        // The node rejects a handler with another action than call, and call without one.
        action: [form.get("action"), form.get("handler")].filter(Boolean).join(":"),
      });
    },
  });

const workerPermissionDialog = () =>
  ask({
    title: t("permission.newWorkers"),
    action: t("create"),
    body: [
      h("p", {}, field(t("role"), "role", { required: true })),
      h("p", {}, field(t("app"), "app", { required: true, pattern: "[^:]+" })),
      h("p", { class: "dim" }, t("permission.hintWorkers")),
    ],
    act: (form) =>
      accounts.permit({
        role: String(form.get("role")),
        resource: `@worker:${form.get("app")}`,
        action: "w",
      }),
  });

/**
 * @param {string} user
 * @param {string[]} roles
 * @param {() => void} refresh
 */
const userRow = (user, roles, refresh) => ({
  cells: [
    long(user),
    roles.map((role) => [
      tag(role === ADMINISTRATOR ? "warn" : "plain", role),
      // This role could not be granted again.
      role !== ADMINISTRATOR &&
        button(
          "×",
          () =>
            confirm(
              t("role.takeTitle", { role, user }),
              t("role.takeWhy"),
              t("role.takeIt"),
              () => accounts.takeRole(role, user),
              true,
            ).then(refresh),
          { key: `take ${role} ${user}` },
        ),
      " ",
    ]),
    h(
      "div",
      { class: "bar small tight" },
      button(t("role.giveIt"), () => roleDialog(user).then(refresh), { key: `give ${user}` }),
      button(t("signIn.password"), () => passwordDialog(user).then(refresh), {
        key: `password ${user}`,
      }),
      !roles.includes(ADMINISTRATOR) &&
        button(
          t("remove"),
          () =>
            confirm(
              t("user.removeTitle", { user }),
              t("user.removeWhy"),
              t("remove"),
              () => accounts.removeUser(user),
              true,
            ).then(refresh),
          { key: `remove ${user}` },
        ),
    ),
  ],
});

/**
 * @param {Permission} p
 * @param {() => void} refresh
 */
const permissionRow = (p, refresh) => ({
  cells: [
    long(p.role),
    h("span", { class: "mono" }, long(p.resource)),
    actionText(p.action),
    button(
      t("remove"),
      () =>
        confirm(
          t("permission.removeTitle", { role: p.role }),
          p.resource,
          t("remove"),
          () => accounts.forbid(p),
          true,
        ).then(refresh),
      { key: `remove ${p.role} ${p.resource} ${p.action}` },
    ),
  ],
});

/**
 * @param {string[]} _
 * @param {import("../page.js").Context} context
 * @returns {import("../page.js").Page}
 */
export function accountsPage(_, { refresh }) {
  return {
    title: t("users"),
    frame: () => [
      h("h1", {}, t("users")),
      h(
        "div",
        { class: "bar" },
        button(t("user.new"), () => userDialog().then(refresh), { quiet: false }),
        modules.hasNacos &&
          button(t("permission.new"), () => permissionDialog(false).then(refresh)),
        button(t("permission.newActors"), () => permissionDialog(true).then(refresh)),
        button(t("permission.newWorkers"), () => workerPermissionDialog().then(refresh)),
      ),
    ],
    load: async () => {
      const [state, users, roles, permissions] = await Promise.all([
        cluster.state(),
        accounts.users(),
        accounts.roles(),
        accounts.permissions(),
      ]);
      return {
        isOn: state.auth_enabled === "true",
        users: users.pageItems.map((/** @type {any} */ user) => user.username),
        roles: roles.pageItems,
        permissions: permissions.pageItems,
      };
    },
    show: ({ isOn, users, roles, permissions }) => {
      /** @param {string} user */
      const rolesOf = (user) =>
        roles
          .filter((/** @type {any} */ r) => r.username === user)
          .map((/** @type {any} */ r) => r.role);
      return [
        !isOn && notice(t("users.off")),
        table(
          t("users"),
          [t("signIn.user"), t("roles"), t("actions")],
          users.map((/** @type {string} */ user) => userRow(user, rolesOf(user), refresh)),
          t("users.none"),
        ),
        h("h2", {}, t("permissions")),
        table(
          t("permissions"),
          [t("role"), t("permission.resource"), t("permission.action"), t("actions")],
          permissions.map((/** @type {Permission} */ p) => permissionRow(p, refresh)),
          t("permissions.none"),
        ),
      ];
    },
  };
}
