// Where the node's routes are, seen from this page: at the root, or below the context path.

/** "" for the page at /console/, and "/nacos" for the one at /nacos/console/. */
const root = new URL("..", import.meta.url).pathname.replace(/\/$/, "");

/**
 * The path at which this page reaches a route. The context path replaces a leading /nacos.
 * @param {string} route such as "/kv/v1" or "/nacos/v1/auth"
 */
export const pathOf = (route) => (root ? root + route.replace(/^\/nacos(?=\/)/, "") : route);

/**
 * The route's full URL, for commands that the user runs elsewhere.
 * @param {string} route
 */
export const urlOf = (route) => location.origin + pathOf(route);
