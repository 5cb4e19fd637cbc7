// Takes the undo steps of one execution after its function has ended, one at a time.

import type { Ending, Execution } from "./execution.js";
import { repairOf } from "./repairs.js";
import type { LiveStep, Plan } from "./step.js";

export class Undoing {
  /** An undo step has started. */
  hasBegun = false;
  readonly #execution: Execution;
  #registered: { undone: LiveStep; plan: Plan }[] = [];
  #ending: Ending | undefined;
  #current: LiveStep | undefined;

  constructor(execution: Execution) {
    this.#execution = execution;
  }

  add(undone: LiveStep, plan: Plan): void {
    this.#registered.push({ undone, plan });
  }

  /** `ending` is that of the function. */
  begin(ending: Ending, mustUndo: boolean): void {
    this.#ending = ending;
    if (!mustUndo) this.#registered = [];
    for (const { undone } of this.#registered) {
      this.#execution.watch(undone);
      this.#execution.giveUp(undone);
    }
  }

  /** Returns the run's ending once there is nothing left to wait for. */
  proceed(): Ending | undefined {
    for (;;) {
      if (this.#current?.deliveredAs === 0) return undefined;
      if (this.#current) this.#settle(this.#current);
      this.#current = undefined;
      const next = this.#registered.at(-1);
      if (!next || this.#ending?.kind === "stuck") return this.#ending;
      if (next.undone.deliveredAs === 0) return undefined;
      this.#registered.pop();
      const { state, mayHaveRun } = next.undone.entry?.outcome ?? {};
      if ((state === "failed" && !mayHaveRun) || state === "abandoned") continue;
      // The undo action gets this result, so it must be readable.
      if (state === "completed") this.#execution.decode(next.undone);
      if (this.#execution.ending) return this.#execution.ending;
      if (!this.hasBegun) this.#begin();
      this.#current = this.#execution.record(next.plan, true);
      this.#current.undone = next.undone;
      this.#execution.watch(this.#current);
    }
  }

  /** No forward step may begin from now on, not even through `retry`. */
  #begin(): void {
    this.hasBegun = true;
    this.#ending &&= { ...this.#ending, repair: undefined };
    this.#execution.stopWaitingForPermits();
  }

  #settle(step: LiveStep): void {
    const { entry, label } = step;
    const repair = repairOf([step]);
    const { state, text, threw } = entry?.outcome ?? {};
    if (state === "completed") return;
    if (state !== "failed" || threw) {
      const what = threw ? "failed" : "has an unknown outcome";
      this.#ending = { kind: "stuck", text: `${label} ${what}: ${text}`, repair };
    } else {
      const before = this.#ending?.kind === "failed" ? this.#ending.text : "the run was cancelled";
      this.#ending = { kind: "failed", text: `${before}; ${label} failed: ${text}`, repair };
    }
  }
}
