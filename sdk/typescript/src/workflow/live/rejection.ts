// Records the fields of the Reject that an action has thrown, and restores them. Its class cannot
// be recorded: names are not unique, and a bundler changes them.

import { messageOf, mismatchListeners, type Reject, type StepFailed } from "../../errors.js";
import { parseJson } from "../../values/json.js";
import { readUntyped, writeResult } from "../../values/tagged.js";
import type { Entry } from "./journal.js";

export interface Rejection {
  /** Each with its value as JSON, or the reason why it has none. */
  fields: { name: string; text?: string; problem?: string }[];
}

const CHARACTERS_MAX = 64 * 1024;

/** Undefined if the message says everything. */
export function rejectionOf(error: Reject): Rejection | undefined {
  let left = CHARACTERS_MAX;
  const names = Object.keys(error).filter((name) => !["name", "message", "stack"].includes(name));
  const fields = names.flatMap((name): Rejection["fields"] => {
    try {
      const value: unknown = Reflect.get(error, name);
      const text = writeResult(value);
      if (text.length > left) return [{ name, problem: "the fields exceed 64 KiB" }];
      left -= text.length;
      return value === undefined ? [] : [{ name, text }];
    } catch (problem) {
      // Loggers read the cause of any error.
      return name === "cause" ? [] : [{ name, problem: messageOf(problem) }];
    }
  });
  return fields.length > 0 ? { fields } : undefined;
}

/** Calls `report` when the function relies on something that the error has lost. */
export function restoreRejection(
  error: StepFailed, { rejection, thrownClass = {} }: Entry, report: (what: string) => void,
): void {
  mismatchListeners.set(error, (type) => {
    if (type !== thrownClass && !Object.prototype.isPrototypeOf.call(type, thrownClass)) return;
    report("tests a step's error for the class that its action threw, but gets a StepFailed; " +
      "test one of its fields, such as a code, or return a value from the action");
  });
  for (const { name, text, problem } of rejection?.fields ?? []) {
    const set = (value: unknown): void => void Object.defineProperty(
      error, name, { value, enumerable: true, writable: true, configurable: true });
    const get = (): void => report(`reads ${name} of a step's error, which is lost: ${problem}`);
    if (text === undefined) Object.defineProperty(error, name, { get, set, configurable: true });
    else set(readUntyped(parseJson(text)));
  }
}
