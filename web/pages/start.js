// The overview: cluster health, the user's permissions, and first steps on an empty cluster.
import { linkTo } from "../address.js";
import { cluster, services } from "../api.js";
import { t } from "../language.js";
import { card, command, h, long, notice, number, table } from "../page.js";
import { session } from "../session.js";
import { actionText } from "./accounts.js";
import { curlPost, firstConfiguration, firstKey, firstService, tokenHint } from "./first_steps.js";
import { allGroups, hasLostLeader, problemsOf } from "./group_problems.js";
import { servicesTable } from "./services.js";

const UNHEALTHY_SHOWN = 10;

/** @param {any} data */
function clusterCards({ nodes, lost, problems }) {
  const up = nodes.filter((/** @type {string} */ state) => state === "UP").length;
  return [
    card(
      t("start.nodes"),
      h("a", { href: linkTo("nodes") }, t("start.ofAll", { count: up, all: nodes.length })),
      up < nodes.length,
    ),
    card(t("groups.leaderless"), h("a", { href: linkTo("groups") }, number(lost)), lost > 0),
    card(t("groups.problems"), h("a", { href: linkTo("groups") }, number(problems)), problems > 0),
  ];
}

/** For a user without permissions: how an administrator can grant some. */
function noRights() {
  const user = session.who?.user ?? "";
  const accounts = "/nacos/v1/auth";
  const administrator = ["accessToken=TOKEN"];
  const role = "role=reader";
  const permission = [role, "resource=public:*:*", "action=r"];
  return [
    notice(t("start.noRights", { user })),
    command(
      [
        curlPost(`${accounts}/roles`, [role, `username=${user}`, ...administrator]),
        curlPost(`${accounts}/permissions`, [...permission, ...administrator]),
      ].join("\n"),
    ),
    tokenHint(),
  ];
}

const rights = () => [
  h("h2", {}, t("start.rights")),
  table(
    t("start.rights"),
    [t("role"), t("permission.resource"), t("permission.action")],
    (session.who?.permissions ?? []).map((p) => ({
      cells: [long(p.role), h("span", { class: "mono" }, long(p.resource)), actionText(p.action)],
    })),
    t("start.noRights", { user: session.who?.user ?? "" }),
  ),
];

/** @param {string} namespace */
const firstSteps = (namespace) => [
  h("h2", {}, t("start.next")),
  firstService(namespace),
  firstConfiguration(namespace),
  session.isAdministrator && firstKey(),
];

/**
 * @param {string[]} _
 * @param {import("../page.js").Context} context
 * @returns {import("../page.js").Page}
 */
export function startPage(_, { namespace }) {
  return {
    title: t("start"),
    frame: () => [h("h1", {}, t("start"))],
    load: async () => {
      const isAdministrator = session.isAdministrator;
      const [state, seen, nodes, groups] = await Promise.all([
        cluster.state(),
        services.list({ namespace, unhealthy: true, size: UNHEALTHY_SHOWN }),
        isAdministrator ? cluster.nodes() : [],
        isAdministrator ? cluster.groups() : { groups: [] },
      ]);
      return {
        isAdministrator,
        version: state.troupe_version,
        services: seen.total,
        instances: seen.instances,
        unhealthy: seen.unhealthy,
        unhealthyServices: seen.services,
        nodes: nodes.map((/** @type {any} */ node) => node.state),
        lost: groups.groups.filter(hasLostLeader).length,
        problems: problemsOf(allGroups(groups)).length,
      };
    },
    show: (data) => [
      h(
        "div",
        { class: "cards" },
        card(
          t("services.count"),
          h("a", { href: linkTo("services", [], { namespace }) }, number(data.services)),
        ),
        card(
          t("instances.unhealthy"),
          h(
            "a",
            {
              href: linkTo("services", [], {
                namespace,
                unhealthy: data.unhealthy > 0 ? "true" : "",
              }),
            },
            t("start.ofAll", { count: data.unhealthy, all: data.instances }),
          ),
          data.unhealthy > 0,
        ),
        data.isAdministrator && clusterCards(data),
        card(t("start.version"), data.version),
      ),
      data.unhealthyServices.length > 0 && [
        h("h2", {}, t("start.unhealthy")),
        servicesTable(namespace, data.unhealthyServices, ""),
      ],
      !data.isAdministrator && (session.who?.permissions.length === 0 ? noRights() : rights()),
      data.services === 0 &&
        (data.isAdministrator || session.who?.permissions.length !== 0) &&
        firstSteps(namespace),
    ],
  };
}
