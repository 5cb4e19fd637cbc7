// Takes the undo and cleanup steps of one execution after its function has ended, one at a time,
// and reports the cancelled steps that have none.

import { shorten } from "../../values/json.js";
import type { Ending, Execution } from "./execution.js";
import { repairOf } from "./repairs.js";
import type { LiveStep, Plan } from "./step.js";

export class Undoing {
  /** An undo or cleanup step has started. */
  hasBegun = false;
  /** The steps that the function has cancelled, until they need no report. */
  readonly withdrawn = new Set<LiveStep>();
  readonly #execution: Execution;
  #registered: { undone: LiveStep; index: number; plan: Plan; isCleanup: boolean }[] = [];
  #ending: Ending | undefined;
  #isFailing = false;
  #current: LiveStep | undefined;

  constructor(execution: Execution) {
    this.#execution = execution;
  }

  add(undone: LiveStep, plan: Plan, isCleanup: boolean): void {
    this.#registered.push({ undone, index: undone.undoSteps++, plan, isCleanup });
  }

  /** `ending` is that of the function. */
  begin(ending: Ending, isFailing: boolean): void {
    this.#ending = ending;
    this.#isFailing = isFailing;
    this.#registered = this.#registered.filter(({ undone, isCleanup }) =>
      isFailing || isCleanup || (undone.isWithdrawn && !undone.isRead));
    for (const { undone } of this.#registered) {
      this.#execution.watch(undone, isFailing || undone.isWithdrawn ? "read" : "peek");
      if (isFailing) this.#execution.giveUp(undone);
    }
  }

  /** Returns the run's ending once there is nothing left to wait for. */
  proceed(): Ending | undefined {
    for (;;) {
      if (this.#current?.watch) return undefined;
      if (this.#current) this.#settle(this.#current);
      this.#current = undefined;
      const next = this.#registered.at(-1);
      if (!next || this.#ending?.kind === "stuck") return this.#ending;
      if (next.undone.watch) return undefined;
      this.#registered.pop();
      const { state, mayHaveRun } = next.undone.entry?.outcome ?? {};
      if ((state === "failed" && !mayHaveRun) || state === "abandoned") continue;
      // The undo action gets this result, so it must be readable.
      if (state === "completed") this.#execution.decode(next.undone);
      if (this.#execution.ending) return this.#execution.ending;
      if (!this.hasBegun) this.#begin();
      this.#current = this.#execution.record(next.plan, true);
      this.#current.undoes = { step: next.undone, index: next.index };
      this.#execution.watch(this.#current, this.#isFailing ? "read" : "peek");
    }
  }

  /** After the run's end. The engine itself reports an unread step that has not completed. */
  reportWithdrawn(): void {
    const { run, run: { journal } } = this.#execution;
    for (const step of this.withdrawn) {
      const { entry, isRead, undoSteps, label } = step;
      if (!entry?.outcome) continue;
      this.withdrawn.delete(step);
      if (isRead || undoSteps > 0 || entry.outcome.state !== "completed") continue;
      if (entry.isReported) continue;
      const text = shorten(`${label} was cancelled but has completed, and has no undo step`);
      run.log.warn(`troupe: ${run.label}: ${text}`);
      if (!journal.hasLevel5) continue;
      journal.deliver({ timeMs: this.#execution.nowMs, step: entry.number, isPeek: true }, text);
    }
  }

  /** No forward step of a failing run may begin from now on, not even through `retry`. */
  #begin(): void {
    this.hasBegun = true;
    this.#ending &&= { ...this.#ending, repair: undefined };
    if (this.#isFailing) this.#execution.stopWaitingForPermits();
  }

  #settle(step: LiveStep): void {
    const { entry, label } = step;
    const repair = repairOf([step]);
    const { state, text, threw } = entry?.outcome ?? {};
    if (state === "completed") return;
    if (!step.isRejected) {
      const what = threw ? "failed" : "has an unknown outcome";
      this.#ending = { kind: "stuck", text: `${label} ${what}: ${text}`, repair };
    } else if (this.#isFailing) {
      const before = this.#ending?.kind === "failed" ? this.#ending.text : "the run was cancelled";
      const both = `${before}; ${label} failed: ${step.failureMessage}`;
      this.#ending = { kind: "failed", text: both, repair };
    }
  }
}
