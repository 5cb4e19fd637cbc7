// The console: routes the URL to a page, refreshes it, and remembers the namespace and theme.
import { keepInAddress, linkTo, readAddress } from "./address.js";
import { apps, namespaces, NoResponse, Rejection } from "./api.js";
import { closeDialogs } from "./dialog.js";
import { formatExact } from "./exact_json.js";
import { health } from "./health.js";
import { chooseOtherLanguage, locale, t } from "./language.js";
import { findOtherNodes, lostNodeNotice, watchNode } from "./lost_node.js";
import { loadModules, modules } from "./modules.js";
import { knownKinds } from "./overview.js";
import { button, h, nodesOf, notice, replace, tag } from "./page.js";
import { accountsPage } from "./pages/accounts.js";
import { actorPage } from "./pages/actor.js";
import { appPage } from "./pages/app.js";
import { appsPage } from "./pages/apps.js";
import { configurationPage } from "./pages/configuration.js";
import { configurationsPage } from "./pages/configurations.js";
import { findingsTable, healthTag } from "./pages/findings.js";
import { groupPage } from "./pages/group.js";
import { groupsPage } from "./pages/groups.js";
import { keysPage } from "./pages/keys.js";
import { kindPage } from "./pages/kind.js";
import { mapPage } from "./pages/map.js";
import { namespacesPage } from "./pages/namespaces.js";
import { nodesPage } from "./pages/nodes.js";
import { reshardingBehind, reshardingNotice } from "./pages/resharding.js";
import { runPage } from "./pages/run.js";
import { runsPage } from "./pages/runs.js";
import { servicePage } from "./pages/service.js";
import { servicesPage } from "./pages/services.js";
import { startPage } from "./pages/start.js";
import { workflowsPage } from "./pages/workflows.js";
import { pathOf } from "./root.js";
import { session, signOutNote } from "./session.js";

/**
 * @typedef {import("./page.js").Page & {asked: number, shown: string, timer: number, region:
 * HTMLElement, at: string | null, loaded?: {data: any, timeMs: number}}} Open
 */

const REFRESH_MS = 2000;
const NAMESPACE = "troupe.namespace";
const THEME = "troupe.theme";

/**
 * @type {Record<string, (parts: string[], context: import("./page.js").Context) =>
 * import("./page.js").Page>}
 */
const PAGES = {
  start: startPage,
  apps: appsPage,
  app: appPage,
  actor: actorPage,
  workflows: workflowsPage,
  runs: runsPage,
  run: runPage,
  services: servicesPage,
  service: servicePage,
  configs: configurationsPage,
  config: configurationPage,
  namespaces: namespacesPage,
  keys: keysPage,
  map: mapPage,
  shards: mapPage, // for bookmarks
  groups: groupsPage,
  group: groupPage,
  kind: kindPage,
  nodes: nodesPage,
  users: accountsPage,
};
/** @type {Record<string, string>} */
const SECTION = {
  app: "apps",
  actor: "apps",
  runs: "workflows",
  run: "workflows",
  service: "services",
  config: "configs",
  group: "groups",
  kind: "groups",
  shards: "map",
};
const NAVIGATION = /** @type {const} */ ([
  "start",
  "map",
  "groups",
  "nodes",
  "apps",
  "workflows",
  "keys",
  "users",
]);
/** Sections that are listed only for administrators. */
const FOR_ADMINISTRATORS = new Set(["map", "groups", "nodes", "keys", "users"]);
/** Sections that exist only with the Nacos module. */
const OF_NACOS = new Set(["services", "configs", "namespaces"]);

/** @param {string} name of a page */
const exists = (name) =>
  Object.hasOwn(PAGES, name) && (modules.hasNacos || !OF_NACOS.has(SECTION[name] ?? name));

/** What the menu and the namespace picker offer to the current user. */
let choices = { hasApps: false, namespaces: /** @type {[string, string][]} */ ([]) };

/** Only apps have workflows. */
async function loadChoices() {
  const user = session.who?.user;
  try {
    const [names, known] = await Promise.all([
      session.isAdministrator ? apps.names() : [],
      session.who && modules.hasNacos ? namespaces.list() : [],
    ]);
    /** @type {typeof choices} */
    const found = { hasApps: names.length > 0, namespaces: known.map((n) => [n.id, n.name]) };
    if (user !== session.who?.user || JSON.stringify(found) === JSON.stringify(choices)) return;
    choices = found;
    showNavigation();
  } catch {
    // The page itself shows the error.
  }
}

/** The user's permissions and choices can change while any page is open. */
async function keepHeaderCurrent() {
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, REFRESH_MS));
    if (document.hidden) continue;
    await session.update();
    await loadChoices();
  }
}

/** @param {string} section */
const isListed = (section) =>
  exists(section) &&
  (section !== "workflows" || choices.hasApps || !session.isAdministrator) &&
  (section === "apps" || section === "workflows"
    ? session.mayUse()
    : session.isAdministrator || !FOR_ADMINISTRATORS.has(section));

const main = h("main", { id: "main", tabindex: "-1" });
const indicator = h("span", { class: "indicator", role: "status", "aria-live": "polite" });
const lostNode = h("div", { class: "lost-node" });
const summary = h("div");
const findings = h("section", { class: "findings", "aria-label": t("findings") });
const secondaryFindings = h("section", { class: "findings secondary" });
const navigation = h("nav", { "aria-label": t("pages") });
const namespaceField = h("select", { id: "namespace", onchange: chooseNamespace });
const user = h("span", { class: "account" });
/** @type {Open | null} */
let current = null;

let isLost = false;
/** Whether the node has responded to the last request of the page, and to the last ping. */
const responded = { page: true, ping: true };

/** Users who may not read the verdict see only whether the node has stopped responding. */
function showIndicator() {
  const link = { href: linkTo("start"), title: t("health"), "data-focus": "health" };
  const shown = isLost
    ? tag("bad", t("live.lost"))
    : session.isAdministrator && h("a", link, healthTag(health.verdict.status));
  // Screen readers announce every replacement.
  if (indicator.textContent !== (shown ? shown.textContent : "")) replace(indicator, shown);
}

/**
 * @param {boolean} responds
 * @param {keyof typeof responded} [to]
 */
function noteResponse(responds, to = "page") {
  responded[to] = responds;
  isLost = !responded.page || !responded.ping;
  showIndicator();
  if (!isLost) lostNode.replaceChildren();
  else if (!lostNode.hasChildNodes()) replace(lostNode, lostNodeNotice(current?.loaded?.timeMs));
  main.classList.toggle("outdated", isLost);
}

function showFindings() {
  const { concerns, isSecondary = () => false } = current ?? {};
  replace(summary, current?.summary?.());
  replace(findings, concerns && findingsTable(concerns, (finding) => !isSecondary(finding)));
  replace(secondaryFindings, concerns && findingsTable(concerns, isSecondary));
}

/** @param {Rejection} rejection */
const rejectionNotice = (rejection) => [
  notice(rejection.message, true),
  rejection.unknownUser &&
    button(
      t("signIn"),
      async () => {
        if (await session.signIn()) open();
      },
      { quiet: false },
    ),
];

/**
 * Does nothing unless the page's data, or the states in the verdict, have changed. A click is lost
 * if its element is replaced while the button is down, so a later refresh renders the page then.
 * @param {Open} page
 */
function render(page) {
  if (!page.loaded || (page.shown && main.matches(":active:not(:has(select:active))"))) return;
  const { status, nodes } = health.verdict;
  const text = formatExact([page.loaded.data, page.concerns ? [status, nodes] : null]);
  if (text !== page.shown) replace(page.region, page.show(page.loaded.data));
  page.shown = text;
  if (page.at === null) return;
  /** @type {HTMLElement | null} */
  const wanted = main.querySelector(`[data-place="${CSS.escape(page.at)}"]`);
  page.at = null;
  wanted?.focus({ preventScroll: true });
  wanted?.scrollIntoView({ block: "center" });
}

/**
 * Loads and renders a page. Responses for a closed page, and outdated ones, are dropped.
 * @param {Open} page
 */
async function refresh(page) {
  const asked = ++page.asked;
  const isOver = () => page !== current || asked !== page.asked;
  clearTimeout(page.timer);
  try {
    const kindsBefore = knownKinds.size;
    const data = await page.load();
    // A page may select its findings by what it has loaded.
    if (!page.loaded || knownKinds.size > kindsBefore) showFindings();
    if (isOver()) return;
    noteResponse(true);
    page.loaded = { data, timeMs: Date.now() };
    render(page);
  } catch (failure) {
    // If a permission was revoked, this opens the page again with the remaining ones.
    if (failure instanceof Rejection && failure.forbidden) await session.update();
    const resharding = page.app && (await reshardingBehind(page.app, failure));
    if (isOver()) return;
    if (failure instanceof Rejection) {
      noteResponse(true);
      page.loaded = undefined;
      const text = `rejected: ${resharding ? JSON.stringify(resharding) : failure.message}`;
      const shown = resharding ? reshardingNotice(resharding) : rejectionNotice(failure);
      if (text !== page.shown) replace(page.region, shown);
      page.shown = text;
      // Retrying is pointless until the user or their permissions change.
      if (failure.status === 403) return;
    } else {
      noteResponse(false);
      if (!(failure instanceof NoResponse)) console.error(failure);
    }
  }
  const pauseMs = (!isLost && page.loaded && page.refreshMs?.(page.loaded.data)) || REFRESH_MS;
  if (!document.hidden) page.timer = window.setTimeout(() => refresh(page), pauseMs);
}

/** The page that the address names. */
function wantedPage() {
  const { name, parts, query } = readAddress();
  const known = exists(name) ? name : "start";
  const namespace =
    known === "service" || known === "config" ? parts[0] : query.get("namespace") || "public";
  return { known, parts, query, namespace };
}

function open() {
  const { known, parts, query, namespace } = wantedPage();
  if (current) clearTimeout(current.timer);
  current?.close?.();
  // The place is visited once, so the links that the page makes from its address must not have it.
  const at = query.get("at");
  query.delete("at");
  if (at !== null) keepInAddress({ at: "" });
  /** @type {Open} */
  const page = {
    asked: 0,
    shown: "",
    timer: 0,
    at,
    region: h("section", { "aria-label": t("content") }),
    // A button ignores clicks until its action has ended, which must not include the refresh.
    ...PAGES[known](parts, { namespace, query, refresh: () => void refresh(page) }),
  };
  current = page;
  document.title = `${page.title} – Troupe`;
  showNavigation();
  main.replaceChildren(...nodesOf(page.frame(page.region)));
  if (!page.region.isConnected) main.append(page.region);
  main.querySelector(".titled, h1")?.after(lostNode, signOutNote, summary, findings);
  main.append(secondaryFindings);
  // The notice has the time and the links of one page.
  lostNode.replaceChildren();
  noteResponse(true);
  showFindings();
  refresh(page);
}

/**
 * The default namespace is omitted from URLs, so that a URL means the same for every user.
 * @param {string} namespace
 */
const inNamespace = (namespace) => ({
  namespace: namespace === "public" || !modules.hasNacos ? "" : namespace,
});

function showNavigation() {
  const { known, namespace } = wantedPage();
  const section = SECTION[known] ?? known;
  /** @param {string} name */
  const link = (name) =>
    h(
      "a",
      {
        href: linkTo(name, [], inNamespace(namespace)),
        "aria-current": name === section && "page",
        "data-focus": `menu ${name}`,
      },
      t(/** @type {import("./language.js").TextKey} */ (name)),
    );
  replace(navigation, [
    NAVIGATION.filter(isListed).map(link),
    modules.pages.map(({ title, path }) => h("a", { href: pathOf(path) }, title)),
    modules.hasNacos &&
      h(
        "div",
        { role: "group", "aria-labelledby": "nacos" },
        h("span", { id: "nacos" }, "Nacos"),
        [...OF_NACOS].map(link),
      ),
  ]);
  const names = new Map(choices.namespaces);
  if (!names.has(namespace)) names.set(namespace, namespace);
  const options = [...names].map(([value, name]) => h("option", { value }, name));
  namespaceField.replaceChildren(...options);
  namespaceField.value = namespace;
}

function chooseNamespace() {
  localStorage.setItem(NAMESPACE, namespaceField.value);
  const { name, query } = readAddress();
  const parameters = { ...Object.fromEntries(query), ...inNamespace(namespaceField.value), page: "" };
  const next = linkTo(SECTION[name] ?? (name || "start"), [], parameters);
  if (next === location.hash) open();
  else location.hash = next;
}

function showUser() {
  showIndicator();
  const name = session.who?.user;
  user.replaceChildren(
    ...nodesOf(
      name
        ? [
            h("span", { class: "dim user", title: name }, name),
            button(t("password.change"), session.changePassword),
            button(t("signOut"), session.signOut),
          ]
        : [],
    ),
  );
}

async function openForUser() {
  health.restart();
  showUser();
  findOtherNodes();
  await loadChoices();
  open();
}

function switchTheme() {
  const root = document.documentElement;
  const isDark = root.dataset.theme
    ? root.dataset.theme === "dark"
    : matchMedia("(prefers-color-scheme: dark)").matches;
  root.dataset.theme = isDark ? "light" : "dark";
  localStorage.setItem(THEME, root.dataset.theme);
}

function begin() {
  document.documentElement.lang = locale;
  const theme = localStorage.getItem(THEME);
  if (theme) document.documentElement.dataset.theme = theme;
  const otherLanguage = button(t("otherLanguage"), () => {
    chooseOtherLanguage();
    location.reload();
  });
  const otherTheme = h(
    "button",
    {
      type: "button",
      class: "quiet",
      "aria-label": t("theme"),
      title: t("theme"),
      onclick: switchTheme,
    },
    "◐",
  );
  document.body.prepend(
    h("button", { type: "button", class: "skip", onclick: () => main.focus() }, t("skip")),
    h(
      "header",
      {},
      h(
        "a",
        { class: "brand", href: linkTo("start") },
        h("img", { src: "icon.svg", alt: "", width: 22, height: 22 }),
        " Troupe",
      ),
      indicator,
      navigation,
      h("div", { class: "preferences" }, user, otherLanguage, otherTheme),
    ),
    main,
  );
}

window.addEventListener("hashchange", () => {
  // The header's buttons outlive the page, and would wait forever for such a dialog.
  if (closeDialogs()) showUser();
  open();
  main.focus({ preventScroll: true });
});
// A hidden tab does not poll.
document.addEventListener("visibilitychange", () => {
  if (!current) return;
  health.restart();
  if (document.hidden) clearTimeout(current.timer);
  else refresh(current);
});

begin();
while (!(await loadModules())) {
  noteResponse(false);
  await new Promise((resolve) => setTimeout(resolve, REFRESH_MS));
}
if (modules.hasNacos) {
  user.before(h("label", { class: "namespace" }, `${t("namespace")} `, namespaceField));
}
if (location.hash.length < 3) {
  history.replaceState(
    null,
    "",
    linkTo("start", [], inNamespace(localStorage.getItem(NAMESPACE) ?? "public")),
  );
}
watchNode((responds) => noteResponse(responds, "ping"));
await session.update();
health.watch(() => {
  showIndicator();
  showFindings();
  if (current) render(current);
});
session.watch(openForUser);
keepHeaderCurrent();
await openForUser();
