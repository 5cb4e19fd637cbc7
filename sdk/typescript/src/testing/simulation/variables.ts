// Notices assignments to the outer variables that a function names, and to their properties.

import { types } from "node:util";
import { isPlainObject } from "../../values/json.js";
import { outerVariables, sourceOf } from "./closures.js";

/** What variables and properties hold at one moment, by their path, such as "order.id". */
export type View = Map<string, unknown>;

/** An action may use a variable through this many functions. */
const CALLS_MAX = 2;

const NAME = String.raw`[$_\p{ID_Start}][$\p{ID_Continue}]*`;
const PATH = new RegExp(
  String.raw`(?<![$\p{ID_Continue}]|(?<!\.\.)\.)${NAME}(?:\??\.#?${NAME})*`, "gu");

const pathsBySource = new Map<string, string[][]>();

/** All that looks like one in its source. */
export function pathsIn(action: object): string[][] {
  const source = sourceOf(action);
  const paths = pathsBySource.get(source) ??
    [...new Set(source.match(PATH))].map((path) => path.split(/\??\./));
  pathsBySource.set(source, paths);
  return paths;
}

/** A container, and no client or other instance of a class. */
export function isData(value: unknown): boolean {
  return !types.isProxy(value) &&
    (isPlainObject(value) || Array.isArray(value) || value instanceof Map || value instanceof Set);
}

/** Calls no getter. */
export function look(action: object, calls = 0): View {
  const all: View = new Map();
  const variables = outerVariables(action);
  for (const [root = "", ...names] of pathsIn(action)) {
    if (!variables.has(root)) continue;
    let [value, reached] = [variables.get(root), root];
    for (const name of names) {
      if (!isData(value)) break;
      const own = Object.getOwnPropertyDescriptor(value, name);
      // A method may read all of it.
      if (!own && name in (value as object)) break;
      [value, reached] = [own?.value as unknown, `${reached}.${name}`];
    }
    if (typeof value !== "function") all.set(reached, value);
    else if (calls < CALLS_MAX) for (const inner of look(value, calls + 1)) all.set(...inner);
  }
  return all;
}

/** The first path that holds another value. */
export function findAssigned(before: View, after: View): string | undefined {
  return [...before].find(([path, old]) => {
    // `id.length` ends at `id` while that is unset.
    const now =
      after.has(path) ? path : [...after.keys()].find((one) => one.startsWith(`${path}.`));
    return now !== undefined && !Object.is(old, after.get(now));
  })?.[0];
}
