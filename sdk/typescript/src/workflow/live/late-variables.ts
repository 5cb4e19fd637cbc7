// Watches what one execution's function does to the variables of the actions that it has passed.
// An action sees them as they were then. Only changes within a slice count, because anything else
// that runs can only change what all runs share. A replay shows whether a variable is such a one.

import { locationIn } from "../../worker/location.js";
import { Execution } from "./execution.js";
import type { Action, Effect, LiveStep } from "./step.js";
import { changes, isData, see, Uses, type Seen } from "./uses.js";

interface Watch {
  readonly action: Action;
  readonly uses: Uses;
  seen: Map<string, Seen>;
}

interface UndoWatch extends Watch {
  readonly index: number;
  readonly undone: LiveStep;
  readonly location: string | undefined;
  slices: number;
}

const SLICES_MAX = 100;
const UNSET: unknown[] = [undefined, null, false, ""];

function resultLeaves({ entry, plan, deliveredAs }: LiveStep): unknown[] {
  if (deliveredAs === 0 || entry?.outcome?.state !== "completed") return [];
  try {
    return see(plan.decode(entry.outcome.text)).leaves
      .filter((leaf) => leaf !== true && !UNSET.includes(leaf));
  } catch {
    return [];  // The run is stuck for that reason.
  }
}

export class LateVariables {
  readonly #execution: Execution;
  /** At most one for each source text. */
  readonly #undos = new Map<Uses, UndoWatch>();
  #last: Watch & { effect: Effect } | undefined;
  #steps = 0;
  /** Each replays up to an undo action whose variable has changed. */
  readonly #witnesses: Execution[] = [];

  constructor(execution: Execution) {
    this.#execution = execution;
  }

  /** A step that looks as if it were awaited at once may have been kept in a variable first. */
  addEffect(effect: Effect): void {
    const { action } = effect;
    const uses = Uses.of(this.#execution.run.code.run, action);
    const { probe } = this.#execution.run.code;
    // Its `this` can only be found now.
    if (probe && uses.checksLeft.indirect > 0) {
      uses.lookIndirectly(action, (target) => probe.receiverOf(target));
    }
    this.#last = uses.checksLeft.earlyChanges-- > 0
      ? { action, uses, effect, seen: uses.look(action, "read") }
      : undefined;
  }

  addUndo(undone: LiveStep, { action, index }: Effect): void {
    const { code } = this.#execution.run;
    const uses = Uses.of(code.run, action);
    if (uses.checksLeft.lateReads <= 0 || this.#undos.has(uses)) return;
    const location = locationIn(new Error().stack) ?? code.location;
    const seen = uses.look(action, "read");
    this.#undos.set(uses, { action, index, uses, undone, location, seen, slices: 0 });
  }

  beforeSlice(): void {
    for (const watch of this.#undos.values()) watch.seen = watch.uses.look(watch.action, "read");
  }

  afterSlice(isOver: boolean): void {
    const { steps } = this.#execution;
    this.#checkLast(steps.at(-1));
    const hasMovedOn = isOver || steps.length > this.#steps;
    this.#steps = steps.length;
    for (const watch of this.#undos.values()) {
      const late = this.#lateChanges(watch);
      if (late.size > 0) this.#witnesses.push(this.#witness(watch, late));
      if (++watch.slices < SLICES_MAX && !(hasMovedOn && watch.undone.deliveredAs > 0)) continue;
      watch.uses.checksLeft.lateReads--;
      this.#undos.delete(watch.uses);
    }
  }

  /** Begins a slice of a replay, or returns false if none is needed. */
  next(): boolean {
    for (let witness; (witness = this.#witnesses[0]); this.#witnesses.shift()) {
      if (witness.next()) return true;
      witness.drop();
    }
    return false;
  }

  /** It makes the run stuck if the undo action would not see these values. */
  #witness({ index, uses, undone, location }: UndoWatch, late: Map<string, Seen>): Execution {
    const witness: Execution = new Execution(this.#execution.run, (at, _, copy) => {
      if (at !== index) return;
      witness.drop();
      const [missed] = changes(late, uses.look(copy, "read"));
      if (!missed) return;
      uses.checksLeft.lateReads = Infinity;
      this.#execution.stick(`the undo action of ${undone.label} uses ${missed.path}, which is ` +
        "only set after undo(), and so too late for it; take the step's result from its " +
        `argument, as in undo(({ result }) => …), or give it a constant (${location})`);
    });
    return witness;
  }

  #checkLast(step: LiveStep | undefined): void {
    const last = this.#last;
    this.#last = undefined;
    if (!last || step?.plan.effect !== last.effect || !step.isAwaitedAtOnce) return;
    if (changes(last.seen, last.uses.look(last.action, "read")).length === 0) return;
    step.isAwaitedAtOnce = false;
    last.uses.checksLeft.earlyChanges = Infinity;
  }

  /** A loop may reuse a variable, so other changes are no mistake. */
  #lateChanges({ action, uses, seen, undone }: UndoWatch): Map<string, Seen> {
    return new Map(changes(seen, uses.look(action, "read")).filter(({ old, now }) => {
      if (UNSET.includes(old.value)) return true;
      // It passes a whole object on, and gets the result in the proper way.
      if (isData(old.value) && /\b(result|undoneKey)\b/.test(uses.source)) return false;
      return resultLeaves(undone)
        .some((leaf) => now.leaves.includes(leaf) && !old.leaves.includes(leaf));
    }).map(({ path, now }) => [path, now]));
  }
}
