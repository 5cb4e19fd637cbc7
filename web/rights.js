// Evaluates permissions as the server does, so that pages offer nothing that would be rejected.
// Independent of pages and requests.

/** @typedef {{resource: string, action: string}} Permission */
/**
 * @typedef {{namespace: string, group: string, name: string, action?: string}} Place `name` with
 * its kind: "config/app.yaml". For actors, `action` is the narrow one that also suffices.
 */

/** Takes the place of the namespace in the permissions for actors. No wildcard matches it. */
export const ACTORS = "@actor";

/**
 * "namespace:group:name"; groups and names may hold colons, but the name of an app may not.
 * @param {string} resource
 * @returns {Place | null}
 */
export function placeOf(resource) {
  const found =
    /^(@actor):([^:]*):(.*)$/s.exec(resource) ??
    /^([^:]*):(.*?):((?:naming|config)\/.*|[^:]*)$/s.exec(resource);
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
 * @param {"r" | "w" | null} action null if only the place's own action permits it
 * @param {Place} place
 */
export const permits = (permissions, action, place) =>
  permissions.some((permission) => {
    const covered = placeOf(permission.resource);
    return (
      covered !== null &&
      ((action !== null && [action, "rw"].includes(permission.action)) ||
        matches(permission.action, place.action ?? "")) &&
      (covered.namespace === ACTORS) === (place.namespace === ACTORS) &&
      matches(covered.namespace, place.namespace) &&
      matches(covered.group, place.group) &&
      matches(covered.name, place.name)
    );
  });

/**
 * Whether a permission covers some actors.
 * @param {Permission[]} permissions
 * @param {string} [app] by default, of any app
 */
export const permitsActors = (permissions, app) =>
  permissions.some(({ resource }) => {
    const covered = placeOf(resource);
    return covered?.namespace === ACTORS && (app === undefined || matches(covered.group, app));
  });

/**
 * Whether a permission's name can match a service or a configuration.
 * @param {string} name
 */
export const canNameNacosItem = (name) =>
  ["config/", "naming/"].some((kind) =>
    name.startsWith(kind)
      ? name !== kind
      : name.includes("*") && kind.startsWith(name.split("*")[0]),
  );

/**
 * Whether a permission may let the user write something in a namespace.
 * @param {Permission[]} permissions
 * @param {string} namespace
 */
export const writesIn = (permissions, namespace) =>
  permissions.some(({ resource, action }) => {
    const place = placeOf(resource);
    return place && ["w", "rw"].includes(action) && matches(place.namespace, namespace);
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
    if (!place || !["r", "rw"].includes(action) || !matches(place.namespace, namespace)) continue;
    // "*/app" covers "config/app", "*" everything.
    const dataId =
      /^(?:config|\*)\/(.+)$/s.exec(place.name)?.[1] ??
      (place.name.startsWith("*") ? place.name : null);
    if (dataId) searches.set(`${place.group}\n${dataId}`, { group: place.group, dataId });
  }
  return [...searches.values()];
}
