// The overview: cluster health, the user's permissions, and first steps on an empty cluster.
import { linkTo } from "../address.js";
import { accounts, cluster, services } from "../api.js";
import { health } from "../health.js";
import { t } from "../language.js";
import { modules } from "../modules.js";
import { card, command, h, long, notice, number, table } from "../page.js";
import { session } from "../session.js";
import { actionText } from "./accounts.js";
import { healthTag } from "./findings.js";
import { curlPost, firstConfiguration, firstKey, firstService, tokenHint } from "./first_steps.js";
import { servicesTable } from "./services.js";

const UNHEALTHY_SHOWN = 10;

function clusterCards() {
  const { status } = health.verdict;
  const nodes = health.verdict.nodes.map((node) => node.state);
  const count = nodes.filter((state) => state === "up").length;
  const up = nodes.length > 0 ? t("start.ofAll", { count, all: nodes.length }) : t("unknown");
  return [
    card(t("start.health"), healthTag(status)),
    card(t("start.nodes"), h("a", { href: linkTo("nodes") }, up), nodes.includes("down")),
  ];
}

/** For a user without permissions: how an administrator can grant some. */
function noRights() {
  const user = session.who?.user ?? "";
  const auth = "/nacos/v1/auth";
  const administrator = ["accessToken=TOKEN"];
  const role = "role=reader";
  const permission = [role, "resource=public:*:*", "action=r"];
  return [
    notice(t("start.noRights", { user })),
    command(
      [
        curlPost(`${auth}/roles`, [role, `username=${user}`, ...administrator]),
        curlPost(`${auth}/permissions`, [...permission, ...administrator]),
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
 * @param {string} namespace
 * @param {any} nacos the namespace's service counts, and its unhealthy services
 */
const nacosCards = (namespace, { total, instances, unhealthy }) => [
  card(t("services.count"), h("a", { href: linkTo("services", [], { namespace }) }, number(total))),
  card(
    t("instances.unhealthy"),
    h(
      "a",
      { href: linkTo("services", [], { namespace, unhealthy: unhealthy > 0 ? "true" : "" }) },
      t("start.ofAll", { count: unhealthy, all: instances }),
    ),
    unhealthy > 0,
  ),
];

/**
 * @param {string} namespace
 * @param {any} data
 */
const nacosSections = (namespace, { nacos, isAdministrator }) => [
  nacos.services.length > 0 && [
    h("h2", {}, t("start.unhealthy")),
    servicesTable(namespace, nacos.services, ""),
  ],
  !isAdministrator && (session.who?.permissions.length === 0 ? noRights() : rights()),
  nacos.total === 0 &&
    (isAdministrator || session.who?.permissions.length !== 0) &&
    firstSteps(namespace),
];

/**
 * @param {string[]} _
 * @param {import("../page.js").Context} context
 * @returns {import("../page.js").Page}
 */
export function startPage(_, { namespace }) {
  return {
    title: t("start"),
    frame: () => [
      h("h1", {}, t("start")),
      h("p", { class: "dim" }, t(modules.hasNacos ? "start.aboutNacos" : "start.about")),
    ],
    concerns: () => true,
    load: async () => {
      const [state, nacos] = await Promise.all([
        cluster.state(),
        modules.hasNacos
          ? services.list({ namespace, unhealthy: true, size: UNHEALTHY_SHOWN })
          : null,
        // Without Nacos, no other request fails for a signed-out user and offers to sign in.
        session.who || modules.hasNacos ? null : accounts.me(),
      ]);
      return { isAdministrator: session.isAdministrator, version: state.troupe_version, nacos };
    },
    show: (data) => [
      h(
        "div",
        { class: "cards" },
        data.isAdministrator && clusterCards(),
        data.nacos && nacosCards(namespace, data.nacos),
        card(t("start.version"), data.version),
      ),
      data.nacos
        ? nacosSections(namespace, data)
        : !data.isAdministrator && [
            notice(t("start.notAdministrator")),
            session.mayUse() && rights(),
          ],
    ],
  };
}
