// Watches what one execution's function does to the variables of the actions that it has passed.
// An action sees them as they were then. Only changes within a slice count, because anything else
// that runs can only change what all runs share.

import { locationIn } from "../../worker/location.js";
import type { WorkflowCode } from "../code.js";
import type { Action, Effect, LiveStep } from "./step.js";
import { changes, isData, see, Uses, type Seen } from "./uses.js";

interface Watch {
  readonly action: Action;
  readonly uses: Uses;
  seen: Map<string, Seen>;
}

interface UndoWatch extends Watch {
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
  readonly #code: WorkflowCode;
  /** At most one for each source text. */
  readonly #undos = new Map<Uses, UndoWatch>();
  #last: Watch & { effect: Effect } | undefined;
  #steps = 0;

  constructor(code: WorkflowCode) {
    this.#code = code;
  }

  /** A step that looks as if it were awaited at once may have been kept in a variable first. */
  addEffect(effect: Effect): void {
    const { action } = effect;
    const uses = Uses.of(this.#code.run, action);
    this.#last = uses.checksLeft.earlyChanges-- > 0
      ? { action, uses, effect, seen: uses.look(action, "read") }
      : undefined;
  }

  addUndo(undone: LiveStep, action: Action): void {
    const uses = Uses.of(this.#code.run, action);
    if (uses.checksLeft.lateReads <= 0 || this.#undos.has(uses)) return;
    const location = locationIn(new Error().stack) ?? this.#code.location;
    const seen = uses.look(action, "read");
    this.#undos.set(uses, { action, uses, undone, location, seen, slices: 0 });
  }

  beforeSlice(): void {
    for (const watch of this.#undos.values()) watch.seen = watch.uses.look(watch.action, "read");
  }

  /** Returns the mistake, if an undo action waits for a value that it will never see. */
  afterSlice(steps: readonly LiveStep[], isOver: boolean): string | undefined {
    this.#checkLast(steps.at(-1));
    const hasMovedOn = isOver || steps.length > this.#steps;
    this.#steps = steps.length;
    for (const watch of this.#undos.values()) {
      const path = this.#latePath(watch);
      if (path) {
        watch.uses.checksLeft.lateReads = Infinity;
        return `the undo action of ${watch.undone.label} uses ${path}, which is only set after ` +
          "undo(), and so too late for it; take the step's result from its argument, as in " +
          `undo(({ result }) => …), or give it a constant (${watch.location})`;
      }
      if (++watch.slices < SLICES_MAX && !(hasMovedOn && watch.undone.deliveredAs > 0)) continue;
      watch.uses.checksLeft.lateReads--;
      this.#undos.delete(watch.uses);
    }
    return undefined;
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
  #latePath({ action, uses, seen, undone }: UndoWatch): string | undefined {
    return changes(seen, uses.look(action, "read")).find(({ old, now }) => {
      if (UNSET.includes(old.value)) return true;
      // It passes a whole object on, and gets the result in the proper way.
      if (isData(old.value) && /\b(result|undoneKey)\b/.test(uses.source)) return false;
      return resultLeaves(undone)
        .some((leaf) => now.leaves.includes(leaf) && !old.leaves.includes(leaf));
    })?.path;
  }
}
