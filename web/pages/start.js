// The overview. Administrators see whether the cluster is healthy, what it is doing and what has
// changed; other users see their permissions.
import {
  activityGraphs,
  loadActivity,
  missingNodesNote,
  WHOLE_CLUSTER,
  writeGraphsOfCluster,
} from "../activity.js";
import { linkTo } from "../address.js";
import { accounts, cluster, services } from "../api.js";
import { graphCards } from "../graph.js";
import { health } from "../health.js";
import { t } from "../language.js";
import { modules } from "../modules.js";
import { loadOverview } from "../overview.js";
import { card, command, h, long, notice, number, replace, table, tag } from "../page.js";
import { session } from "../session.js";
import { actionText } from "./accounts.js";
import { appLink, stateTag } from "./apps.js";
import { changesList, recentChanges } from "./changes.js";
import { healthTag } from "./findings.js";
import { curlPost, firstApp, firstConfiguration, firstService, tokenHint } from "./first_steps.js";
import {
  countCards,
  groupsTable,
  kindsSection,
  topGroupsOf,
  topGroupsSection,
} from "./group_lists.js";
import { catchingUpNotice, lostLearnersNote, protectionTags } from "./node_notes.js";
import { listApps } from "./resharding.js";
import { servicesTable } from "./services.js";

const UNHEALTHY_SHOWN = 10;
/** The groups that are on every node come first, and some of them are built in. */
const GROUPS_READ = 20;
const BUILT_IN_GROUP = /^(kv|strings|nacos_.*|naming_.*)$/;

/** @param {import("../health.js").Member} node */
const nodeChip = ({ id, state, version }) =>
  h(
    "a",
    { class: "node", href: linkTo("map"), "data-state": state, "data-focus": `node ${id}` },
    t("node", { id }),
    state === "up" ? h("span", { class: "dim" }, version ?? t("unknown")) : healthTag(state),
  );

/** The verdict, the nodes by zone, and their protection. */
function healthSummary() {
  const { status, nodes } = health.verdict;
  const count = nodes.filter((node) => node.state === "up").length;
  const zones = [...new Set(nodes.map((node) => node.zone ?? ""))].sort();
  /** @param {string} zone */
  const zoneOf = (zone) =>
    h(
      "div",
      {},
      zones.some(Boolean) && h("div", { class: "dim" }, zone ? t("zone", { zone }) : t("zone.none")),
      h("div", { class: "chips" }, nodes.filter((node) => (node.zone ?? "") === zone).map(nodeChip)),
    );
  return h(
    "section",
    { class: "verdict", "aria-label": t("health") },
    h(
      "div",
      {},
      healthTag(status),
      h(
        "div",
        { class: "dim" },
        nodes.length > 0 ? t("start.nodes", { count, all: nodes.length }) : t("start.noHealth"),
      ),
    ),
    h("div", { class: "placed" }, zones.map(zoneOf)),
    protectionTags(),
  );
}

/**
 * While a node is down, the verdict is critical whether or not the groups still miss that node.
 * @param {import("../overview.js").Overview} overview
 */
function groupsSummary(overview) {
  const { total, nodes, current } = overview;
  return [
    h("div", { class: "cards" }, countCards(total)),
    catchingUpNotice(nodes),
    current &&
      nodes.some(({ state }) => state === "down") &&
      total.missing_replica + total.leaderless === 0 &&
      h("p", { class: "notice good" }, t("start.whole")),
    lostLearnersNote(overview),
  ];
}

/** @param {any[]} all */
const appsTable = (all) =>
  table(
    t("start.apps"),
    [t("app"), t("graph.calls"), t("graph.p99"), t("graph.errors"), t("graph.backlog")],
    all.map((app) => ({
      cells: [
        [
          appLink(app.name),
          h(
            "div",
            { class: "chips" },
            stateTag(app),
            app.dead_letters > 0 &&
              tag("bad", t("start.deadLetters", { count: number(app.dead_letters) })),
          ),
        ],
        ...Object.values(activityGraphs(app.name)).map((graph) => graph.element),
      ],
    })),
    firstApp(),
  );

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
 * @param {any} nacos
 */
const servicesSection = (namespace, nacos) => [
  h("h2", {}, t("services")),
  h("div", { class: "cards" }, nacosCards(namespace, nacos)),
  nacos.services.length > 0 && [
    h("h2", {}, t("start.unhealthy")),
    servicesTable(namespace, nacos.services, ""),
  ],
];

/**
 * @param {string} namespace
 * @param {any} data
 */
const administratorsView = (namespace, { all, kinds, top, own, hasCalls, changes, nacos }) => [
  h("h2", {}, t("start.activity")),
  graphCards([
    ...writeGraphsOfCluster,
    ...(hasCalls || all.length > 0 ? Object.values(activityGraphs(WHOLE_CLUSTER)) : []),
  ]),
  !changes && notice(t("start.noActivity")),
  missingNodesNote(),
  h(
    "div",
    { class: "overview" },
    h(
      "section",
      {},
      kindsSection(kinds),
      top && topGroupsSection(top),
      own.length > 0 && [h("h2", {}, t("start.processors")), groupsTable(own, "")],
      (all.length > 0 || kinds.length + own.length === 0) && [
        h("h2", {}, t(all.length > 0 ? "start.apps" : "start.firstApp")),
        appsTable(all),
      ],
      nacos?.total > 0 && servicesSection(namespace, nacos),
    ),
    changes && h("section", {}, h("h2", {}, t("changes")), changesList(changes)),
  ),
];

/**
 * @param {string} namespace
 * @param {any} data
 */
function usersView(namespace, { nacos, version }) {
  const about = h("p", { class: "dim" }, t("start.about", { version }));
  if (!nacos) return [about, notice(t("start.notAdministrator")), session.mayUse() && rights()];
  if (session.who?.permissions.length === 0) return [about, noRights()];
  return [
    about,
    rights(),
    nacos.total > 0
      ? servicesSection(namespace, nacos)
      : [h("h2", {}, t("start.next")), firstService(namespace), firstConfiguration(namespace)],
  ];
}

/**
 * @param {string[]} _
 * @param {import("../page.js").Context} context
 * @returns {import("../page.js").Page}
 */
export function startPage(_, { namespace }) {
  const { isAdministrator } = session;
  const loadServices = () =>
    modules.hasNacos ? services.list({ namespace, unhealthy: true, size: UNHEALTHY_SHOWN }) : null;

  // The counts are above the findings, and must not stay there if the node stops responding.
  const counts = h("div");
  const loadGroups = async () => {
    const overview = await loadOverview({ limit: GROUPS_READ }).catch(() => null);
    replace(counts, overview && groupsSummary(overview));
    return overview;
  };

  const loadCluster = async () => {
    const [all, overview, activity, nacos] = await Promise.all([
      listApps(),
      loadGroups(),
      loadActivity(),
      loadServices(),
    ]);
    return {
      kinds: overview?.kinds ?? [],
      top: overview && overview.kinds.length > 0 && topGroupsOf(overview),
      own: (overview?.groups ?? []).filter(
        ({ name, kind, app }) => !kind && !app && !BUILT_IN_GROUP.test(name),
      ),
      hasCalls: activity?.nodes.some(({ total }) => total.calls.some(Boolean)),
      // Only what is shown, so that the page is rendered again only rarely.
      all: all.map((app) => ({
        name: app.name,
        version: app.version,
        restore_unfinished: app.restore_unfinished,
        problem: app.problem,
        resharding: Boolean(app.resharding),
        stopped: app.stopped,
        stopped_tenants: app.stopped_tenants,
        paused_types: app.paused_types,
        dead_letters: app.dead_letters,
        workers: app.workers?.map((/** @type {any} */ { version }) => ({ version })),
        waiting_actors: Math.sign(app.waiting_actors ?? 0),
      })),
      changes: activity && recentChanges(activity),
      missing: activity?.missing,
      nacos,
    };
  };

  const loadUser = async () => {
    const [state, nacos] = await Promise.all([
      cluster.state(),
      loadServices(),
      // Without Nacos, no other request fails for a signed-out user and offers to sign in.
      session.who || modules.hasNacos ? null : accounts.me(),
    ]);
    return { version: state.troupe_version, nacos };
  };

  return {
    title: t("start"),
    frame: () => [h("h1", {}, t("start"))],
    summary: () => isAdministrator && [healthSummary(), counts],
    concerns: () => true,
    load: isAdministrator ? loadCluster : loadUser,
    show: (data) => (isAdministrator ? administratorsView : usersView)(namespace, data),
  };
}
