// What a test or a plan has asked to happen to steps and handlers, by their names.

import type { UndoAttempt } from "../../handler/origin.js";

/** `undoneKey` and `result` are only for an undo step. */
export interface StubAttempt extends UndoAttempt<unknown> {
  /** The key of the workflow's run. */
  readonly run: string;
  /** Those that the workflow has passed for the step's function. */
  readonly args: unknown[];
}

/** Takes the place of a step's action. */
export type Stub = (attempt: StubAttempt) => unknown;

/** See the actions `effect-*` in durable/testing/explore/plan.hpp. */
export interface Fault {
  kind: "late" | "slow" | "error" | "lost" | "repeat" | "reject";
  /** Milliseconds or attempts. */
  amount: number;
}

export class Faults {
  readonly stubs = new Map<string, Stub>();
  readonly failures = new Map<string, { error: Error; times: number }>();
  /** The steps whose actions run twice. */
  readonly repeated = new Set<string>();
  readonly #attempted = new Set<string>();
  readonly #announced = new Map<string, Fault[]>();
  /** By the key of each step that has had an attempt. */
  readonly #lasting = new Map<string, Fault | undefined>();

  /** The steps that were to fail or repeat, but have had no attempt. */
  get missed(): string[] {
    return [...new Set([...this.failures.keys(), ...this.repeated])]
      .filter((name) => !this.#attempted.has(name));
  }

  announce(name: string, fault: Fault): void {
    this.#announced.set(name, [...this.#announced.get(name) ?? [], fault]);
  }

  takeFailure(name: string): Error | undefined {
    this.#attempted.add(name);
    const failure = this.failures.get(name);
    return failure && failure.times-- > 0 ? failure.error : undefined;
  }

  takeForHandler(name: string): Fault | undefined {
    return this.#announced.get(name)?.shift();
  }

  /** A service does not reject a repeat of what it has done, or do what it has rejected. */
  takeForStep(name: string, key: string): Fault | undefined {
    const waiting = this.#announced.get(name);
    const mayTake = !this.#lasting.has(key) || waiting?.[0]?.kind !== "reject";
    const fault = this.#lasting.get(key) ?? (mayTake ? waiting?.shift() : undefined);
    const counts = fault?.kind === "error" || fault?.kind === "lost";
    const lasts = fault?.kind === "reject" || (counts && --fault.amount > 0);
    this.#lasting.set(key, lasts ? fault : undefined);
    return fault;
  }
}
