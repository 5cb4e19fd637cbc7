// Replays a run after each arrival, and compares that with its live execution: the steps, the
// variables of new actions, and the ending. When the function has ended, it compares the variables
// of undo actions again. A long run's replay is mostly continued instead of begun again, so that
// the cost grows linearly.

import { resultCodec } from "../../workflow/code.js";
import type { Ending } from "../../workflow/live/ending.js";
import { Execution } from "../../workflow/live/execution.js";
import type { Effect } from "../../workflow/live/step.js";
import { differenceOf, noteReceivers } from "./captures.js";
import { sourceOf } from "./closures.js";
import { findAssigned, look, type View } from "./variables.js";

/** Up to here, every replay begins again. Later, one does whenever the run has grown by 25%. */
const DELIVERIES_REPLAYED = 8;
const GROWTH = 1.25;
const LOOKS_MAX = 100;

/** An action of the replay. */
interface Copy {
  effect: Effect;
  /** Its variables when the function passed it. Not for an undo action, which runs much later. */
  view: View | undefined;
}

/** Reading variables is slow, so a worker does that only so often for one source text. */
export class Budget {
  readonly #counts = new Map<string, number>();

  take(purpose: string, action: object): boolean {
    const key = `${purpose} ${sourceOf(action)}`;
    const count = this.#counts.get(key) ?? 0;
    this.#counts.set(key, count + 1);
    return count < LOOKS_MAX;
  }
}

export class ReplayCheck {
  /** Set if the replay differs. */
  difference: string | undefined;
  readonly #live: Execution;
  readonly #budget: Budget;
  readonly #warn: (what: string) => void;
  /** Those that were not compared yet. */
  #copies: Copy[] = [];
  #hasComparedEnd = false;
  #replay: Execution | undefined;
  #isReplaying = false;
  #comparedActions = 0;
  #comparedDeliveries = -1;
  #beginsAgainAt = 0;

  constructor(live: Execution, budget: Budget, warn: (what: string) => void) {
    this.#live = live;
    this.#budget = budget;
    this.#warn = warn;
  }

  get #isAtEnd(): boolean {
    return this.#live.isOver && !this.#hasComparedEnd && this.#live.openEffects.size > 0;
  }

  /** Begins a slice of the replay, or returns false if the run has been compared. */
  next(): boolean {
    const live = this.#live;
    const { length } = live.run.journal.deliveries;
    if (live.ending?.kind === "stuck" || length === this.#comparedDeliveries) return false;
    const beginsAgain =
      length <= DELIVERIES_REPLAYED || length >= this.#beginsAgainAt || this.#isAtEnd;
    if (!this.#replay || (beginsAgain && !this.#isReplaying)) {
      this.#replay?.drop();
      this.#beginsAgainAt = length * GROWTH;
      this.#replay = new Execution(live.run, (effect, isUndo) => this.#note(effect, isUndo));
    }
    if ((this.#isReplaying = this.#replay.next())) return true;
    this.difference = this.#compare(this.#replay);
    [this.#comparedDeliveries, this.#comparedActions] = [length, live.actions];
    this.#hasComparedEnd = live.isOver;
    this.#copies = [];
    return false;
  }

  #note(effect: Effect, isUndo: boolean): void {
    const { index, action } = effect;
    const isLast = isUndo && this.#isAtEnd;
    if (!(isLast || index > this.#comparedActions) || !this.#live.openEffects.has(index)) return;
    if (!this.#budget.take(isLast ? "end" : "start", action)) return;
    noteReceivers(action);
    this.#copies.push({ effect, view: isUndo ? undefined : look(action) });
  }

  /** A replay runs no action, so only the function can have assigned the variable. */
  #warnOfAssignment({ effect: { name, action }, view }: Copy): void {
    const path = view && findAssigned(view, look(action));
    if (!path) return;
    this.#warn(`assigns ${path} before the step ${name} begins, which sees the later value; if ` +
      "it needs the earlier one, pass that as an argument");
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
    for (const copy of this.#copies) {
      const { index, name, action } = copy.effect;
      this.#warnOfAssignment(copy);
      const difference = differenceOf(live.openEffects.get(index)?.action ?? action, action,
        (doubt) => this.#warn(`may differ from its replay: for the step ${name}, ${doubt}`));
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
