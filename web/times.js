// Finds the times in a JSON value, by its schema or its own tags. Independent of pages.
import { formatExact, Literal } from "./exact_json.js";
import { date } from "./page.js";

/**
 * Where a value has times: it is one, it is the struct with this number, each of its elements has
 * them, these members do, or it has none. This is the format of `x-troupe-times`.
 * @typedef {"time" | number | any[] | Record<string, any> | null} Places
 */
/** @typedef {{places: Places, structs: Places[]}} Times the places, and the structs they number */

/** @type {Times} */
const UNTYPED = { places: null, structs: [] };
/** How an OpenAPI document describes an integer that is a time. */
const TIME_UNIT = "In ms since 1970.";

/**
 * Copies an array or object.
 * @param {any} value
 * @param {(member: any, name: string) => any} change
 * @returns {any}
 */
function mapMembers(value, change) {
  const members = Object.entries(value).map(([name, member]) => [name, change(member, name)]);
  return Array.isArray(value) ? members.map(([, member]) => member) : Object.fromEntries(members);
}

/**
 * @param {Places[]} structs the value of `x-troupe-times`, or of another list in its format
 * @returns {Times}
 */
export const listedTimes = (structs = []) => ({ places: 0, structs });

/**
 * @param {Record<string, any>} components the schemas of an OpenAPI document, by name
 * @returns {(schema: any) => Times} for any schema in that document
 */
export function schemaTimes(components) {
  const names = Object.keys(components);
  /**
   * @param {any} schema
   * @returns {Places}
   */
  const placesOf = (schema) => {
    const reference = (schema.allOf?.[0] ?? schema).$ref;
    if (reference) return names.indexOf(reference.split("/").pop());
    if (schema.properties) return mapMembers(schema.properties, placesOf);
    const element = schema.items ?? schema.additionalProperties;
    if (element) return [placesOf(element)];
    return schema.description === TIME_UNIT ? "time" : null;
  };
  const structs = Object.values(components).map(placesOf);
  return (schema) => ({ places: placesOf(schema), structs });
}

/**
 * The times of a member or element.
 * @param {Times | undefined} times
 * @param {string} name
 * @returns {Times}
 */
export function timesIn(times, name) {
  const { places, structs } = times ?? UNTYPED;
  const own = typeof places === "number" ? structs[places] : places;
  if (!own || typeof own !== "object") return UNTYPED;
  if (Array.isArray(own)) return { places: own[0], structs };
  return Object.hasOwn(own, name) ? { places: own[name], structs } : UNTYPED;
}

/**
 * Null if `Date` cannot hold the time.
 * @param {number | string} time milliseconds since 1970, or ISO 8601
 */
function dateLiteral(time) {
  const ms = new Date(time).getTime();
  return isNaN(ms) ? null : new Literal(date(String(ms)));
}

/**
 * @param {object} value
 * @param {string} name
 */
const isTag = (value, name) => Object.hasOwn(value, name) && Object.keys(value).length === 1;

/**
 * @param {any} value inside `$tagged`; see "Values" in docs/reference/typescript.md
 * @returns {any}
 */
function withTaggedDates(value) {
  if (value === null || typeof value !== "object") return value;
  const isDate = isTag(value, "$date") && typeof value.$date === "string";
  return isDate ? (dateLiteral(value.$date) ?? value) : mapMembers(value, withTaggedDates);
}

/**
 * A copy in which the times are text. 0 means that a time was never set, so it stays a number.
 * @param {any} value
 * @param {Times} [times]
 * @returns {any}
 */
export function withTimes(value, times) {
  if (times?.places === "time" && typeof value === "number" && value !== 0) {
    return dateLiteral(value) ?? value;
  }
  if (value === null || typeof value !== "object") return value;
  if (isTag(value, "$tagged")) {
    const readable = withTaggedDates(value.$tagged);
    return formatExact(readable) === formatExact(value.$tagged) ? value : readable;
  }
  return mapMembers(value, (member, name) => withTimes(member, timesIn(times, name)));
}
