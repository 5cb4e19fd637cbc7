// Reports a workflow that relies on what the journal does not keep of a step's error.

import { Reject } from "../../errors.js";
import type { Entry } from "../../workflow/live/journal.js";
import type { LiveStep } from "../../workflow/live/step.js";
import { shared, wrap } from "../patches.js";

/** What the last attempt of each step has thrown. */
export const thrownBy = new WeakMap<Entry, unknown>();
const sources = new WeakMap<object, LiveStep>();

export function watchFailure(step: LiveStep, error: Error): void {
  sources.set(error, step);
  for (const { name, problem } of step.entry?.rejection?.fields ?? []) {
    if (!problem) continue;
    Object.defineProperty(error, name, {
      configurable: true,
      get: () =>
        step.execution.suspect(`reads ${name} of a step's error, which is lost: ${problem}`),
      set: (value: unknown) => Object.defineProperty(error, name, { value, writable: true }),
    });
  }
}

export const watchInstanceOf = shared(() => [wrap(Reject, Symbol.hasInstance, {
  apply(test, type, [value]: [object]): unknown {
    if (test.call(type, value)) return true;
    const step = sources.get(value);
    if (step?.entry && test.call(type, thrownBy.get(step.entry))) {
      step.execution.suspect("tests a step's error for the class that its function threw, but " +
        "gets a StepFailed; list that class in the option rejects of w.options(…).step");
    }
    return false;
  },
})]);
