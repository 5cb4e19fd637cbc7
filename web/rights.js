// Evaluates permissions as the server does, so that pages offer nothing that would be rejected.
// Independent of pages and requests.

/** @typedef {{resource: string, action: string}} Permission */
/**
 * @typedef {{namespace: string, group: string, name: string}} Place `name` with its kind:
 * "config/app.yaml"
 */

/**
 * "namespace:group:name"; groups and names may hold colons.
 * @param {string} resource
 * @returns {Place | null}
 */
export function placeOf(resource) {
  const found = /^([^:]*):(.*?):((?:naming|config)\/.*|[^:]*)$/s.exec(resource);
  return found && { namespace: found[1] || "public", group: found[2], name: found[3] };
}

/**
 * @param {string} pattern in which * matches any characters
 * @param {string} text
 */
const matches = (pattern, text) =>
  new RegExp(
    `^${pattern
      .split("*")
      .map((part) => part.replace(/[\\^$.+?()[\]{}|/-]/g, "\\$&"))
      .join(".*")}$`,
    "s",
  ).test(text);

/**
 * @param {Permission[]} permissions
 * @param {"r" | "w"} action
 * @param {Place} place
 */
export const permits = (permissions, action, place) =>
  permissions.some((permission) => {
    const covered = placeOf(permission.resource);
    return (
      covered !== null &&
      permission.action.includes(action) &&
      matches(covered.namespace, place.namespace) &&
      matches(covered.group, place.group) &&
      matches(covered.name, place.name)
    );
  });

/**
 * The searches that together find every configuration of a namespace that may be read.
 * @param {Permission[]} permissions
 * @param {string} namespace
 */
export function readableConfigurations(permissions, namespace) {
  /** @type {Map<string, {group: string, dataId: string}>} */
  const searches = new Map();
  for (const { resource, action } of permissions) {
    const place = placeOf(resource);
    if (!place || !action.includes("r") || !matches(place.namespace, namespace)) continue;
    // "*/app" covers "config/app", "*" everything.
    const dataId =
      /^(?:config|\*)\/(.+)$/s.exec(place.name)?.[1] ??
      (place.name.startsWith("*") ? place.name : null);
    if (dataId) searches.set(`${place.group}\n${dataId}`, { group: place.group, dataId });
  }
  return [...searches.values()];
}
