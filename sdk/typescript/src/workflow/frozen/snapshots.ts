// Finds, for each attempt of a `w.run`, a copy of its action that sees the variables as they were.
//
// If the function has moved on since, a second execution replays up to that point, and calls its
// own copy of the action. That execution is kept, so it follows the first at the cost of one replay
// in all. Only an action that it has already passed needs a new one: a retry, an undo step, or one
// that has waited for a permit. Once that is frequent, a replay also compares the variables of the
// other actions with those of the first execution. While they stay equal, they need no replay.

import { Execution } from "../live/execution.js";
import type { Effect, EffectStep } from "../live/step.js";
import { watchIfEqual } from "./closures.js";
import type { RunStep } from "./run.js";
import { changes, look } from "./variables.js";

interface Request {
  readonly step: EffectStep;
  /** Must call the action at once. */
  found(copy: Effect): void;
  missing(reason: string): void;
}

/** Comparing an action's variables costs about as much as this many replays of its step. */
const REPLAYS_BEFORE_COMPARING = 20;
/** Per slice, because comparing holds the event loop. */
const COMPARING_MS_MAX = 200;

export class Snapshots {
  readonly #leader: Execution;
  /** The last is served first. */
  #requests: Request[] = [];
  /** Those that wait for the second execution, by the index of their action. */
  readonly #sought = new Map<number, Request>();
  /** Whether an action's variables are still as they were, once they have been compared. */
  readonly #tests = new WeakMap<Effect, () => boolean>();
  /** The step after which the function has started no other, and has not been woken. */
  #last: { step: RunStep; changed?: string[] } | undefined;
  #follower: Execution | undefined;
  #replays = 0;
  #comparingEndMs = 0;

  constructor(leader: Execution) {
    this.#leader = leader;
  }

  noteStart(step: RunStep): void {
    this.#last = { step };
  }

  noteMove(): void {
    if (this.#last) this.#last.step.view = undefined;
    this.#last = undefined;
  }

  /** A step that looks as if it were awaited at once may have been kept in a variable first. */
  noteWait(): void {
    const last = this.#last;
    if (!last?.step.isAwaitedAtOnce) return this.noteMove();
    const { view, plan: { effect } } = last.step;
    last.changed ??= view?.size && effect ? changes(view, look(effect.action), true) : [];
  }

  request(requests: Request[]): void {
    this.#requests = requests.reverse().concat(this.#requests);
  }

  /** Begins a slice that leads to an attempt, or returns false if none is requested. */
  next(): boolean {
    for (let request; (request = this.#requests.at(-1));) {
      const { effect } = request.step.plan;
      const isUnchanged = this.#isUnchanged(request.step);
      // Of parallel steps, only the last needs no replay. It should not overtake the others.
      if (isUnchanged && this.#requests.length === 1 && this.#sought.size > 0) break;
      this.#requests.pop();
      if (isUnchanged) return request.found(effect), true;
      this.#sought.set(effect.index, request);
      if (this.#follower && this.#follower.actions >= effect.index) this.#dropFollower();
    }
    return this.#sought.size > 0 && (this.#seek() || this.next());
  }

  drop(): void {
    this.#requests = [];
    this.#sought.clear();
    this.#dropFollower();
  }

  #isUnchanged({ entry, plan }: EffectStep): boolean {
    // An earlier attempt may have changed them.
    if (this.#last?.step.plan === plan && entry.attempts > 0) this.#last.changed = undefined;
    this.noteWait();
    return (this.#last?.step.plan === plan && this.#last.changed?.length === 0) ||
      this.#tests.get(plan.effect)?.() === true;
  }

  /** What both executions see belongs to no run, so its changes do not count. */
  #hasOnlySharedChanges({ plan }: EffectStep, copy: Effect): boolean {
    if (this.#last?.step.plan !== plan) return false;
    const [mine, others] = [look(plan.effect.action), look(copy.action)];
    return (this.#last.changed ?? [])
      .every((path) => mine.has(path) && Object.is(mine.get(path)?.value, others.get(path)?.value));
  }

  #dropFollower(): void {
    this.#follower?.drop();
    this.#follower = undefined;
  }

  #follow(): Execution {
    this.#replays++;
    return new Execution(this.#leader.run, (copy) => {
      const effect = this.#leader.openEffects.get(copy.index);
      const request = this.#sought.get(copy.index);
      const isLater = !copy.isOrdinary && (!request || request.step.entry.attempts > 0);
      if (effect && !this.#tests.has(effect) && isLater && this.#mayCompare()) {
        this.#tests.set(effect, watchIfEqual(effect.action, copy.action) ?? (() => false));
      }
      if (request?.step.plan.effect.name !== copy.name) return;
      const { step } = request;
      this.#sought.delete(copy.index);
      request.found(this.#hasOnlySharedChanges(step, copy) ? step.plan.effect : copy);
    });
  }

  #mayCompare(): boolean {
    if (this.#replays <= REPLAYS_BEFORE_COMPARING) return false;
    const nowMs = this.#leader.run.clockMs();
    return nowMs < (this.#comparingEndMs ||= nowMs + COMPARING_MS_MAX);
  }

  #seek(): boolean {
    this.#comparingEndMs = 0;
    this.#follower ??= this.#follow();
    if (this.#follower.next()) return true;
    const { ending } = this.#follower;
    const reason = ending?.kind === "stuck" ? ending.text : "the code no longer starts this step";
    for (const request of this.#sought.values()) request.missing(reason);
    this.#sought.clear();
    this.#dropFollower();
    return false;
  }
}
