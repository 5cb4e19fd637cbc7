// Distinguishes a node's response from a page that a proxy made. These are the rules of
// apps/ctl/node_response.cpp, for the routes that the console uses.

/** The JSON result of every write has one of these members, except for an actor's own result. */
const RESULT_MEMBERS = (
  "accepted accessToken committed copy count created deleted differing in_use kept level " +
  "possible removed session state succeeded taken time_ms token user username version view " +
  "withdrawn"
).split(" ");
/** A gateway in Java uses the formats of Nacos for its own 503. */
const UNAVAILABLE_REASONS = [
  "now, please try again later!",
  "too many passwords are waiting",
  "this node cannot",
  "this node may be behind",
  "did not find the Leader node",
];
const NACOS_TEXT = "text/plain;charset=UTF-8";

/** @param {Response} response remains unread */
const jsonOf = (response) => response.clone().json().catch(() => null);
/**
 * @param {any} body
 * @param {string[]} names
 */
const has = (body, ...names) => names.every((name) => body?.[name] !== undefined);
/** @param {any} body */
const isNacosResult = (body) => has(body, "message", "data") && typeof body.code === "number";

/**
 * @param {string} path
 * @param {Response} response
 */
async function isNodeError(path, response) {
  const { status, headers } = response;
  const body = await jsonOf(response);
  if (has(body, "code", "message", "retriable")) {
    return typeof body.code === "string" && typeof body.retriable === "boolean";
  }
  if (!path.startsWith("/nacos/")) return false;
  if (status === 503) {
    const text = await response.clone().text();
    return UNAVAILABLE_REASONS.some((reason) => text.includes(reason));
  }
  const isDenial =
    [403, 429].includes(status) && has(body, "timestamp", "status", "error", "message", "path");
  return isDenial || headers.get("Content-Type") === NACOS_TEXT || isNacosResult(body);
}

/**
 * @param {boolean} isRead
 * @param {string} path
 * @param {Response} response
 */
async function isNodeResult(isRead, path, response) {
  const { status, headers } = response;
  if (headers.has("Troupe-Cursor") || headers.has("Config-Type")) return true;
  if (status !== 200) return false;
  const type = headers.get("Content-Type") ?? "";
  if (/^\/admin\/v1\/groups\/[^/]+\/(command|query)$/.test(path)) {
    return type === "text/plain; charset=utf-8" && headers.has("X-Content-Type-Options");
  }
  const isNacos = path.startsWith("/nacos/");
  if (isNacos && type === NACOS_TEXT) {
    return (await response.clone().text()) === (isRead ? "" : "ok");
  }
  if (isRead) return type.startsWith("application/") || type.startsWith("text/plain; version=");
  const body = await jsonOf(response);
  if (path.startsWith("/actors/")) return has(body, "token", "caller");
  if (isNacos && (typeof body === "boolean" || isNacosResult(body))) return true;
  return RESULT_MEMBERS.some((name) => has(body, name));
}

/**
 * True if the response has a node's Server header. Many proxies replace that header, so it is also
 * true if the response has the form that nodes use on this route.
 * @param {string} method
 * @param {string} path without the context path
 * @param {Response} response
 */
export async function isFromNode(method, path, response) {
  if (response.headers.get("Server") === "troupe") return true;
  if (response.status >= 400) return isNodeError(path, response);
  return isNodeResult(method === "GET", path, response);
}
