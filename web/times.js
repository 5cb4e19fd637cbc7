// Finds the times in an actor's state, which JSON has as plain numbers. Independent of pages.
import { Literal } from "./exact_json.js";
import { date } from "./page.js";

/**
 * Where a value has times: it is one, it is the struct with this number, each of its elements has
 * them, or these members do.
 * @typedef {"time" | number | any[] | Record<string, any>} Places
 */

/**
 * A copy in which the times are text. 0 means that a time was never set, so it stays a number.
 * @param {any} value
 * @param {Places[]} structs a type's `x-troupe-times`; the first is its state
 * @param {Places | null} places
 * @returns {any}
 */
export function withTimes(value, structs, places = 0) {
  if (places === "time") {
    const isTime = value !== 0 && typeof value === "number" && !isNaN(new Date(value).getTime());
    return isTime ? new Literal(date(value)) : value;
  }
  if (places === null || value === null || typeof value !== "object") return value;
  if (typeof places === "number") return withTimes(value, structs, structs[places] ?? null);
  /** @param {string} name */
  const inside = (name) => {
    if (Array.isArray(places)) return places[0];
    return Object.hasOwn(places, name) ? places[name] : null;
  };
  const members = Object.entries(value).map(([name, member]) => [
    name,
    withTimes(member, structs, inside(name)),
  ]);
  return Array.isArray(value) ? members.map(([, member]) => member) : Object.fromEntries(members);
}
