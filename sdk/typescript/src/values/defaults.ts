// Tells a field's literal default from a generated one, and knows the fields that have theirs.
// Taking every function for generated would change the registered schema of `() => []`.

import { isPlainObject } from "./json.js";

type IsDefault = (name: string, member: unknown) => boolean;

/** For the structs that were read from a journal. */
export const literalDefaults = /* @__PURE__ */ new WeakMap<object, IsDefault>();

/** Zod makes new objects when it validates. */
export function copyLiteralDefaults(given: unknown, valid: unknown): void {
  if (given === valid || !(given instanceof Object)) return;
  if (!Array.isArray(valid) && !isPlainObject(valid)) return;
  const isDefault = literalDefaults.get(given);
  if (isDefault) literalDefaults.set(valid, isDefault);
  for (const [key, member] of Object.entries(valid)) {
    copyLiteralDefaults(Reflect.get(given, key), member);
  }
}

function readsClockOrRandom(body: () => unknown): boolean {
  let hasRead = false;
  const spy: ProxyHandler<() => unknown> = {
    apply: (...call): unknown => ((hasRead = true), Reflect.apply(...call)),
    construct(type, args, target) {
      hasRead ||= args.length === 0;
      return Reflect.construct(type, args, target) as object;
    },
  };
  const sources = [[Date, "now"], [globalThis, "Date"], [Math, "random"]] as const;
  const undos = sources.map(([owner, name]) => {
    const original = Reflect.get(owner, name) as () => unknown;
    Reflect.set(owner, name, new Proxy(original, spy));
    return () => Reflect.set(owner, name, original);
  });
  try {
    body();
  } finally {
    for (const undo of undos) undo();
  }
  return hasRead;
}

/**
 * `make` returns the default as JSON. Zod hides whether it calls a function for that, and two calls
 * of one that reads the clock usually give the same value.
 */
export function isGenerated(make: () => string): boolean {
  const text = make();
  // `.default(Date.now)` holds the original function, so only its value shows the clock.
  const time = /"\$date":("[^"]*")/.exec(text)?.[1] ?? text;
  const isNow = Math.abs(+new Date(JSON.parse(time) as string) - Date.now()) < 1000;
  return isNow || text !== make() || readsClockOrRandom(make);
}
