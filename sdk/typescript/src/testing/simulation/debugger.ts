// Asks the debugger about a function: which file has it, and the `this` of an arrow function. Only
// a paused debugger shows that, in the frame that has made the function.

import type { Debugger, Runtime, Session } from "node:inspector";

const BOX = 'globalThis[Symbol.for("troupe")]';
const receivers = new WeakMap<object, unknown>();
const urls = new Map<string | undefined, string>();
const box: { value?: unknown } = {};
let session: Session | undefined;

function post<T>(method: string, params: object = {}): Partial<T> {
  let reply: object | undefined;
  session?.post(method, params, (_, value) => (reply = value));
  return reply ?? {};
}

function isInOrder(one?: Debugger.Location, other?: Debugger.Location): boolean {
  return one !== undefined && one.scriptId === other?.scriptId &&
    (one.lineNumber - other.lineNumber || (one.columnNumber ?? 0) - (other.columnNumber ?? 0)) <= 0;
}

/** Not while a user's debugger may be attached, which would stop at each pause. */
function connect(): Session | undefined {
  if (session || !process.features.inspector) return session;
  const inspector = process.getBuiltinModule("node:inspector");
  if (inspector.url()) return undefined;
  session = new inspector.Session();
  session.connect();
  session.on("Debugger.scriptParsed", ({ params: { scriptId, url } }) => {
    if (url) urls.set(scriptId, url);
  });
  post("Debugger.enable");
  return session;
}

function idOf(value: unknown): string | undefined {
  box.value = value;
  return post<Runtime.EvaluateReturnType>(
    "Runtime.evaluate", { expression: `${BOX}.value`, objectGroup: "troupe" }).result?.objectId;
}

function propertiesOf(value: unknown, kind: "internal" | "private"): Runtime.PropertyDescriptor[] {
  return post<Record<string, Runtime.PropertyDescriptor[]>>("Runtime.getProperties",
    { objectId: idOf(value), ownProperties: true })[`${kind}Properties`] ?? [];
}

function placeOf(target: object): Debugger.Location | undefined {
  return propertiesOf(target, "internal").find(({ name }) => name === "[[FunctionLocation]]")
    ?.value?.value as Debugger.Location | undefined;
}

function findOnStack(target: object): unknown {
  const place = placeOf(target);
  const encloses = ({ type, startLocation, endLocation }: Debugger.Scope): boolean =>
    type === "local" && isInOrder(startLocation, place) && isInOrder(place, endLocation);
  box.value = undefined;
  session?.once("Debugger.paused", ({ params: { callFrames } }) => {
    const { callFrameId } = callFrames.find((frame) => frame.scopeChain.some(encloses)) ?? {};
    const expression = `void (${BOX}.value = this)`;
    if (callFrameId) post("Debugger.evaluateOnCallFrame", { callFrameId, expression });
    post("Debugger.resume");
  });
  post("Debugger.setSkipAllPauses", { skip: false });
  post("Runtime.evaluate", { expression: "debugger" });
  post("Debugger.setSkipAllPauses", { skip: true });
  session?.removeAllListeners("Debugger.paused");
  return box.value;
}

/** Inherits from the object, and has the current values of its private fields, as in "#id". */
function viewOf(receiver: object): object {
  const view = Object.create(receiver) as object;
  for (const { name, value } of propertiesOf(receiver, "private")) {
    post("Runtime.callFunctionOn", {
      objectId: idOf(view),
      functionDeclaration: "function (name, value) { this[name] = value; }",
      arguments: [{ value: name }, value ?? {}],
    });
  }
  return view;
}

function debugging<T>(body: () => T): T | undefined {
  if (!connect()) return undefined;
  Reflect.set(globalThis, Symbol.for("troupe"), box);
  const result = body();
  post("Runtime.releaseObjectGroup", { objectGroup: "troupe" });
  Reflect.deleteProperty(globalThis, Symbol.for("troupe"));
  box.value = undefined;
  return result;
}

/** Call it while the method that has made the function is on the stack. */
export function noteReceiver(target: object): void {
  if (!receivers.has(target)) receivers.set(target, debugging(() => findOnStack(target)));
}

export function receiverOf(target: object): object | undefined {
  const receiver = receivers.get(target);
  return receiver instanceof Object ? debugging(() => viewOf(receiver)) : undefined;
}

/** For a function or class. */
export function isFromLibrary(target: object): boolean {
  return /^node:|node_modules/.test(debugging(() => urls.get(placeOf(target)?.scriptId)) ?? "");
}
