// Wraps global functions while tests need that. A wrapper acts only for an app's code, and passes
// every other call on.

import { originOf, report, watchRejections } from "../handler/rejections.js";

export type Callable = (...args: unknown[]) => unknown;
export type Undo = () => void;

/** Does nothing if there is no such function. */
export function wrap(owner: object, name: PropertyKey, handler: ProxyHandler<Callable>): Undo {
  const original: unknown = Reflect.get(owner, name);
  if (typeof original !== "function") return () => undefined;
  const own = Object.getOwnPropertyDescriptor(owner, name);
  const value = new Proxy(original as Callable, handler);
  const enumerable = own?.enumerable ?? false;
  Reflect.defineProperty(owner, name, { value, enumerable, configurable: true, writable: true });
  return () => {
    // A test's mock may have taken its place, and will put it back.
    if (Reflect.get(owner, name) !== value) return;
    if (own) Reflect.defineProperty(owner, name, own);
    else Reflect.deleteProperty(owner, name);
  };
}

/** Installs for the first user, and undoes that after the last. */
export function shared(install: () => Undo[]): () => Undo {
  let users = 0;
  let undos: Undo[] = [];
  return () => {
    if (users++ === 0) undos = install();
    return () => {
      if (--users === 0) for (const undo of undos) undo();
    };
  };
}

/** A workflow may await a failed branch days later, but a test runner would fail the test now. */
export const claimRejections = shared(() => [watchRejections(), wrap(process, "emit", {
  apply(emit, self, args: unknown[]): unknown {
    const [event, reason, promise] = args as [string, unknown, Promise<unknown>];
    const isOwn = event === "unhandledRejection" && originOf(promise);
    if (!isOwn) return Reflect.apply(emit, self, args);
    report(reason, promise);
    return true;
  },
})]);
