// What the branches of one execution wait for, and which arrival is the next to deliver. No
// operation depends on the number of steps that have ended.

import type { Journal, Notice } from "./journal.js";
import type { LiveStep, Wait } from "./step.js";

export interface Candidate {
  order: number;
  timeMs: number;
  step?: LiveStep;
  notice?: Notice;
  /** Why a signal is dropped. */
  error?: string;
}

/** The steps that wait for signals of one name, oldest first. */
interface Takers {
  readonly all: Set<LiveStep>;
  /** Those that may yet take a signal ahead of a race's loser. */
  readonly eligible: Set<LiveStep>;
}

function isCut(step: LiveStep): boolean {
  return step.isWork && step.isCancelled && step.deliveredAs > 0;
}

function isInterruptible({ steps }: Wait): boolean {
  return steps.every((step) => (step.isPassive || step.kind === "child") && !step.isShielded);
}

/** A binary heap, with the earliest arrival on top. */
class Arrivals {
  readonly #heap: Candidate[] = [];

  get first(): Candidate | undefined {
    return this.#heap[0];
  }

  push(added: Candidate): void {
    let at = this.#heap.length;
    for (; at > 0 && this.#order((at - 1) >> 1) > added.order; at = (at - 1) >> 1) {
      this.#heap[at] = this.#heap[(at - 1) >> 1] as Candidate;
    }
    this.#heap[at] = added;
  }

  pop(): void {
    const last = this.#heap.pop();
    if (!last || this.#heap.length === 0) return;
    let at = 0;
    for (;;) {
      const child = 2 * at + (this.#order(2 * at + 2) < this.#order(2 * at + 1) ? 2 : 1);
      if (this.#order(child) >= last.order) break;
      this.#heap[at] = this.#heap[child] as Candidate;
      at = child;
    }
    this.#heap[at] = last;
  }

  #order(index: number): number {
    return this.#heap[index]?.order ?? Infinity;
  }
}

export class Waits {
  readonly all = new Set<Wait>();
  /** Those that include a cancelled step. */
  readonly cancelled = new Set<Wait>();
  /** Signal steps whose waits have ended without them. Those of `w.race` stay pending. */
  readonly losers = new Set<LiveStep>();
  readonly #arrivals = new Arrivals();
  /** The signal steps that are awaited, by name. */
  readonly #signals = new Map<string, Takers>();
  #uninterruptible = 0;

  /** The function waits only for sleeps, signals and children that are not shielded. */
  get isInterruptible(): boolean {
    return this.all.size > 0 && this.#uninterruptible === 0;
  }

  add(wait: Wait): void {
    this.all.add(wait);
    if (!isInterruptible(wait)) this.#uninterruptible++;
    for (const step of wait.steps) {
      step.waits.add(wait);
      if (step.isCancelled) this.cancelled.add(wait);
      else if (step.kind === "signal") this.#addTaker(step);
      else if (step.waits.size === 1) this.offer(step);
    }
  }

  remove(wait: Wait): void {
    if (!this.all.delete(wait)) return;
    this.cancelled.delete(wait);
    if (!isInterruptible(wait)) this.#uninterruptible--;
    for (const step of wait.steps) {
      step.waits.delete(wait);
      if (step.kind !== "signal" || step.waits.size > 0) continue;
      this.#removeTaker(step);
      if (step.deliveredAs === 0 && !wait.isRace) this.losers.add(step);
    }
  }

  /** For a step that has got its result, or is now awaited. */
  offer(step: LiveStep): void {
    const outcome = step.entry?.outcome;
    // A replay follows the recorded deliveries.
    if (!outcome || step.entry?.delivery || !this.#isWanted(step)) return;
    if (outcome.state === "abandoned" && step.isPassive) return;
    this.#arrivals.push({ order: outcome.order, timeMs: outcome.timeMs, step });
  }

  cancel(step: LiveStep): void {
    step.isCancelled = true;
    if (step.kind === "signal") this.#removeTaker(step);
    for (const wait of step.waits) this.cancelled.add(wait);
  }

  /** Ends the waits for a step that has been delivered. */
  resolve(step: LiveStep, onlyRaces: boolean): void {
    for (const wait of step.waits) {
      if (onlyRaces && !wait.isRace) continue;
      this.remove(wait);
      // The first step to end decides a race, even if a cancellation has cut it short.
      const cut = step.execution.hasRules8 && wait.steps.find(isCut);
      if (cut) this.add({ ...wait, steps: [cut] });
      else wait.resolve(wait.steps.indexOf(step));
    }
  }

  reject(waits: Iterable<Wait>, error: () => Error): void {
    for (const wait of [...waits]) {
      this.remove(wait);
      wait.reject(error());
    }
  }

  /** The earliest result or signal that something waits for. */
  earliest(journal: Journal): Candidate | undefined {
    const arrivals = this.#arrivals;
    while (arrivals.first?.step && !this.#isWanted(arrivals.first.step)) arrivals.pop();
    let { first } = arrivals;
    for (const [name, takers] of this.#signals) {
      const [step] = takers.all;
      const notice = step && journal.first("signal", name);
      if (notice && notice.order < (first?.order ?? Infinity)) {
        first = { order: notice.order, timeMs: notice.timeMs, step, notice };
      }
    }
    return first;
  }

  takers(name: string): Takers {
    let takers = this.#signals.get(name);
    if (!takers) this.#signals.set(name, (takers = { all: new Set(), eligible: new Set() }));
    return takers;
  }

  #isWanted(step: LiveStep): boolean {
    return step.deliveredAs === 0 && !step.isCancelled && (!!step.watch || step.waits.size > 0);
  }

  #addTaker(step: LiveStep): void {
    const { all, eligible } = this.takers(step.plan.request.name);
    all.add(step);
    eligible.add(step);
  }

  #removeTaker(step: LiveStep): void {
    const { all, eligible } = this.takers(step.plan.request.name);
    all.delete(step);
    eligible.delete(step);
  }
}
