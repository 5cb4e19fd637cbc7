// The console's requests to the node that served it. Each has a timeout, and fails with a
// Rejection, which has the node's text, or with NoResponse.
import { parseExact } from "./exact_json.js";
import { base64Of, byteStringOf } from "./key_text.js";
import { t } from "./language.js";
import { isFromNode } from "./node_response.js";
import { plainRejection } from "./rejection_texts.js";
import { pathOf } from "./root.js";
import { listedTimes, schemaTimes } from "./times.js";

/** @typedef {{namespace: string, group: string, name: string}} Service */
/** @typedef {{namespace: string, group: string, dataId: string}} Configuration */
/**
 * @typedef {object} Imported
 * @property {number} succCount
 * @property {{group: string, dataId: string}[]} [skipData]
 * @property {{group: string, dataId: string, reason: string}[]} [failData]
 * @property {{itemName: string}[]} [unrecognizedData]
 */
/** @typedef {{ip: string, port: number, cluster: string, ephemeral: boolean}} Host */
/**
 * @typedef {{user: string | null, administrator: boolean, permissions: {role: string, resource:
 * string, action: string}[]}} Who
 */
/** @typedef {Record<string, string | number | boolean | undefined | null>} Parameters */
/**
 * @typedef {{headers?: Record<string, string>, body?: BodyInit, once?: boolean, signal?:
 * AbortSignal, timeoutMs?: number, changesNothing?: boolean}} Options
 */
/**
 * One action of the user, with its repeats after an unknown outcome; see submit.js.
 * @typedef {object} Submission
 * @property {string} key its idempotency key
 * @property {boolean} isRepeat an earlier attempt may have been applied
 * @property {Record<string, any>} kept what else must be the same in each attempt
 */
/** @typedef {{app: string, type: string, key: string}} Actor */
/** @typedef {{name: string, tenant?: string}} Scope an app, or one of its tenants */
/** @typedef {import("./times.js").Times} Times */
/**
 * @typedef {{name: string, isQuery: boolean, message: any, times: {message: Times, result: Times}}}
 * Handler `message` is a schema
 */
/** @typedef {{field: string, choices?: string[]}} Index an indexed field, and its values if few */
/**
 * @typedef {{handlers: Handler[], indexes: Index[], hasEvents: boolean, isWorkflow: boolean,
 * times: {state?: Times, tables?: Times, effects?: Times, event?: Times}}} ActorType
 */

const TOKEN = "troupe.token";
/** The errors for an unauthenticated client. A user without permission gets a different one. */
const UNKNOWN_USER = /user not found|token invalid|token expired|invalid signature/i;
const MISSING_PERMISSION = /lacks the permission (\S+) on (.+)/s;
/** Nacos routes have no code for an unknown outcome. These of their server errors are certain. */
const NOT_APPLIED = /md5 may have changed|did not find the Leader|operation failed|no matched ip/i;
/** Statuses after which the same request may succeed. */
const TRANSIENT = [403, 421, 429];

/** A node gives up on a write after 10 s, and its own error says more than a timeout here. */
const TIMEOUT_MS = 15_000;
/** For the routes on which a node would wait longer by default. */
const WITHIN_TIMEOUT = { timeout_ms: 10_000 };
/** A node ends a long poll after 30 s. */
const POLL_TIMEOUT_MS = 45_000;
const ARCHIVE_TIMEOUT_MS = 300_000;

/** How far the node's clock is ahead of the browser's, at least. */
let skewMs = 0;
/** The present by the node's clock, to within a second. */
export const nodeTime = () => Date.now() + skewMs;

/** @type {(isChange: boolean, hasNewToken: boolean) => Promise<boolean>} */
let signIn = async () => false;

/**
 * Sets the handler for requests that need a login. It resolves with whether the user signed in.
 * @param {typeof signIn} callback
 */
export function onUnknownUser(callback) {
  signIn = callback;
}

export class Failure extends Error {
  /** The request was a change, and may or may not have been applied. */
  mayHaveChanged = false;
  /** It says nothing about the request itself, so a repeat may succeed. */
  isTransient = true;

  /** Marks the outcome as unknown, and says so in the message. */
  withUnknownOutcome() {
    this.mayHaveChanged = true;
    this.message = `${this.message.replace(/([^.。;])[;\s]*$/, "$1.")} ${t("error.unknown")}`;
    return this;
  }
}

/** The connection has failed or timed out, or a proxy has responded in the node's place. */
export class NoResponse extends Failure {}

export class Rejection extends Failure {
  /**
   * @param {number} status
   * @param {string} message
   * @param {{code?: unknown, reason?: string, stored?: boolean}} [more] members of the response
   */
  constructor(status, message, { code, reason, stored = false } = {}) {
    super(message ? plainRejection(message) : t("error.status", { status }));
    this.status = status;
    this.code = code;
    this.reason = reason;
    /** A session has stored it as the outcome of its command. */
    this.isStored = stored;
    /** The signed-in user does not have permission. */
    this.forbidden = status === 403 && /authorization failed/.test(message);
    /** No user is signed in. */
    this.unknownUser = status === 403 && !this.forbidden && UNKNOWN_USER.test(message);
    /** Another user has published in the meantime. */
    this.raced = /server md5 may have changed/.test(message);
    this.isTransient = !stored && ((status >= 500 && !this.raced) || TRANSIENT.includes(status));
    if (this.raced) this.message = t("error.raced");
    if (this.forbidden) this.message = t("error.forbidden");
    const [, action, resource] = MISSING_PERMISSION.exec(message) ?? [];
    if (this.forbidden && action) this.message += ` ${t("error.permission", { action, resource })}`;
    if (this.unknownUser) this.message = t("error.signedOut");
  }
}

/**
 * @param {Response} response
 * @param {boolean} isChange
 */
async function rejectionOf(response, isChange) {
  const { status } = response;
  const text = await response.text();
  let rejection;
  try {
    const { data, message, ...more } = JSON.parse(text);
    rejection = new Rejection(status, typeof data === "string" ? data : message, more);
  } catch {
    // The body is plain text.
    rejection = new Rejection(status, text);
  }
  const isUnknown =
    typeof rejection.code === "string"
      ? ["outcome_unknown", "internal"].includes(rejection.code)
      : status === 500 && !NOT_APPLIED.test(text);
  return isChange && isUnknown && !rejection.isStored ? rejection.withUnknownOutcome() : rejection;
}

/**
 * The whole response, or null if it has not arrived in time.
 * @param {string} target
 * @param {RequestInit} sent
 * @param {Options} options
 */
async function receive(target, sent, { signal, timeoutMs = TIMEOUT_MS }) {
  const timeout = AbortSignal.timeout(timeoutMs);
  // A header that cannot be sent is an error of the input, and not a lost response.
  const headers = new Headers(sent.headers);
  const sentAt = Date.now();
  try {
    const response = await fetch(target, {
      ...sent,
      headers,
      signal: signal ? AbortSignal.any([signal, timeout]) : timeout,
    });
    // The header has whole seconds.
    const date = Date.parse(response.headers.get("Date") ?? "");
    if (date) skewMs = Math.min(Math.max(0, date - Date.now()), date + 1000 - sentAt);
    await response.clone().arrayBuffer();
    return response;
  } catch {
    return null;
  }
}

/**
 * @param {string} method
 * @param {string} path
 * @param {Parameters} parameters in the query, or in the form of a POST that has no other body
 * @param {Options} options
 * @returns {Promise<Response>}
 */
async function request(method, path, parameters, options) {
  const given = Object.entries(parameters).filter(
    ([, value]) => value !== undefined && value !== null,
  );
  const form = new URLSearchParams(given.map(([key, value]) => [key, String(value)]));
  const isForm = method === "POST" && options.body === undefined;
  const token = sessionStorage.getItem(TOKEN);
  const isChange = method !== "GET" && !options.changesNothing;
  /** @type {RequestInit} */
  const sent = {
    method,
    headers: { ...(token ? { accessToken: token } : {}), ...options.headers },
    body: isForm ? form : options.body,
    // A node redirects no change, and following a proxy's redirect could repeat it.
    redirect: method === "GET" ? "follow" : "manual",
  };
  const target = pathOf(isForm || form.size === 0 ? path : `${path}?${form}`);
  const response = await receive(target, sent, options);
  if (!response || !(await isFromNode(method, path, response))) {
    const lost = new NoResponse(t("error.noAnswer"));
    throw isChange ? lost.withUnknownOutcome() : lost;
  }
  if (response.ok) return response;
  const rejection = await rejectionOf(response, isChange);
  const hasNewToken = token !== sessionStorage.getItem(TOKEN);
  if (rejection.unknownUser && !options.once && (await signIn(isChange, hasNewToken))) {
    return request(method, path, parameters, { ...options, once: true });
  }
  throw rejection;
}

/**
 * @param {string} method
 * @param {string} path
 * @param {Parameters} [parameters]
 * @param {Options} [options]
 */
async function json(method, path, parameters = {}, options = {}) {
  const body = await (await request(method, path, parameters, options)).text();
  return body === "" ? null : JSON.parse(body);
}

/**
 * Like json(), for responses that may hold 64-bit integers.
 * @param {string} method
 * @param {string} path
 * @param {Parameters} [parameters]
 * @param {Options} [options]
 */
const exactJson = async (method, path, parameters = {}, options = {}) =>
  parseExact(await (await request(method, path, parameters, options)).text());

/**
 * Sends a write whose failure may come as a RestResult with status 200.
 * @param {string} method
 * @param {string} path
 * @param {Parameters} parameters
 * @param {Record<string, string>} [headers]
 */
async function change(method, path, parameters, headers = {}) {
  const body = await (await request(method, path, parameters, { headers })).text();
  if (body === "false") throw new Rejection(200, t("error.refused"));
  if (!body.startsWith("{")) return;
  const data = JSON.parse(body);
  if (data.code !== undefined && data.code !== 200 && data.code !== 0) {
    throw new Rejection(data.code, data.message);
  }
}

const CONFIGS = "/nacos/v1/cs/configs";
const HISTORY = "/nacos/v1/cs/history";
const INSTANCE = "/nacos/v1/ns/instance";
const ACCOUNTS = "/nacos/v1/auth";
const NAMESPACES = "/nacos/v1/console/namespaces";
const LISTED_MAX = 10000;
const EVENTS_PER_POLL = 1000;

/**
 * For configurations, the default namespace is the empty tenant.
 * @param {string} namespace
 */
const tenant = (namespace) => (namespace === "public" ? "" : namespace);
/** @param {Configuration} c */
const whole = (c) => ({ dataId: c.dataId, group: c.group, tenant: tenant(c.namespace) });
/**
 * @param {Service} s
 * @param {Host} host
 */
const instance = (s, host) => ({
  namespaceId: s.namespace,
  groupName: s.group,
  serviceName: s.name,
  ip: host.ip,
  port: host.port,
  clusterName: host.cluster,
  ephemeral: host.ephemeral,
});
/** @param {string} key already percent-encoded */
const keyPath = (key) => `/kv/v1/${key.replace(/\//g, "%2F")}`;
/** @param {string} group */
const groupPath = (group) => `/admin/v1/groups/${encodeURIComponent(group)}`;
/** @param {string} app */
const appPath = (app) => `/admin/v1/apps/${encodeURIComponent(app)}`;
/** @param {string[]} segments */
const actorsPath = (...segments) => ["/actors/v1", ...segments.map(encodeURIComponent)].join("/");
/**
 * Browsers remove the segments "." and ".." from a path, even if they are percent-encoded.
 * @param {string} segment
 */
const isDotSegment = (segment) => /^(\.|%2e){1,2}$/i.test(segment);
/**
 * @param {Actor} actor
 * @param {string[]} rest
 * @returns {[string, Parameters]}
 */
const actorTarget = ({ app, type, key }, ...rest) =>
  isDotSegment(encodeURIComponent(key))
    ? [actorsPath(app, type, "-", ...rest), { key }]
    : [actorsPath(app, type, key, ...rest), {}];
/** @param {Submission} submission */
const idempotent = ({ key }) => ({ "Idempotency-Key": byteStringOf(key) });
/**
 * @param {string} body
 * @param {Submission} [submission]
 */
const jsonBody = (body, submission) => ({
  body,
  headers: { "Content-Type": "application/json", ...(submission && idempotent(submission)) },
});

export const accounts = {
  /**
   * @param {string} username
   * @param {string} password
   */
  async login(username, password) {
    // The end of the token comes as a cookie that scripts cannot read.
    const form = { username, password, token: "split" };
    const options = { once: true, changesNothing: true };
    const data = await json("POST", `${ACCOUNTS}/login`, form, options);
    sessionStorage.setItem(TOKEN, data.accessToken);
  },
  /** This tab's part of the token, which its duplicates share. */
  token: () => sessionStorage.getItem(TOKEN),
  forget: () => sessionStorage.removeItem(TOKEN),
  signOut: () => json("DELETE", "/admin/v1/sign-in", {}, { once: true }),
  /** @returns {Promise<Who>} */
  me: () => json("GET", "/admin/v1/me"),
  /** @param {string} password of the first administrator */
  begin: (password) => change("POST", `${ACCOUNTS}/users/admin`, { password }),
  users: () => json("GET", `${ACCOUNTS}/users`, { pageNo: 1, pageSize: LISTED_MAX }),
  roles: () => json("GET", `${ACCOUNTS}/roles`, { pageNo: 1, pageSize: LISTED_MAX }),
  permissions: () => json("GET", `${ACCOUNTS}/permissions`, { pageNo: 1, pageSize: LISTED_MAX }),
  /**
   * @param {string} username
   * @param {string} password
   */
  addUser: (username, password) => change("POST", `${ACCOUNTS}/users`, { username, password }),
  /**
   * @param {string} username
   * @param {string} newPassword
   */
  setPassword: (username, newPassword) =>
    change("PUT", `${ACCOUNTS}/users`, { username, newPassword }),
  /**
   * Ends all sign-ins of the user, including this one.
   * @param {string} oldPassword
   * @param {string} newPassword
   */
  setOwnPassword(oldPassword, newPassword) {
    const body = new URLSearchParams({ oldPassword, newPassword });
    return json("PUT", `${ACCOUNTS}/users/password`, {}, { body, once: true });
  },
  /** @param {string} username */
  removeUser: (username) => change("DELETE", `${ACCOUNTS}/users`, { username }),
  /**
   * @param {string} role
   * @param {string} username
   */
  giveRole: (role, username) => change("POST", `${ACCOUNTS}/roles`, { role, username }),
  /**
   * @param {string} role
   * @param {string} username
   */
  takeRole: (role, username) => change("DELETE", `${ACCOUNTS}/roles`, { role, username }),
  /** @param {{role: string, resource: string, action: string}} p */
  permit: (p) => change("POST", `${ACCOUNTS}/permissions`, p),
  /** @param {{role: string, resource: string, action: string}} p */
  forbid: (p) => change("DELETE", `${ACCOUNTS}/permissions`, p),
};

export const cluster = {
  /** Needs no login: the node's version, and whether users must sign in. */
  state: () => json("GET", "/nacos/v1/console/server/state"),
  /** @returns {Promise<{modules: string[], pages: {title: string, path: string}[]}>} */
  modules: () => json("GET", "/console/modules", {}, { once: true }),
  /**
   * Needs no login and no group, so a node that runs responds at once.
   * @param {number} timeoutMs
   */
  ping: (timeoutMs) => request("GET", "/console/modules", {}, { once: true, timeoutMs }),
  node: () => json("GET", "/admin/v1/node"),
  /**
   * @param {AbortSignal} signal
   * @returns {Promise<import("./health.js").Verdict>}
   */
  health: (signal) => json("GET", "/admin/v1/health", {}, { once: true, signal }),
  /**
   * @param {AbortSignal} signal
   * @param {string} [group] whose replicas the nodes also report
   * @returns {Promise<import("./activity.js").Activity>}
   */
  activity: (signal, group) => json("GET", "/admin/v1/activity", { group }, { once: true, signal }),
  /**
   * @returns {Promise<{memory_bytes: number, disk_free_bytes: number | null, disk_bytes: number |
   * null}>}
   */
  room: () => json("GET", "/admin/v1/node/room"),
  /**
   * Joins two lists that have the same order, because the full list of nodes grows with the groups.
   * @returns {Promise<{id: number, peer: string, address: string}[]>}
   */
  async nodes() {
    const [{ members }, { data: addresses }] = await Promise.all([
      cluster.node(),
      json("GET", "/nacos/v1/core/cluster/simple/nodes"),
    ]);
    return members.map((/** @type {any} */ { id, address: peer }, /** @type {number} */ at) => ({
      id,
      peer,
      address: addresses.length === members.length ? addresses[at] : "",
    }));
  },
  /** @returns {Promise<string>} */
  metrics: async () => (await request("GET", "/metrics", {}, {})).text(),
  /**
   * @param {import("./overview.js").Selection} selection
   * @returns {Promise<import("./overview.js").Overview>}
   */
  overview: (selection) => json("GET", "/admin/v1/overview", selection),
  /** @returns {Promise<import("./pages/map_failover.js").Outage>} */
  outage: () => json("GET", "/admin/v1/outage", { limit: 0 }),
  /** This node's replicas. Those of kinds are listed only if they need attention. */
  groups: () => json("GET", "/admin/v1/groups", { kinds: "summary" }),
  /** @param {string} name */
  replica: (name) => json("GET", groupPath(name)),
  /** @returns {Promise<{name: string, help: string, state_query: string | null}[]>} */
  calls: async () => (await json("GET", "/admin/v1/calls")).groups,
  /**
   * @param {string} group
   * @param {string} text
   * @param {"local"} [consistency]
   */
  query: async (group, text, consistency) =>
    (await request("GET", `${groupPath(group)}/query`, { text, consistency }, {})).text(),
  /**
   * A plain processor has no idempotency keys, so the command gets a session of its own.
   * @param {string} group
   * @param {string} text
   * @param {Submission} submission
   */
  async command(group, text, { kept, isRepeat }) {
    const path = groupPath(group);
    kept.opened ??= await json("POST", `${path}/sessions`, {}, { body: "", changesNothing: true });
    const { session } = kept.opened;
    try {
      return (await request("POST", `${path}/command`, { session }, { body: text })).text();
    } catch (failure) {
      // This says nothing about the earlier attempt, so the input must not get a new session.
      const isLost = failure instanceof Rejection && failure.reason === "unknown_session";
      throw isLost && isRepeat ? new Failure(t("call.forgotten")) : failure;
    }
  },
  /**
   * @param {string} group
   * @param {number} to
   */
  transfer: (group, to) =>
    json("POST", `${groupPath(group)}/transfer`, {}, jsonBody(JSON.stringify({ to: String(to) }))),
};

export const kinds = {
  /**
   * @param {string} kind
   * @param {string | null} after the `next` of the previous page
   * @param {number} limit
   * @returns {Promise<{groups: string[], next: string | null}>}
   */
  list: (kind, after, limit) =>
    json("GET", `/admin/v1/kinds/${encodeURIComponent(kind)}/groups`, { after, limit }),
  /**
   * @param {string} name KIND:KEY, which must be new
   * @param {Submission} submission
   */
  create: (name, submission) =>
    json("PUT", groupPath(name), WITHIN_TIMEOUT, {
      headers: { "If-None-Match": "*", ...idempotent(submission) },
    }),
  /**
   * @param {string} name
   * @returns {Promise<string>} KIND:KEY@ID
   */
  exactName: async (name) => (await json("GET", `${groupPath(name)}/id`)).exact_name,
  /** @param {string} name */
  remove: (name) => json("DELETE", groupPath(name), WITHIN_TIMEOUT),
};

export const namespaces = {
  /**
   * @returns {Promise<{id: string, name: string, description: string, configurations: number |
   * null}[]>} those of the user's permissions; the count needs a permission to read them all
   */
  async list() {
    const data = await json("GET", NAMESPACES);
    return data.data.map((/** @type {any} */ n) => ({
      id: n.namespace || "public",
      name: n.namespaceShowName || n.namespace,
      description: n.namespaceDesc ?? "",
      configurations: n.configCount,
    }));
  },
  /**
   * @param {string} wanted its ID, or empty for a random one
   * @param {string} name
   * @param {string} description
   * @param {Submission} submission
   */
  async create(wanted, name, description, { key, isRepeat }) {
    // The server would generate another ID for each attempt.
    const id = wanted || key;
    if (isRepeat && (await namespaces.list()).some((n) => n.id === id && n.name === name)) return;
    await change("POST", NAMESPACES, {
      customNamespaceId: id,
      namespaceName: name,
      namespaceDesc: description,
    });
  },
  /**
   * The route has no condition, so this first looks for another user's change.
   * @param {{id: string, name: string, description: string}} seen
   * @param {string} name
   * @param {string} description
   */
  async rename(seen, name, description) {
    const now = (await namespaces.list()).find(({ id }) => id === seen.id);
    const isExpected = [seen, { name, description }].some(
      (one) => one.name === now?.name && one.description === now.description,
    );
    if (!isExpected) throw new Error(t("error.outdated"));
    await change("PUT", NAMESPACES, {
      namespace: seen.id,
      namespaceShowName: name,
      namespaceDesc: description,
    });
  },
  /** @param {string} id */
  remove: (id) => change("DELETE", NAMESPACES, { namespaceId: id }),
};

export const services = {
  /** @param {Parameters} query */
  list: (query) => json("GET", "/admin/v1/naming/services", query),
  /** @param {Service} s */
  get: (s) => json("GET", "/admin/v1/naming/service", s),
  /** @param {Service} s */
  subscribers: (s) =>
    json("GET", "/nacos/v1/ns/service/subscribers", {
      namespaceId: s.namespace,
      groupName: s.group,
      serviceName: s.name,
      pageNo: 1,
      pageSize: 1000,
    }),
  /**
   * Overrides the registered weight or enabled flag.
   * @param {Service} s
   * @param {Host} host
   * @param {Parameters} changed
   */
  adjust: (s, host, changed) =>
    request("PATCH", INSTANCE, { ...instance(s, host), ...changed }, {}),
  /**
   * @param {Service} s
   * @param {Host} host
   */
  deregister: (s, host) => request("DELETE", INSTANCE, instance(s, host), {}),
};

export const configurations = {
  /**
   * @param {{namespace: string, dataId: string, group: string, text: string, page: number, size:
   * number}} query patterns with *
   */
  list: (query) =>
    json("GET", CONFIGS, {
      search: "blur",
      dataId: query.dataId,
      group: query.group,
      tenant: tenant(query.namespace),
      config_detail: query.text || undefined,
      pageNo: query.page,
      pageSize: query.size,
    }),
  /** @param {Configuration} c */
  get: (c) => json("GET", CONFIGS, { show: "all", ...whole(c) }),
  /**
   * @param {Configuration} c
   * @returns {Promise<{betaIps: string, content: string, md5: string} | null>} its beta release
   */
  beta: async (c) => (await json("GET", CONFIGS, { beta: true, ...whole(c) })).data,
  /**
   * Rejected unless the current content has this `md5`; with an empty one, unless the configuration
   * is new. Fields that are not in `details` are unchanged.
   * @param {Configuration} c
   * @param {string} content
   * @param {Parameters} details
   * @param {string} md5
   * @param {Submission} submission
   */
  async publish(c, content, details, md5, { isRepeat }) {
    /** @type {Record<string, string>} */
    const condition = md5 ? { "X-Troupe-If-Match": md5 } : { casMd5: "none" };
    try {
      await change("POST", CONFIGS, { ...whole(c), ...details, content }, condition);
    } catch (failure) {
      const mayBeOwn = isRepeat && failure instanceof Rejection && failure.raced;
      if (!mayBeOwn || (await configurations.get(c))?.content !== content) throw failure;
    }
  },
  /**
   * Rejected if the configuration exists with another `md5`.
   * @param {Configuration} c
   * @param {string} md5
   */
  remove: (c, md5) => change("DELETE", CONFIGS, whole(c), { "X-Troupe-If-Match": md5 }),
  /**
   * A zip file of the matching configurations.
   * @param {string} namespace
   * @param {string} dataId a pattern with *, or empty
   * @param {string} group likewise
   */
  async export(namespace, dataId, group) {
    const names = { tenant: tenant(namespace), dataId, group, appName: "", ids: "" };
    const options = { timeoutMs: ARCHIVE_TIMEOUT_MS };
    return (await request("GET", CONFIGS, { exportV2: true, ...names }, options)).blob();
  },
  /**
   * @param {string} namespace
   * @param {FormData} form with `file`
   * @param {string} policy for existing configurations: SKIP or OVERWRITE
   * @returns {Promise<Imported>}
   */
  async import(namespace, form, policy) {
    const wanted = { import: true, namespace: tenant(namespace), policy };
    const data = await json("POST", CONFIGS, wanted, { body: form, timeoutMs: ARCHIVE_TIMEOUT_MS });
    if (data.code !== 200) throw new Rejection(data.code, data.message);
    return data.data;
  },
  /**
   * The configuration's listeners: MD5 by client address.
   * @param {Configuration} c
   * @returns {Promise<Record<string, string>>}
   */
  listeners: async (c) =>
    (await json("GET", `${CONFIGS}/listener`, whole(c))).lisentersGroupkeyStatus ?? {},
  /**
   * @param {Configuration} c
   * @param {number} page
   * @param {number} size
   */
  history: (c, page, size) =>
    json("GET", HISTORY, { search: "accurate", ...whole(c), pageNo: page, pageSize: size }),
  /**
   * @param {Configuration} c
   * @param {string} nid
   */
  version: (c, nid) => json("GET", HISTORY, { nid, ...whole(c) }),
};

/** The parameters of a list of actors that are not indexed fields. */
const LIST_PARAMETERS = ["prefix", "from", "limit", "states", "unset", "timeout_ms", "consistency"];

/**
 * @param {{name: string, schema: any}[]} parameters
 * @returns {Index[]}
 */
const indexesOf = (parameters) =>
  parameters
    .filter(({ name }) => !LIST_PARAMETERS.includes(name))
    .filter((parameter) => !("x-troupe-runs" in parameter))
    .map(({ name, schema }) => ({
      field: name.replace(/^where\./, ""),
      choices: schema.type === "boolean" ? ["true", "false"] : schema.enum,
    }));

/** @param {any} body a request or response in an OpenAPI document */
const schemaOf = (body) => body.content["application/json"].schema;

/**
 * @param {Scope} scope
 * @param {string} route
 * @param {Parameters} [parameters]
 * @param {Submission} [submission] for a route that takes an idempotency key
 */
const operate = ({ name, tenant }, route, parameters, submission) =>
  json("POST", `${appPath(name)}/${route}`, { ...parameters, tenant }, jsonBody("", submission));

export const apps = {
  /** @returns {Promise<string[]>} */
  names: async () => (await json("GET", actorsPath())).apps,
  /**
   * @param {string} [tenant] selects that tenant of each app that has it
   * @returns {Promise<any[]>} without their clocks, which would make every response differ
   */
  list: async (tenant) =>
    (await json("GET", "/admin/v1/apps", { tenant })).apps.map((/** @type {any} */ app) => ({
      ...app,
      time_ms: undefined,
      shards: undefined,
    })),
  /**
   * The actor types, and how clients can call or watch them, from the app's OpenAPI document.
   * @param {string} app
   */
  async describe(app) {
    const { paths, components } = await exactJson("GET", actorsPath(app, "openapi.json"));
    /** @type {Map<string, ActorType>} */
    const types = new Map();
    const timesOf = schemaTimes(components.schemas);
    for (const [path, { get, post }] of Object.entries(paths)) {
      const [type, , name] = path.split("/").slice(4); // after /actors/v1/{app}
      if (post && !name) continue; // It issues tokens.
      const isWorkflow = "x-troupe-workflow" in (get ?? post);
      const described = types.get(type) ?? {
        handlers: [],
        indexes: [],
        times: {},
        hasEvents: false,
        isWorkflow,
      };
      types.set(type, described);
      if (get && name) {
        const { events } = schemaOf(get.responses[200]).properties;
        described.hasEvents = true;
        described.times.event = timesOf(events.items.properties.value);
      }
      if (get && !name) {
        described.indexes = indexesOf(get.parameters);
        described.times.state = listedTimes(get["x-troupe-times"]);
        described.times.tables = listedTimes(get["x-troupe-table-times"]);
        described.times.effects = listedTimes(get["x-troupe-effect-times"]);
      }
      // A start with a signal, or one that reuses a key, is no handler.
      if (!post || /^start(\.|-again(\.|$))/.test(name)) continue;
      const message = schemaOf(post.requestBody);
      described.handlers.push({
        name,
        isQuery: !post.parameters.some((/** @type {any} */ p) => p.name === "Idempotency-Key"),
        message,
        times: { message: timesOf(message), result: timesOf(schemaOf(post.responses[200])) },
      });
    }
    return { types, structs: components.schemas };
  },
  /**
   * @param {Scope} scope
   * @param {string} from an ID
   * @param {number} limit
   */
  deadLetters: ({ name, tenant }, from, limit) =>
    exactJson("GET", `${appPath(name)}/dead-letters`, { from, limit, tenant }),
  /**
   * @param {Scope} scope
   * @param {"retry" | "drop"} how
   * @param {string} id of a dead letter
   */
  resolve: (scope, how, id) => operate(scope, how, { id }),
  /**
   * @param {Scope} scope
   * @param {Record<string, string>} selection a filter, or `all`
   * @returns {Promise<{count: number, can_retry: number, until: string}>}
   */
  countLetters: ({ name, tenant }, selection) =>
    json("GET", `${appPath(name)}/dead-letter-count`, { ...selection, tenant }),
  /**
   * @param {Scope} scope
   * @param {"retry" | "drop"} how
   * @param {Record<string, string>} selection a filter or `all`, and the `until` of its count
   * @returns {Promise<{count: number, skipped: number}>}
   */
  resolveAll: (scope, how, selection) => operate(scope, how, selection),
  /**
   * @param {Scope} scope
   * @param {string} from an ID
   * @param {number} limit
   */
  effects: ({ name, tenant }, from, limit) =>
    exactJson("GET", `${appPath(name)}/effects`, { from, limit, tenant }),
  /**
   * @param {Scope} scope
   * @param {string} id
   */
  cancelEffect: (scope, id) => operate(scope, "cancel-effect", { id }),
  /**
   * @param {Scope} scope
   * @param {number} limit for each reason
   * @returns {Promise<any[]>}
   */
  paused: async ({ name, tenant }, limit) =>
    (await json("GET", `${appPath(name)}/paused`, { limit, tenant })).items,
  /** @param {Scope} scope */
  pause: (scope) => operate(scope, "pause"),
  /**
   * @param {Scope} scope
   * @param {string | null} [type] without it, the app and the actors that its shards have paused
   */
  resume: (scope, type) => operate(scope, "resume", { type }),
  /**
   * @param {string} app
   * @param {AbortSignal} signal
   */
  resharding: (app, signal) => json("GET", `${appPath(app)}/resharding`, {}, { signal }),
  /** @param {Scope} scope */
  start: (scope) => operate(scope, "start"),
};

export const actors = {
  /**
   * @param {string} app
   * @param {string} type
   * @param {string} prefix
   * @param {string | null} from the `next` of the previous page
   * @param {number} limit
   * @param {Parameters} [conditions] on indexed fields, and `states`
   * @returns {Promise<{keys: string[], states?: any[], next: string | null}>}
   */
  list: (app, type, prefix, from, limit, conditions) =>
    exactJson("GET", actorsPath(app, type), { prefix, from: from || prefix, limit, ...conditions }),
  /**
   * @param {Actor} actor
   * @param {"pause" | "resume" | "purge" | "delete"} how
   * @param {Submission} submission
   */
  control: ({ app, type, key }, how, submission) =>
    operate({ name: app }, `${how}-actor`, { type, key }, submission),
  /**
   * @param {Actor} actor
   * @param {string} timer
   * @param {Submission} submission
   */
  cancelTimer: ({ app, type, key }, timer, submission) =>
    operate({ name: app }, "cancel-timer", { type, key, timer }, submission),
  /**
   * Null if the actor has neither state nor pending work.
   * @param {Actor} actor
   */
  async inspect(actor) {
    try {
      return await exactJson("GET", ...actorTarget(actor));
    } catch (failure) {
      if (failure instanceof Rejection && failure.status === 404) return null;
      throw failure;
    }
  },
  /**
   * @param {Actor} actor
   * @param {string} name
   * @param {string} message JSON
   * @param {Submission} submission
   */
  call: (actor, name, message, submission) =>
    exactJson("POST", ...actorTarget(actor, name), jsonBody(message, submission)),
  /**
   * @param {Actor} actor
   * @param {string} name
   * @param {string} message JSON
   */
  query: (actor, name, message) =>
    exactJson("POST", ...actorTarget(actor, name), { ...jsonBody(message), changesNothing: true }),
  /**
   * @param {Actor} actor
   * @param {string | undefined} cursor
   * @param {AbortSignal} signal
   */
  events(actor, cursor, signal) {
    const [path, parameters] = actorTarget(actor, "events");
    const options = { signal, timeoutMs: POLL_TIMEOUT_MS };
    return exactJson("GET", path, { ...parameters, cursor, limit: EVENTS_PER_POLL }, options);
  },
};

/** @typedef {"resume" | "retry" | "retry-now" | "cancel" | "terminate" | "delete"} RunOperation */
/**
 * @typedef {Partial<Record<"prefix" | "phase" | "version" | "started_after_ms" |
 * "started_before_ms", string>>} RunFilter
 */

export const runs = {
  /**
   * @param {string} app
   * @param {string} type
   * @param {Parameters} selection a filter, `from` and `limit`
   * @returns {Promise<{runs: {key: string, error: string}[], next: string | null}>}
   */
  list: (app, type, selection) =>
    json("GET", actorsPath(app, type), { runs: "list", ...selection }),
  /**
   * Counts as many as one request may read.
   * @param {string} app
   * @param {string} type
   * @param {RunFilter & {from?: string | null}} filter
   */
  async count(app, type, filter) {
    /** @type {{counts: {count: number}[], next: string | null}} */
    const page = await json("GET", actorsPath(app, type), { runs: "count", ...filter });
    const count = page.counts.reduce((sum, one) => sum + one.count, 0);
    return { count, hasMore: page.next !== null, next: page.next };
  },
  /**
   * @param {string} app
   * @param {RunOperation} how
   * @param {Parameters} selection
   * @param {Submission} submission
   * @returns {Promise<{count: number, failures: {message: string, count: number, key: string}[],
   * interrupted: boolean, next: string | null}>}
   */
  operate: (app, how, selection, submission) =>
    operate({ name: app }, `${how}-runs`, selection, submission),
  /** @param {Actor} run */
  status: (run) => actors.query(run, "status", "{}"),
  /**
   * @param {Actor} run
   * @param {number} from the number of the page's first step
   * @param {number} [limit]
   */
  steps(run, from, limit) {
    const { body, headers } = jsonBody(JSON.stringify({ from, limit }));
    const options = { body, headers: { ...headers, Prefer: "explain-run" }, changesNothing: true };
    return exactJson("POST", ...actorTarget(run, "steps"), options);
  },
};

export const keys = {
  /**
   * One page of keys.
   * @param {string} prefix
   * @param {string} from the `next` of the previous page; percent-encoded, as keys may be binary
   * @param {number} limit
   */
  list: (prefix, from, limit) =>
    json(
      "GET",
      `/kv/v1?limit=${limit}&prefix=${encodeURIComponent(prefix)}${from && `&from=${from}`}`,
    ),
  /**
   * Null when it is absent.
   * @param {string} key percent-encoded
   */
  async get(key) {
    const [first] = (await json("GET", `/kv/v1?limit=1&prefix=${key}`)).items;
    return first?.key === key ? first : null;
  },
  /**
   * @param {string} key percent-encoded
   * @param {string} value
   * @param {{version?: number, ttlMs?: number}} how `version` is the one to replace; without it,
   *   the key must be new
   * @param {Submission} submission
   */
  put(key, value, { version, ttlMs }, submission) {
    if (isDotSegment(key)) {
      const operation = { op: "put", value: base64Of(value), ttl_ms: ttlMs };
      return writeByTransaction(key, version, operation, submission);
    }
    const headers = { ...versionCondition(version), ...idempotent(submission) };
    return json("PUT", keyPath(key), { ttl_ms: ttlMs }, { body: value, headers });
  },
  /**
   * @param {string} key percent-encoded
   * @param {number} version
   */
  remove: (key, version) =>
    isDotSegment(key)
      ? writeByTransaction(key, version, { op: "delete" })
      : json("DELETE", keyPath(key), {}, { headers: versionCondition(version) }),
  /**
   * @param {{if: object[], then: object[], else?: object[]}} transaction
   * @param {Submission} [submission]
   */
  transact: (transaction, submission) =>
    json("POST", "/kv/v1", {}, jsonBody(JSON.stringify(transaction), submission)),
  /**
   * @param {string} prefix
   * @param {string | undefined} cursor
   * @param {AbortSignal} signal
   */
  watch(prefix, cursor, signal) {
    const options = { signal, timeoutMs: POLL_TIMEOUT_MS };
    return json("GET", "/kv/v1", { watch: true, prefix, cursor, limit: EVENTS_PER_POLL }, options);
  },
};

/**
 * @param {number} [version] none for a key that must be new
 * @returns {Record<string, string>}
 */
const versionCondition = (version) =>
  version === undefined ? { "If-None-Match": "*" } : { "If-Match": `"${version}"` };

/**
 * Writes a key that cannot be part of a path.
 * @param {string} key
 * @param {number | undefined} version
 * @param {object} operation
 * @param {Submission} [submission]
 * @returns {Promise<void>}
 */
async function writeByTransaction(key, version, operation, submission) {
  const condition = version === undefined ? { key, exists: false } : { key, version };
  const transaction = { if: [condition], then: [{ key, ...operation }] };
  const { succeeded } = await keys.transact(transaction, submission);
  if (!succeeded) throw new Rejection(412, t("key.changed"));
}
