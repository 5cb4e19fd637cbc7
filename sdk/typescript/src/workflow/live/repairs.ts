// Names the steps that a repair repeats (see steps_to_repeat in run_engine.hpp).

import { StepUncertain } from "../../errors.js";
import { causesOf } from "../../handler/location.js";
import type { Repair } from "./ending.js";
import { NAMED_STEPS_MAX, type Place } from "./journal.js";
import type { LiveStep } from "./step.js";

export function repairOf(steps: readonly LiveStep[]): Repair {
  return { steps: steps.slice(0, NAMED_STEPS_MAX).flatMap(({ entry }) => entry?.number ?? []) };
}

export function hasReached(here: Place, place: Place): boolean {
  return (here.deliveries - place.deliveries || here.steps - place.steps ||
    here.timeReads - place.timeReads) >= 0;
}

export function isAtMostOnce({ plan }: LiveStep): boolean {
  const { atMostOnce, retries } = plan.effect?.options ?? {};
  return atMostOnce === true || retries === 0;
}

function isRepeatable({ entry, kind, isWithdrawn }: LiveStep, isRetry: boolean): boolean {
  if (isWithdrawn) return false;
  const { state, threw = false } = entry?.outcome ?? {};
  return state === "failed" ? isRetry || threw : state === "uncertain" && kind === "effect";
}

/**
 * The errors that steps have thrown since the last step started. The function has not acted on
 * them, so those steps can get another result.
 */
export class Failures {
  readonly #steps: readonly LiveStep[];
  readonly #thrown = new Map<unknown, LiveStep>();
  /** The index of the first of the last steps that started without a delivery between them. */
  #firstOfBatch = 0;
  #deliveries = 0;

  constructor(steps: readonly LiveStep[]) {
    this.#steps = steps;
  }

  /** Before it is added to the steps. */
  noteStep(deliveries: number): void {
    if (this.#thrown.size > 0) this.#thrown.clear();
    if (deliveries !== this.#deliveries) this.#firstOfBatch = this.#steps.length;
    this.#deliveries = deliveries;
  }

  noteError(error: Error, step: LiveStep): Error {
    if (step.stepsAtDelivery === this.#steps.length) this.#thrown.set(error, step);
    return error;
  }

  /** For the error that has left the function. */
  describe(error: unknown, isRetry: boolean): Repair {
    const causes = causesOf(error);
    const escaped = causes.flatMap((one) => this.#thrown.get(one) ?? []);
    const isUncertain = causes.some((one) => one instanceof StepUncertain);
    const caught = escaped.length > 0 || isUncertain
      ? [] : [...this.#thrown.values()].filter((step) => !isAtMostOnce(step));
    const steps = [...escaped, ...caught].filter((step) => isRepeatable(step, isRetry));
    if (steps.length === 0) return { steps: [], can_undo: isUncertain };
    return { ...this.withUnread(steps), caught: caught.length > 0 };
  }

  /** For the steps that have stopped the run. */
  withUnread(steps: readonly LiveStep[]): Repair {
    // The function may have given up on any other step, and compensated for it.
    const unread = this.#steps.filter((step, index) =>
      step.deliveredAs === 0 && step.entry?.outcome?.state !== "completed" && !step.isWithdrawn &&
      !isAtMostOnce(step) && (index >= this.#firstOfBatch || step.waits.size > 0));
    return repairOf([...new Set([...steps, ...unread])]);
  }
}
