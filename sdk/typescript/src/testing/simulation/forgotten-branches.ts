// Tells an async function whose `await` was forgotten from one that is meant to run in the
// background until the workflow returns, such as a listener or a loop of reminders.

import { frames, type Frame } from "../../workflow/live/awaiters.js";
import type { LiveStep } from "../../workflow/live/step.js";

function functionOf(frame: Frame): string {
  return [frame.getFileName(), frame.getEnclosingLineNumber(), frame.getEnclosingColumnNumber()]
    .join();
}

function isIteration(frame: Frame): boolean {
  return !frame.getFileName() && frame.getFunctionName() === "forEach";
}

export class ForgottenBranches {
  /** The functions that were called by `forEach`, which discards their promises. */
  readonly #iterated = new Set<string>();
  /** Those that have started a sleep, or a wait for a signal. */
  readonly #sleeping = new Set<string>();
  readonly #listening = new Set<string>();

  noteStart({ kind }: LiveStep): void {
    let isIterated = false;
    for (const frame of frames().reverse()) {
      if (isIterated) this.#iterated.add(functionOf(frame));
      if (kind === "sleep") this.#sleeping.add(functionOf(frame));
      if (kind === "signal") this.#listening.add(functionOf(frame));
      isIterated ||= isIteration(frame);
    }
  }

  /** For the awaiters of a step. `isNew` if the workflow has returned without waiting since. */
  isForgotten({ kind }: LiveStep, awaiters: Frame[], isNew: boolean): boolean {
    const outermost = awaiters.at(-1);
    // `Promise.all` has no file, and leaves its other branches behind when one fails.
    if (!outermost?.getFileName() || kind === "signal") return false;
    const branch = functionOf(outermost);
    if (this.#listening.has(branch)) return false;
    const isIterated = this.#iterated.has(branch);
    const sleeps = kind === "sleep" || this.#sleeping.has(branch);
    return sleeps ? isIterated && isNew : isIterated || isNew;
  }
}
