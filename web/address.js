// The page's URL fragment, such as "#/service/public/DEFAULT_GROUP/orders?page=2".

/** @typedef {{name: string, parts: string[], query: URLSearchParams}} Address */

/** @param {string} text a '%' that does not start an escape is kept as it is */
function decode(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** @returns {Address} */
export function readAddress() {
  const [path, ...query] = location.hash.slice(2).split("?");
  const [name, ...parts] = path.split("/");
  return { name, parts: parts.map(decode), query: new URLSearchParams(query.join("?")) };
}

/**
 * @param {string} name
 * @param {string[]} [parts]
 * @param {Record<string, string>} [query] empty values are omitted
 */
export function linkTo(name, parts = [], query = {}) {
  const parameters = new URLSearchParams(Object.entries(query).filter(([, value]) => value !== ""));
  const end = parameters.size > 0 ? `?${parameters}` : "";
  return `#/${[name, ...parts.map(encodeURIComponent)].join("/")}${end}`;
}

/**
 * Stores the page's state in the URL, so that a reload, bookmark or shared link shows the same.
 * @param {Record<string, string>} changes an empty value removes the parameter
 */
export function keepInAddress(changes) {
  const { name, parts, query } = readAddress();
  const next = linkTo(name, parts, { ...Object.fromEntries(query), ...changes });
  if (next !== location.hash) history.replaceState(history.state, "", next);
}
