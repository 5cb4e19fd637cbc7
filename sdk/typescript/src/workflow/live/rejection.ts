// Records the classes and fields of the Reject that an action has thrown, and restores them.

import { InvalidValue, messageOf, recordedClasses, Reject, StepFailed } from "../../errors.js";
import { parseJson } from "../../values/json.js";
import { readUntyped, writeResult } from "../../values/tagged.js";

export interface Rejection {
  classes: string[];
  /** Each with its value as JSON, or the reason why it has none. */
  fields: { name: string; text?: string; problem?: string }[];
}

const CHARACTERS_MAX = 64 * 1024;

/** Undefined if the message says everything. */
export function rejectionOf(error: Reject): Rejection | undefined {
  const classes: string[] = [];
  for (let type: unknown = error.constructor; typeof type === "function" && type !== Reject;) {
    if (type !== StepFailed && type.name) classes.push(type.name);
    type = Object.getPrototypeOf(type);
  }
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
  return classes.length + fields.length > 0 ? { classes, fields } : undefined;
}

export function restoreRejection(error: StepFailed, { classes, fields }: Rejection): void {
  recordedClasses.set(error, classes);
  for (const { name, text, problem } of fields) {
    const get = (): never => {
      throw new InvalidValue(`this field of a step's error was not recorded: ${problem}`, [name]);
    };
    Object.defineProperty(error, name, text === undefined ? { get } : {
      value: readUntyped(parseJson(text)), enumerable: true, writable: true, configurable: true,
    });
  }
}
