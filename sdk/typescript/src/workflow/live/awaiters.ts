// Finds out what awaits a promise, which the language hides. Independent of workflows.

export type Frame = NodeJS.CallSite;

const FRAMES_MAX = 50;

/** The callers, and then the async functions that await them. */
export function frames(): Frame[] {
  // eslint-disable-next-line @typescript-eslint/unbound-method -- it is only restored
  const { prepareStackTrace, stackTraceLimit } = Error;
  const holder: { stack?: Frame[] } = {};
  Error.prepareStackTrace = (_, sites) => sites;
  Error.stackTraceLimit = FRAMES_MAX;
  Error.captureStackTrace(holder, frames);
  const sites = Array.isArray(holder.stack) ? holder.stack : [];
  Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  return sites;
}

/**
 * The async functions that await the pending promise of `resolve`, innermost first. V8 lists them
 * in the stack of a callback whose result would resolve it. The list ends early at a promise with
 * several handlers.
 */
export function awaitersOf(resolve: (value: never) => void): Promise<Frame[]> {
  return new Promise((found) => {
    void Promise.resolve().then(() => {
      found(frames().filter((frame) => frame.isAsync()));
      return new Promise<never>(() => undefined);
    }).then(resolve);
  });
}

const notesOf = new WeakMap<Promise<unknown>, (() => void)[]>();

/** Calls `note` when the promise next gets a handler: `await` and `then` read its constructor. */
export function watchHandlers(promise: Promise<unknown>, note: () => void): void {
  const known = notesOf.get(promise);
  if (known) return void known.push(note);
  const notes = [note];
  notesOf.set(promise, notes);
  const { constructor } = promise;
  const inherited = Object.getPrototypeOf(promise) as object;
  const get = (): unknown => (notes.splice(0).forEach((one) => one()), constructor);
  // eslint-disable-next-line @typescript-eslint/no-base-to-string -- a descriptor, not a function
  Reflect.setPrototypeOf(promise, Object.create(inherited, { constructor: { get } }) as object);
}
