// Where a journal without rules 8 differs from undoing.ts. Stored runs depend on each decision.

import { cancelledEnding, type Ending } from "./ending.js";
import { planSleep, planUndoOfChild } from "./plans.js";
import { repairOf } from "./repairs.js";
import type { LiveStep } from "./step.js";
import { mayNeedUndo, reportStep, type Undo, Undoing, withDropped } from "./undoing.js";

/** The engine ends this sleep once nothing runs in the held children. */
const CHILDREN_WAIT = "children";

function runsAfterSuccess({ undone, isCleanup }: Undo): boolean {
  return isCleanup || (undone.isWithdrawn && !undone.isRead);
}

/** Whether an owned child is pending or held, or the cancellation may have failed it. */
function isAtStake({ entry, execution }: LiveStep): boolean {
  if (!entry?.outcome || entry.outcome.held) return true;
  const { isCancelRequested, cancelOrder } = execution.run.journal;
  return entry.outcome.state !== "completed" && isCancelRequested &&
    entry.outcome.order > cancelOrder;
}

export class EarlierUndoing extends Undoing {
  /** The held children that it has asked to undo themselves, with the steps that ask. */
  readonly #asked = new Map<LiveStep, LiveStep>();
  /** The children that were not fully undone. */
  readonly #left = new Set<LiveStep>();
  #isRejected = false;

  /** Whether a failure would take a step that a success would not. */
  get hasUndoSteps(): boolean {
    return [...this.registered]
      .some((undo) => (undo.plan ? !runsAfterSuccess(undo) : isAtStake(undo.undone)));
  }

  override membersOf(kind: Ending["kind"] | undefined): string {
    const registered = [...this.registered];
    const hasUndo = this.execution.run.journal.isStrict && kind !== "failed" &&
      registered.some((undo) => undo.plan && !runsAfterSuccess(undo) && mayNeedUndo(undo.undone));
    const members = hasUndo ? ',"has_undo":true' : "";
    const hasLeftWork = this.#isRejected || this.#left.size > 0 ||
      registered.some(({ plan, undone }) => !plan && undone.entry?.outcome?.leftWork);
    if (kind !== "restart" && hasLeftWork) return `${members},"left_work":true`;
    return this.hasUndone ? ',"undone":true' : members;
  }

  override undo(ending: Ending): void {
    this.isFailing = true;
    this.isExposed = false;
    this.due = [...this.registered];
    this.ending = withDropped(ending, this.due.map(({ undone }) => undone));
    this.unfinished = this.due.flatMap(({ plan, undone }) => (plan ? [] : undone));
    const { text } = ending.kind === "failed" ? ending : cancelledEnding();
    this.execution.beginUndoing(this.due.map(({ undone }) => undone), text);
  }

  override cleanUp(ending: Ending, isExposed: boolean): void {
    this.ending = ending;
    this.isExposed = isExposed;
    this.due = [...this.registered].filter(runsAfterSuccess);
    for (const { undone } of this.due) {
      this.execution.watch(undone, undone.isWithdrawn ? "read" : "peek");
    }
  }

  protected override advance(): Ending | "again" | undefined {
    if (this.isFailing && this.#awaitsHeldChildren()) return "again";
    const next = this.due.at(-1);
    if (!next) return this.turnsToUndoing() ? "again" : this.#finalEnding();
    if (next.undone.watch) return undefined;
    if (this.isFailing && this.#asksChild(next.undone)) return "again";
    this.due.pop();
    const isUndone = this.isFailing && this.#noteReports(next.undone);
    if (!next.plan || !mayNeedUndo(next.undone)) return "again";
    if (!next.isCleanup && (isUndone || this.execution.skipsUndo(next.undone))) return "again";
    if (!this.turnsToUndoing()) this.take(next);
    return this.execution.ending ?? "again";
  }

  /** After the run's end. The engine itself reports an unread step that has not completed. */
  override report(): void {
    for (const step of this.withdrawn) {
      const { entry, isRead, undoSteps } = step;
      if (!entry?.outcome) continue;
      this.withdrawn.delete(step);
      if (isRead || undoSteps > 0 || entry.outcome.state !== "completed") continue;
      reportStep(step, "was cancelled but has completed, and has no undo step");
    }
  }

  /** Returns whether the step is a held child that had steps to undo. */
  #noteReports(step: LiveStep): boolean {
    const asking = this.#asked.get(step);
    const [result, answer] = [step.entry?.outcome, asking?.entry?.outcome];
    if (result?.leftWork || (answer?.leftWork && !asking?.isRejected)) this.#left.add(step);
    this.hasUndone ||= Boolean(result?.undone || answer?.undone);
    return Boolean(asking?.isRejected || answer?.undone || answer?.leftWork);
  }

  #finalEnding(): Ending | undefined {
    if (!this.ending || !this.execution.run.journal.isStrict) return this.ending;
    const notes = [...this.#left].map(({ label }) => `; ${label} was not fully undone`);
    return { ...this.ending, text: this.ending.text + notes.join("") };
  }

  /** Returns whether it has started the step that waits for what they have left running. */
  #awaitsHeldChildren(): boolean {
    if (this.hasStopped) return false;
    this.hasStopped = true;
    if (!this.due.some(({ undone }) => undone.entry?.outcome?.held)) return false;
    this.start(planSleep(0, CHILDREN_WAIT));
    return true;
  }

  /** Returns whether it has started the step that undoes a held child. */
  #asksChild(child: LiveStep): boolean {
    if (!child.entry?.outcome?.held || this.#asked.has(child)) return false;
    this.#asked.set(child, this.start(planUndoOfChild(child.entry)));
    return true;
  }

  protected override settle(step: LiveStep): void {
    const { entry, label } = step;
    const repair = repairOf([step]);
    const { state, text, threw } = entry?.outcome ?? {};
    if (state === "completed") return;
    if (!step.isRejected) {
      const what = threw ? "failed" : "has an unknown outcome";
      this.ending = { kind: "stuck", text: `${label} ${what}: ${text}`, repair };
    } else if (this.isFailing) {
      this.#isRejected = true;
      const before = this.ending?.kind === "failed" ? this.ending.text : "the run was cancelled";
      const both = `${before}; ${label} failed: ${step.failureMessage}`;
      this.ending = { kind: "failed", text: both, repair };
    }
  }
}
