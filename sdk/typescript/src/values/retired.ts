// Shows the stored values of retired fields. They are properties that are not enumerable, and that
// are undefined during validation, so an object that has them can be stored or sent as it is.

import { isPlainObject } from "./json.js";

/** Shared by the objects of one value. */
export interface RetiredValues {
  are: "shown" | "hidden";
}

let reading: RetiredValues | undefined;
let validations = 0;

/** The objects that `read` makes get their retired fields. */
export function withRetired<T>(values: RetiredValues, read: () => T): T {
  const before = reading;
  reading = values;
  try {
    return read();
  } finally {
    reading = before;
  }
}

export function hidingRetired<T>(validate: () => T): T {
  validations++;
  try {
    return validate();
  } finally {
    validations--;
  }
}

/** Does nothing outside `withRetired`. */
export function addRetired(object: object, name: string, read: () => unknown): void {
  const values = reading;
  if (!values) return;
  let known: { value: unknown } | undefined;
  Object.defineProperty(object, name, {
    configurable: true,
    get() {
      if (validations > 0 || values.are === "hidden") return undefined;
      return (known ??= { value: withRetired(values, read) }).value;
    },
    // Validation then rejects it.
    set(this: object, value: unknown) {
      Object.defineProperty(this, name, { value, enumerable: true, writable: true });
    },
  });
}

/** From an input of Zod to the objects that it has made of it. */
export function copyRetired(from: unknown, to: unknown): void {
  if (!(Array.isArray(from) || isPlainObject(from)) || !(to instanceof Object)) return;
  for (const [name, property] of Object.entries(Object.getOwnPropertyDescriptors(from))) {
    if (property.get) Reflect.defineProperty(to, name, property);
    else copyRetired(property.value, (to as Record<string, unknown>)[name]);
  }
}
