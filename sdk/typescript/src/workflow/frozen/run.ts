// `w.run`, which released programs use. It promises that an attempt sees the variables as
// they were at the call. JavaScript has no such closures, so this folder reads stacks, source text
// and the inspector, and runs the function a second time. It gets only corrections. Nothing in it
// runs until a workflow calls `w.run`, or gives a function to the `undo` of a call or child
// without `undoOptions`.

import v8 from "node:v8";
import { writeResult } from "../../values/tagged.js";
import type { Execution } from "../live/execution.js";
import { planEffect, type EffectOptions } from "../live/plans.js";
import { LiveStep, type Plan, type Settled } from "../live/step.js";
import { sourceOf } from "./closures.js";
import { Snapshots } from "./snapshots.js";
import { look, type View } from "./variables.js";

type Callee = (...args: never[]) => unknown;
type Site = NodeJS.CallSite & { getPosition?(): number; isAsync(): boolean };

/** The frames in which a step is still the value of the expression that has started it. */
const FRAMES = 3;
const ASSIGNS = /(?<!\b(const|let) \w+ ?|[=!<>])=(?![=>])|\+\+|--/;
const MUTATES = /\b(delete|assign|push|pop|shift|unshift|splice|add|set|clear|sort|reverse)\b/;

/**
 * Reading variables costs several times as much as a step. These places need none, because they
 * await their step directly, have no caller to return to, and their action assigns nothing.
 */
const plainPlaces = new Set<string>();

/** The innermost `count` calls that have led to `callee`. */
function callSites(callee: Callee, count: number): Site[] {
  // eslint-disable-next-line @typescript-eslint/unbound-method -- it is only restored
  const { prepareStackTrace, stackTraceLimit } = Error;
  const holder: { stack?: Site[] } = {};
  Error.prepareStackTrace = (_, sites) => sites;
  Error.stackTraceLimit = count;
  Error.captureStackTrace(holder, callee);
  const sites = Array.isArray(holder.stack) ? holder.stack : [];
  Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  return sites;
}

/** Built-in functions have none. Nor do Bun and Deno, which always use the second execution. */
function positionsOf(sites: Site[]): number[] {
  return sites.map((site) => site.getPosition?.() ?? 0).filter((position) => position > 0);
}

/** No code of the workflow continues here when the function that it has called waits. */
function isOutside(caller: Site | undefined): boolean {
  return !caller || caller.isAsync() ||
    /^(#runFunction|runMicrotasks|processTicksAndRejections)$/.test(caller.getFunctionName() ?? "");
}

export class RunStep extends LiveStep {
  /** It seems that none of the function's code ran between its start and the wait for it. */
  isAwaitedAtOnce = false;
  /** The action's variables at its start, unless no code can have changed them. */
  view: View | undefined;
  #startSites: number[] = [];
  /** Set if it may be one of the plain places. */
  #place: { position: number; name: string } | undefined;

  noteStart(callee: Callee, action: object): void {
    const [sites, source] = [callSites(callee, FRAMES), sourceOf(action)];
    const [position] = (this.#startSites = positionsOf(sites));
    if (!position) return;
    const name = `${sites[0]?.getFileName()} ${position} ${source}`;
    const mayBePlain = isOutside(sites[1]) && !ASSIGNS.test(source) && !MUTATES.test(source);
    if (mayBePlain) this.#place = { position, name };
    if (!mayBePlain || !plainPlaces.has(name)) this.view = look(action);
    this.execution.snapshots?.noteStart(this);
  }

  /** `await` reads this at once, but calls it later. */
  override get then(): LiveStep["then"] {
    if (this.#startSites.length === 0) return super.then;
    const [position = -1] = positionsOf(callSites(readThen, 1));
    this.isAwaitedAtOnce = this.#startSites.splice(0).includes(position);
    if (this.#place?.position === position) this.#notePlain(this.#place.name);
    return super.then;
  }

  override catch<B>(rejected?: Settled<B>): Promise<unknown> {
    this.#noteChained();
    return super.catch(rejected);
  }

  override finally(settled?: (() => void) | null): Promise<unknown> {
    this.#noteChained();
    return super.finally(settled);
  }

  override within(ms: number): ReturnType<LiveStep["within"]> {
    this.#noteChained();
    return super.within(ms);
  }

  override undo(...args: unknown[]): this {
    // eslint-disable-next-line @typescript-eslint/unbound-method -- only marks a frame
    if (this.#startSites.length > 0) this.#startSites = positionsOf(callSites(this.undo, FRAMES));
    return super.undo(...args);
  }

  /** Only another branch can still run in this slice. The `await` itself takes one callback. */
  #notePlain(place: string): void {
    plainPlaces.add(place);
    this.view = undefined;
    let callbacks = 0;
    const stop = v8.promiseHooks.onBefore(() => void (this.isAwaitedAtOnce &&= ++callbacks < 2));
    queueMicrotask(() => process.nextTick(stop));
  }

  #noteChained(): void {
    this.isAwaitedAtOnce ||= this.#startSites.splice(0).length > 0;
  }
}

// eslint-disable-next-line @typescript-eslint/unbound-method -- only marks a frame
const readThen = Object.getOwnPropertyDescriptor(RunStep.prototype, "then")?.get as Callee;

export function planRun(
  execution: Execution, name: string, action: unknown, options: EffectOptions,
): Plan {
  const plan = planEffect(name, action, options, execution.nextPlace, writeResult);
  if (options.retries === 0 && options.timeoutMs && options.atMostOnce === undefined) {
    throw new TypeError("retries: 0 does not keep a timeout or crash from repeating the step; " +
      "add atMostOnce: true, or atMostOnce: false to allow that");
  }
  if (!execution.isReplica) execution.snapshots ??= new Snapshots(execution);
  return { ...plan, Step: RunStep };
}

/** `callee` is the function that the user has called. */
export function startRun(
  execution: Execution, callee: Callee, name: string, action: unknown, options: EffectOptions,
): LiveStep {
  const step = execution.start(planRun(execution, name, action, options));
  if (step instanceof RunStep && execution.mayAttempt(step)) {
    step.noteStart(callee, action as object);
  }
  return step;
}
