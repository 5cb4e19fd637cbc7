// Notices changes of the outer variables that a function names, and of their properties.

import { types } from "node:util";
import { isPlainObject } from "../../values/json.js";
import { outerVariables, sourceOf } from "./closures.js";

/** What a variable or property holds at one moment. */
interface Seen {
  value: unknown;
  /** The first values inside it that hold no others. */
  leaves: unknown[];
  /** Of all its containers. */
  size: number;
}

/** By path, such as "order.id". */
export type View = Map<string, Seen>;

const LEAVES_MAX = 1000;
const DEPTH_MAX = 4;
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

function see(value: unknown): Seen {
  const seen: Seen = { value, leaves: [], size: 0 };
  let budget = LEAVES_MAX;
  const visit = (one: unknown, depth: number): void => {
    if (!isData(one) || depth === DEPTH_MAX) return void seen.leaves.push(one);
    const members = isPlainObject(one)
      ? Object.keys(one).map((key): unknown => Object.getOwnPropertyDescriptor(one, key)?.value)
      : one as unknown[] | Set<unknown>;
    seen.size += Array.isArray(members) ? members.length : members.size;
    for (const member of members.values()) {
      if (budget-- <= 0) return;
      visit(member, depth + 1);
    }
  };
  visit(value, 0);
  return seen;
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
    if (typeof value !== "function") all.set(reached, see(value));
    else if (calls < CALLS_MAX) for (const inner of look(value, calls + 1)) all.set(...inner);
  }
  return all;
}

/** The paths that hold another value. With `isDeep`, also those whose value has changed inside. */
export function changes(before: View, after: View, isDeep: boolean): string[] {
  return [...before].flatMap(([path, old]) => {
    // `id.length` ends at `id` while that is unset.
    const now = after.get(path) ?? [...after].find(([one]) => one.startsWith(`${path}.`))?.[1];
    const isSame = !now || (Object.is(old.value, now.value) && (!isDeep ||
      (old.size === now.size && old.leaves.every((leaf, at) => Object.is(leaf, now.leaves[at])))));
    return isSame ? [] : path;
  });
}
