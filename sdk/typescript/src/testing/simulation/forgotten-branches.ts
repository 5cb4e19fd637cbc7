// Tells an async function whose `await` was forgotten from one that is meant to run in the
// background until the workflow returns, such as a listener or a loop of reminders.

import { frames, type Frame } from "../../workflow/live/awaiters.js";
import type { LiveStep } from "../../workflow/live/step.js";

function functionOf(frame: Frame): string {
  return [frame.getFileName(), frame.getEnclosingLineNumber(), frame.getEnclosingColumnNumber()]
    .join();
}

function isIteration(frame: Frame): boolean {
  return !frame.getFileName() && /^(forEach|map|flatMap)$/.test(frame.getFunctionName() ?? "");
}

export class ForgottenBranches {
  /** The functions that were called for each member of a collection. */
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

  /** For the awaiters of a step, after the workflow has returned. */
  isForgotten({ kind }: LiveStep, awaiters: Frame[]): boolean {
    const outermost = awaiters.at(-1);
    // `Promise.all` has no file, and leaves its other branches behind when one fails.
    if (!outermost?.getFileName() || kind === "signal") return false;
    const branch = functionOf(outermost);
    if (this.#listening.has(branch)) return false;
    return this.#iterated.has(branch) || (kind !== "sleep" && !this.#sleeping.has(branch));
  }
}
