// Reads the variables that a function sees. The language hides them, so this uses Node.js's
// inspector, within this thread. It also proves that two copies of a function see equal variables,
// so that either can be called. That is only a shortcut: in any doubt, they count as different.

import type { Session } from "node:inspector";
import { createRequire } from "node:module";
import { types } from "node:util";
import { runInThisContext } from "node:vm";
import { isPlainObject } from "../../values/json.js";
import { LiveContext } from "../live/context.js";

type Post = (method: string, params: object) => {
  result?: { objectId?: string };
  internalProperties?: { name: string; value: { objectId: string } }[];
};
type Scopes = { description: string; object: object }[];
type ScopeReader = (target: object) => Scopes | undefined;

/** The most values that one comparison reads and keeps. */
const VALUES_MAX = 1000;
const IDENTIFIER = /[$_\p{ID_Start}][$\p{ID_Continue}]*/gu;
/** These reach values without naming a variable. */
const HIDDEN = /\b(this|super|arguments|eval)\b|\[native code\]|\\u/;

let reader: ScopeReader | undefined;
const freeNames = new Map<string, string[]>();

function scopeReaderOf(session: Session): ScopeReader {
  const post: Post = (method, params) => {
    let reply: object | undefined;
    session.post(`Runtime.${method}`, params, (_, value) => (reply = value));
    return reply ?? {};
  };
  // The inspector reaches this object through a global name, and then by its ID.
  const box: { target?: object; scopes?: Scopes } = {};
  const name = Symbol.for("troupe");
  Reflect.set(globalThis, name, box);
  const { result } = post("evaluate", { expression: 'globalThis[Symbol.for("troupe")]' });
  Reflect.deleteProperty(globalThis, name);
  if (!result) return () => undefined;  // Bun and Deno reply too late.
  const onBox = (body: string, ...args: object[]): string | undefined => post("callFunctionOn", {
    objectId: result?.objectId,
    functionDeclaration: `function (value) { ${body}; }`,
    arguments: args,
    objectGroup: "troupe",
  }).result?.objectId;
  return (target) => {
    box.target = target;
    const objectId = onBox("return this.target");
    const found = post("getProperties", { objectId, ownProperties: true }).internalProperties
      ?.find((property) => property.name === "[[Scopes]]");
    if (found) onBox("this.scopes = value", { objectId: found.value.objectId });
    post("releaseObjectGroup", { objectGroup: "troupe" });
    const { scopes } = box;
    box.target = box.scopes = undefined;
    return scopes;
  };
}

/** Without the inspector, no function has variables. */
function readScopes(target: object): Scopes | undefined {
  if (reader) return reader(target);
  try {
    const inspector =
      createRequire(process.execPath)("node:inspector") as { Session: typeof Session };
    const session = new inspector.Session();
    session.connect();
    reader = scopeReaderOf(session);
  } catch {
    reader = () => undefined;
  }
  return reader(target);
}

export function sourceOf(target: object): string {
  return Function.prototype.toString.call(target);
}

/** The variables whose names occur in its source. Undefined if they cannot be read. */
function namedVariables(target: object, source: string): Map<string, unknown> | undefined {
  const scopes = readScopes(target);
  if (!scopes) return undefined;
  const locals = Array.from(scopes).filter(({ description }) => description !== "Global");
  const variables = new Map<string, unknown>();
  for (const name of new Set(source.match(IDENTIFIER))) {
    const scope = locals.find(({ object }) => Object.hasOwn(object, name));
    try {
      if (scope) variables.set(name, Reflect.get(scope.object, name));
    } catch {
      variables.set(name, undefined);  // It is not initialized yet.
    }
  }
  return variables;
}

/** Those of the names that the source takes from outside. V8 captures no others. */
function freeNamesOf(source: string, names: string[]): string[] {
  const wrapper = `((${names.join()}) => (${source}))()`;
  let free = freeNames.get(wrapper);
  if (free) return free;
  try {
    const [scope] = Array.from(readScopes(runInThisContext(wrapper) as object) ?? []);
    free = scope?.description.startsWith("Closure") ? Object.keys(scope.object) : [];
  } catch {
    free = [];  // Such as a method, whose source is no expression.
  }
  freeNames.set(wrapper, free);
  return free;
}

/** The variables from outside that a function uses, apart from global ones. */
export function outerVariables(target: object): Map<string, unknown> {
  const source = sourceOf(target);
  // Evaluating a class would run its static parts.
  const named = !/^class\b/.test(source) && namedVariables(target, source);
  if (!named || named.size === 0) return new Map();
  return new Map(freeNamesOf(source, [...named.keys()]).map((name) => [name, named.get(name)]));
}

/** Its source, and each variable whose name occurs there. */
function variablesOf(target: object): unknown[] | undefined {
  const source = sourceOf(target);
  const isOpen = !HIDDEN.test(source) && Object.keys(target).length === 0;
  const variables = isOpen && namedVariables(target, source);
  return variables ? [source, ...variables.values()] : undefined;
}

/** Everything that an object holds. Undefined if it may hold more, or holds too much. */
function contentsOf(value: unknown): unknown[] | undefined {
  if (types.isProxy(value)) return undefined;
  if (typeof value === "function") return variablesOf(value);
  if (value instanceof LiveContext) return [];
  const type: unknown = value instanceof Object && value.constructor;
  if (type === Date) return [type, Number(value)];
  if (type === Array || type === Map || type === Set) {
    const { length, size = length } = value as { length: number; size?: number };
    return size > VALUES_MAX ? undefined : [type, ...value as Iterable<unknown>].flat(
      type === Map ? 1 : 0);
  }
  if (!isPlainObject(value)) return undefined;
  return Reflect.ownKeys(value).flatMap((key): unknown[] => {
    const property: { value?: unknown; get?: unknown } =
      Object.getOwnPropertyDescriptor(value, key) ?? {};
    return [key, property.get ?? property.value];
  });
}

/**
 * If both see equal values now, returns a test of whether `original` still sees those values.
 * An object that both share belongs to no run, so its changes do not count.
 */
export function watchIfEqual(original: object, copy: object): (() => boolean) | undefined {
  const seen = new Map<unknown, unknown[]>();
  const twins = new Map<unknown, unknown>();
  let budget = VALUES_MAX;
  const isEqual = (one: unknown, other: unknown): boolean => {
    if (Object.is(one, other)) return true;
    if (twins.has(one)) return twins.get(one) === other;
    const [own, others] = [contentsOf(one), contentsOf(other)];
    if (!own || own.length !== others?.length || (budget -= own.length) < 0) return false;
    seen.set(one, own);
    twins.set(one, other);
    return own.every((value, index) => isEqual(value, others[index]));
  };
  if (!isEqual(original, copy)) return undefined;
  twins.clear();
  return () => [...seen].every(([value, before]) => {
    const now = contentsOf(value);
    return now?.length === before.length && now.every((one, at) => Object.is(one, before[at]));
  });
}
