// Reads the variables that a function sees. The language hides them, so this uses Node.js's
// inspector, within this thread.

import type { Session } from "node:inspector";
import { runInThisContext } from "node:vm";

type Post = (method: string, params: object) => {
  result?: { objectId?: string };
  internalProperties?: { name: string; value: { objectId: string } }[];
};
type Scopes = { description: string; object: object }[];
type ScopeReader = (target: object) => Scopes | undefined;

const IDENTIFIER = /[$_\p{ID_Start}][$\p{ID_Continue}]*/gu;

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
    const session = new (process.getBuiltinModule("node:inspector").Session)();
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
