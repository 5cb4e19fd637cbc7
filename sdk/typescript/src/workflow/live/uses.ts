// Which outer variables an action reads or writes, and what they hold. Reading them is slow, so an
// action is only watched until it has behaved well often enough.

import { types } from "node:util";
import { isPlainObject } from "../../values/json.js";
import { outerVariables, sourceOf } from "./closures.js";

type Access = "read" | "write";

/** What a variable or property holds at one moment. */
export interface Seen {
  value: unknown;
  /** The first values inside it that hold no others. */
  leaves: unknown[];
  /** Of all its containers. */
  size: number;
}

const CHECKS_MAX = 100;
const LEAVES_MAX = 1000;
const DEPTH_MAX = 4;
/** An action may use a variable through this many functions. */
const CALLS_MAX = 2;

const NAME = String.raw`[$_\p{ID_Start}][$\p{ID_Continue}]*`;
const PATH = new RegExp(
  String.raw`(?<![$\p{ID_Continue}]|(?<!\.\.)\.)${NAME}(?:\??\.#?${NAME})*`, "gu");
const DECLARES = /\b(const|let|var)\s+$/;
const WRITES_BEFORE = /(\+\+|--|\bdelete\s+|Object\.assign\(\s*)$/;
const WRITES_AFTER = /^(\[[^\]]*\][.\w]*)*\s*([-+*/%|&^?]{0,2}=(?![=>])|\+\+|--)/;
const MUTATOR = /^(push|pop|shift|unshift|splice|add|set|delete|clear)$/;

/** What is known about all actions with one source text. */
export class Uses {
  static readonly #known = new WeakMap<object, Map<string, Uses>>();

  /** Such as "order.id". */
  readonly paths = { read: new Set<string>(), write: new Set<string>() };
  /** How many more actions are watched for each kind of mistake. */
  readonly checksLeft = {
    lateReads: CHECKS_MAX, earlyChanges: CHECKS_MAX, writes: CHECKS_MAX, indirect: CHECKS_MAX,
  };
  /** Paths of `lookIndirectly` that need no more watching. */
  readonly settled = new Set<string>();
  /** Such as "save" and "this.save". */
  readonly #callees = new Set<string>();
  /** Filled on demand, and so again after a replay. */
  readonly #caches = new Set<string>();

  private constructor(readonly source: string) {
    for (const { 0: text, index } of source.matchAll(PATH)) {
      const before = source.slice(Math.max(0, index - 20), index);
      const after = source.slice(index + text.length, index + text.length + 200);
      if (DECLARES.test(before) || (/[{,]\s*$/.test(before) && after.startsWith(":"))) continue;
      const names = text.split(/\??\./);
      const isNear = names.length === (names[0] === "this" ? 2 : 1);
      if (isNear && after.startsWith("(")) this.#callees.add(names.join("."));
      const isLazy = /^\s*(\?\?|\|\|)=/.test(after) || /\bif\s*\(!$/.test(before);
      if (isLazy) this.#caches.add(names.join(".").replace(/\.has$/, ""));
      const mutates = names.length > 1 && after.startsWith("(") && MUTATOR.test(names.at(-1) ?? "");
      const writes = mutates || WRITES_BEFORE.test(before) || WRITES_AFTER.test(after);
      this.paths[writes ? "write" : "read"].add(names.slice(0, mutates ? -1 : undefined).join("."));
    }
  }

  /** Each `owner` has its own counts. */
  static of(owner: object, action: object): Uses {
    let bySource = Uses.#known.get(owner);
    if (!bySource) Uses.#known.set(owner, (bySource = new Map<string, Uses>()));
    const source = sourceOf(action);
    let uses = bySource.get(source);
    if (!uses) bySource.set(source, (uses = new Uses(source)));
    return uses;
  }

  /** By path. Calls no getter. */
  look(action: object, access: Access, calls = 0): Map<string, Seen> {
    const all = new Map<string, Seen>();
    const variables = outerVariables(action);
    for (const path of this.paths[access]) {
      const [root = "", ...names] = path.split(".");
      if (!variables.has(root)) continue;
      let [value, reached] = [variables.get(root), root];
      for (const name of names) {
        if (!isData(value)) break;
        const own = Object.getOwnPropertyDescriptor(value, name);
        // A method may read all of it.
        if (!own && name in (value as object)) break;
        [value, reached] = [own?.value as unknown, `${reached}.${name}`];
      }
      if (typeof value !== "function") {
        all.set(reached, see(value));
      } else if (access === "read" && calls < CALLS_MAX) {
        for (const inner of Uses.of(this, value).look(value, access, calls + 1)) all.set(...inner);
      }
    }
    return all;
  }

  /** What it may write through `this`, its methods, and the functions in its variables. */
  lookIndirectly(
    action: object, receiverOf: (target: object) => unknown, calls = 0,
  ): Map<string, Seen> {
    const writes = calls > 0 && this.paths.write.size > 0;
    const all = writes ? this.look(action, "write") : new Map<string, Seen>();
    for (const path of this.paths.write) {
      const [root, name] = path.split(".");
      const self = root === "this" && receiverOf(action);
      if (self && name) all.set(`this.${name}`, see(memberOf(self, name)));
    }
    for (const path of this.#caches) all.delete(path);
    if (calls === CALLS_MAX) return all;
    let variables: Map<string, unknown> | undefined;
    for (const path of this.#callees) {
      const [root = "", name] = path.split(".");
      const self = name && receiverOf(action);
      const callee = name ? memberOf(self, name) : (variables ??= outerVariables(action)).get(root);
      if (typeof callee !== "function") continue;
      Uses.of(this, callee).lookIndirectly(callee, name ? () => self : receiverOf, calls + 1)
        .forEach((seen, inner) => all.set(inner, seen));
    }
    return all;
  }
}

/** Calls no getter. */
function memberOf(owner: unknown, name: string): unknown {
  if (!(owner instanceof Object) || types.isProxy(owner)) return undefined;
  const own = Object.getOwnPropertyDescriptor(owner, name);
  return own ? own.value : memberOf(Object.getPrototypeOf(owner), name);
}

/** A container, and no client or other instance of a class. */
export function isData(value: unknown): boolean {
  return !types.isProxy(value) &&
    (isPlainObject(value) || Array.isArray(value) || value instanceof Map || value instanceof Set);
}

export function see(value: unknown): Seen {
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

/** The paths that hold something else now. */
export function changes(
  before: Map<string, Seen>, after: Map<string, Seen>,
): { path: string; old: Seen; now: Seen }[] {
  return [...before].flatMap(([path, old]) => {
    // `id.length` ends at `id` while that is unset.
    const now = after.get(path) ?? [...after].find(([one]) => one.startsWith(`${path}.`))?.[1];
    const isSame = !now || (Object.is(old.value, now.value) && old.size === now.size &&
      old.leaves.every((leaf, index) => Object.is(leaf, now.leaves[index])));
    return isSame ? [] : [{ path, old, now }];
  });
}
