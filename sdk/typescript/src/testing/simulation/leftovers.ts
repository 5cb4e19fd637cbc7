// Reports the branches that a workflow's function leaves behind when it returns.

import { awaitersOf } from "../../workflow/live/awaiters.js";
import type { Execution } from "../../workflow/live/execution.js";
import type { LiveStep, Wait } from "../../workflow/live/step.js";
import type { ForgottenBranches } from "./forgotten-branches.js";

const NAMED_STEPS_MAX = 5;

/** Ends within the slice. The loser of a race is no mistake. */
export async function reportLeftovers(
  execution: Execution, waits: Wait[], stepsBeforeSlice: number, known: ForgottenBranches,
): Promise<void> {
  const { races } = execution;
  const branches = await Promise.all(waits.map(async ({ steps, settle }) => {
    const awaiters = await awaitersOf(settle);
    return { step: steps[0] as LiveStep, awaiters, entrants: races.among(awaiters) };
  }));
  const left = branches.filter(({ entrants }) => entrants.length === 0);
  // No wait can be traced to a loser that has further handlers.
  const untraced = races.pending - new Set(branches.flatMap(({ entrants }) => entrants)).size;
  if (left.length <= Math.max(untraced, 0)) return;
  const isLikely = untraced <= 0 && left.some(({ step, awaiters }) =>
    known.isForgotten(step, awaiters, (step.entry?.number ?? 0) > stepsBeforeSlice));
  const steps = left.slice(0, NAMED_STEPS_MAX).map(({ step }) => step.label).join(", ");
  execution.suspect(`has returned, so ${left.length} of its branches will never continue after ` +
    `${steps}; await them, as in await Promise.all(items.map(async …)), or pass one that may ` +
    "stop early to Promise.race", isLikely);
}
