// Replays a run after each arrival, and compares that with its live execution: the steps, the
// variables of new actions, and the ending. A long run's replay is mostly continued instead of
// begun again, so that the cost grows linearly.

import { inspect, types } from "node:util";
import { isPlainObject } from "../../values/json.js";
import { resultCodec } from "../../workflow/code.js";
import { outerVariables, sourceOf } from "../../workflow/live/closures.js";
import { Execution, type Ending } from "../../workflow/live/execution.js";
import type { Action } from "../../workflow/live/step.js";
import { isData } from "../../workflow/live/uses.js";

/** Up to here, every replay begins again. Later, one does whenever the run has grown by 25%. */
const DELIVERIES_REPLAYED = 8;
const GROWTH = 1.25;
/** Reading variables is slow, so a worker compares this many actions with one source text. */
const COMPARISONS_MAX = 100;
/** For one action. */
const VALUES_MAX = 2000;

function shown(value: unknown): string {
  return inspect(value, { depth: 1, breakLength: Infinity, maxStringLength: 60 }).slice(0, 200);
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

/** The first variable that two copies of an action do not have alike. */
function differenceOf(action: Action, copy: Action): string | undefined {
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
      return found;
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

export class ReplayCheck {
  /** Set if the replay differs. */
  difference: string | undefined;
  readonly #live: Execution;
  readonly #comparisons: Map<string, number>;
  /** The replay's actions that were not compared yet, by their index. */
  readonly #actions = new Map<number, { name: string; action: Action }>();
  #replay: Execution | undefined;
  #isReplaying = false;
  #comparedActions = 0;
  #comparedDeliveries = -1;
  #beginsAgainAt = 0;

  /** `comparisons` counts those of actions, by their source text. */
  constructor(live: Execution, comparisons: Map<string, number>) {
    this.#live = live;
    this.#comparisons = comparisons;
  }

  /** Begins a slice of the replay, or returns false if the run has been compared. */
  next(): boolean {
    const live = this.#live;
    const { length } = live.run.journal.deliveries;
    if (live.ending?.kind === "stuck" || length === this.#comparedDeliveries) return false;
    const beginsAgain = length <= DELIVERIES_REPLAYED || length >= this.#beginsAgainAt;
    if (!this.#replay || (beginsAgain && !this.#isReplaying)) {
      this.#replay?.drop();
      this.#beginsAgainAt = length * GROWTH;
      this.#replay = new Execution(live.run, (index, name, action) => {
        if (index > this.#comparedActions) this.#actions.set(index, { name, action });
      });
    }
    if ((this.#isReplaying = this.#replay.next())) return true;
    this.difference = this.#compare(this.#replay);
    [this.#comparedDeliveries, this.#comparedActions] = [length, live.actions];
    this.#actions.clear();
    return false;
  }

  #compare({ ending, steps }: Execution): string | undefined {
    const live = this.#live;
    if (ending?.kind === "stuck") return ending.text.replace(/; it must be det.*a step/, "");
    const missing = live.steps[steps.length];
    if (missing) return `the replay does not reach ${missing.label}`;
    if (!this.#isSame(live.ending, ending)) {
      const describe = (one?: Ending): string =>
        (one ? `${one.kind} with ${one.text.slice(0, 200)}` : "still running");
      return `it is ${describe(live.ending)}, but ${describe(ending)} in the replay`;
    }
    for (const [index, { name, action }] of this.#actions) {
      const own = live.openEffects.get(index)?.action;
      const count = this.#comparisons.get(sourceOf(action)) ?? 0;
      if (!own || count === COMPARISONS_MAX) continue;
      this.#comparisons.set(sourceOf(action), count + 1);
      const difference = differenceOf(own, action);
      if (difference) return `for the step ${name}, ${difference}`;
    }
    return undefined;
  }

  /** Defaults that are not constant do not count. */
  #isSame(one: Ending | undefined, other: Ending | undefined): boolean {
    if (!one || one.kind !== other?.kind || one.text === other.text) {
      return one?.kind === other?.kind;
    }
    const { type, type: { parts: { result } } } = this.#live.run.code;
    const codec = one.kind === "restart"
      ? type.message("start", "api").params
      : one.kind === "completed" && result && resultCodec(result);
    return codec ? codec.matches(one.text, other.text) : false;
  }
}
