// Compares what a step's function captures in a live run and in its replay, during its first 100
// uses, and for undo and cleanup functions again when the workflow's function ends. A difference
// fails the test, as when one step assigns `cents` and the next pays that amount.
//
// These may be harmless, and are only warnings: a difference inside a library's object, or in a
// field of `this` that only a called method uses, and a variable that the workflow assigns between
// `w.step` and its next wait.

import { inspect, types } from "node:util";
import { isPlainObject } from "../../values/json.js";
import { outerVariables, sourceOf } from "./closures.js";
import { isFromLibrary, noteReceiver, receiverOf } from "./debugger.js";
import { isData, pathsIn } from "./variables.js";

/** For one action. */
const VALUES_MAX = 2000;

function shown(value: unknown): string {
  return inspect(value, { depth: 1, breakLength: Infinity, maxStringLength: 60 }).slice(0, 200);
}

function namesAfterThis(target: object): string[] {
  return pathsIn(target).flatMap(([root, name]) => (root === "this" && name) || []);
}

/** Call it where the function passes the action, which may be a wrapper around another. */
export function noteReceivers(action: object): void {
  for (const one of [action, ...outerVariables(action).values()]) {
    if (typeof one === "function" && namesAfterThis(one).length > 0) noteReceiver(one);
  }
}

/** Calls no getter. */
function memberOf(owner: unknown, name: string): unknown {
  if (!(owner instanceof Object) || types.isProxy(owner)) return undefined;
  const own = Object.getOwnPropertyDescriptor(owner, name);
  return own ? own.value : memberOf(Object.getPrototypeOf(owner), name);
}

/** The fields of `this` that a function uses, and whether it names them itself or in a method. */
function fieldsOfThis(one: object, other: object): [string, unknown, unknown, boolean][] {
  const [own, others] = [receiverOf(one), receiverOf(other)];
  const direct = own && others ? namesAfterThis(one) : [];
  const names = new Set(direct);
  for (const name of names) {
    const member = memberOf(own, name);
    if (typeof member === "function") for (const inner of namesAfterThis(member)) names.add(inner);
  }
  return [...names].map((name) =>
    [`this.${name}`, memberOf(own, name), memberOf(others, name), direct.includes(name)]);
}

/** Undefined for a client, a promise or a step, which two executions need not have alike. */
function membersOf(value: object): Map<unknown, unknown> | unknown[] | undefined {
  if (types.isProxy(value) || value instanceof Promise) return undefined;
  if (typeof value === "function") return outerVariables(value).set("", sourceOf(value));
  if (value instanceof Date) return [+value];
  if (Array.isArray(value) || value instanceof Uint8Array) return value as unknown[];
  if (value instanceof Map || value instanceof Set) return [...value as Iterable<unknown>];
  const fields = new Map(Object.keys(value)
    .map((key): [string, unknown] => [key, Object.getOwnPropertyDescriptor(value, key)?.value]));
  const isPlain = (one: unknown): boolean =>
    !(one instanceof Object) || isData(one) || one instanceof Date;
  return isPlainObject(value) || [...fields.values()].every(isPlain) ? fields : undefined;
}

/**
 * The first variable that they do not have alike. `warn` gets a difference that may be only a
 * cache: inside a library's object, or in a field that only a method uses.
 */
export function differenceOf(
  action: object, copy: object, warn: (difference: string) => void,
): string | undefined {
  const seen = new Set<object>();
  let budget = VALUES_MAX;
  const compare = (one: unknown, other: unknown, path: string): string | undefined => {
    if (budget-- <= 0 || Object.is(one, other) || typeof one === "symbol") return undefined;
    const differs = (): string => `${path} is ${shown(one)}, but ${shown(other)} in the replay`;
    if (!(one instanceof Object && other instanceof Object)) {
      // An action may make a client on demand.
      const isClient = one instanceof Object && !isData(one) && !(one instanceof Date);
      return isClient ? undefined : differs();
    }
    if (seen.has(one)) return undefined;
    seen.add(one);
    const [own, others] = [membersOf(one), membersOf(other)];
    if (!own || !others) return undefined;
    let found: string | undefined;
    if (own instanceof Map && others instanceof Map) {
      const prefix = typeof one === "function" ? "" : `${path}.`;
      for (const key of new Set([...own.keys(), ...others.keys()])) {
        found ??= compare(own.get(key), others.get(key), `${prefix}${String(key)}` || path);
      }
      for (const [field, mine, theirs, isDirect] of fieldsOfThis(one, other)) {
        const difference = compare(mine, theirs, field);
        if (isDirect) found ??= difference;
        else if (difference) warn(difference);
      }
      const maker = typeof one === "function" ? one : !isData(one) && one.constructor;
      return found && maker && one !== action && isFromLibrary(maker) ? void warn(found) : found;
    }
    if (own instanceof Map || others instanceof Map || own.length !== others.length) {
      return differs();
    }
    // The newest members are the last.
    for (let at = own.length - 1; at >= 0 && budget > 0 && !found; at--) {
      found = compare(own[at], others[at], `${path}[${at}]`);
    }
    return found && (Array.isArray(one) ? found : differs());
  };
  return compare(action, copy, "the action");
}
