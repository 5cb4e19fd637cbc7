// Records the error that has failed a step, and makes it again. Class names are not unique, so
// the journal has a position in the step's option `rejects`. The name shows if that has changed.

import { messageOf, StepFailed } from "../../errors.js";
import { parseJson } from "../../values/json.js";
import { readUntyped, writeResult } from "../../values/tagged.js";
import type { ErrorClass } from "../context.js";

export interface Rejection {
  /** Absent in what the former `w.run` has recorded for any subclass of Reject. */
  listed?: number;
  /** The name of the listed class. Absent in the journals of 0.6.0 and before. */
  class?: string;
  /** Each with its value as JSON, or the reason why it has none. */
  fields: { name: string; text?: string; problem?: string }[];
}

const CHARACTERS_MAX = 64 * 1024;

export function rejectionOf(
  error: Error, listed: number, rejects: readonly ErrorClass[] = [],
): Rejection {
  let left = CHARACTERS_MAX;
  const names = Object.keys(error).filter((name) => !["name", "message", "stack"].includes(name));
  const fields = [...names, "name"].flatMap((name): Rejection["fields"] => {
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
  return { listed, class: rejects[listed]?.name, fields };
}

/** Why `errorOf` would give another class than the one that the step has thrown. */
export function mismatchOf(
  rejection: Rejection | undefined, rejects: readonly ErrorClass[] = [],
): string | undefined {
  const { listed = -1, class: recorded } = rejection ?? {};
  const name = rejects[listed]?.name;
  if (recorded === undefined || recorded === name) return undefined;
  return `it was rejected with the class ${recorded}, but rejects[${listed}] is now ` +
    `${name ?? "missing"}; keep the order and the names of these classes, also in a bundle`;
}

/** It calls no constructor, whose parameters are unknown. */
export function errorOf(
  message: string, rejection?: Rejection, rejects: readonly ErrorClass[] = [],
): Error {
  const error = new StepFailed(message);
  const type = rejects[rejection?.listed ?? -1];
  if (type) Object.setPrototypeOf(error, type.prototype as object);
  for (const { name, text } of rejection?.fields ?? []) {
    if (text === undefined) continue;
    const value = readUntyped(parseJson(text));
    Object.defineProperty(error, name,
      { value, enumerable: true, writable: true, configurable: true });
  }
  return error;
}
