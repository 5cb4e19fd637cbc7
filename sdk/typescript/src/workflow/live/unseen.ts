// What reaches only a branch that the function does not await: one that runs in the background, or
// has lost a race. JavaScript cannot end such a branch.

import { RunCancelled } from "../../errors.js";
import { watchHandlers } from "./awaiters.js";
import type { Entrant } from "./races.js";
import type { LiveStep } from "./step.js";

export class Unseen {
  /** Those that have ended no such branch. */
  readonly #cancellations = new Set<unknown>();
  /** The steps whose results have gone to a branch after it had lost. */
  readonly #late = new Map<LiveStep, Entrant>();

  /** Node.js reports the end of a branch only before the next turn of its event loop. */
  get hasReceivedCancellation(): boolean {
    return this.#cancellations.size > 0;
  }

  newCancellation(): RunCancelled {
    const error = new RunCancelled();
    this.#cancellations.add(error);
    return error;
  }

  /** The error has ended at this promise, which nothing has awaited so far. */
  noteError(error: unknown, promise: Promise<unknown>): void {
    if (!this.#cancellations.delete(error)) return;
    watchHandlers(promise, () => this.#cancellations.add(error));
  }

  noteLateResult(step: LiveStep, loser: Entrant): void {
    this.#late.set(step, loser);
  }

  noteWait(step: LiveStep): void {
    this.#late.delete(step);
  }

  /** Those of which neither the step nor its branch was awaited again. */
  takeLateResults(): LiveStep[] {
    const steps = [...this.#late].flatMap(([step, { isSeen }]) => (isSeen ? [] : [step]));
    this.#late.clear();
    return steps.filter(({ isRead }) => isRead);
  }
}
