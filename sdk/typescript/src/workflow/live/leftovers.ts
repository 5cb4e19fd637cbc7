// Reports the branches that a workflow's function leaves behind when it returns.

import { awaitersOf } from "./awaiters.js";
import type { Execution, RunView } from "./execution.js";
import type { LiveStep } from "./step.js";
import type { Wait } from "./waits.js";

const NAMED_STEPS_MAX = 5;

/** For what a correct program rarely does. A real worker only logs it, and a simulation fails. */
export function suspect({ label, log, code }: RunView, what: string, isLikely = true): void {
  const text = `${label} ${what} (${code.location})`;
  log.warn(`troupe: ${text}`);
  if (isLikely) code.probe?.fail(text);
}

/** Ends within the slice. The loser of a race is no mistake. */
export async function reportLeftovers(
  { run, races }: Execution, waits: Wait[], stepsBeforeSlice: number,
): Promise<void> {
  const branches = await Promise.all(waits.map(async ({ steps, settle }) => {
    const awaiters = await awaitersOf(settle);
    return { step: steps[0] as LiveStep, awaiters, entrants: races.among(awaiters) };
  }));
  const left = branches.filter(({ entrants }) => entrants.length === 0);
  // No wait can be traced to a loser that has further handlers.
  const untraced = races.pending - new Set(branches.flatMap(({ entrants }) => entrants)).size;
  if (left.length <= Math.max(untraced, 0)) return;
  const isLikely = untraced <= 0 && left.some(({ step, awaiters }) => run.code.probe?.branches
    .isForgotten(step, awaiters, (step.entry?.number ?? 0) > stepsBeforeSlice));
  const steps = left.slice(0, NAMED_STEPS_MAX).map(({ step }) => step.label).join(", ");
  suspect(run, `has returned, so ${left.length} of its branches will never continue after ` +
    `${steps}; await them, as in await Promise.all(items.map(async …)), or pass one that may ` +
    "stop early to Promise.race", isLikely);
}
