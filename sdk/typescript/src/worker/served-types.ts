// Checks a worker's option `types`, and names those types for the nodes.

import { stepTypeOf } from "../workflow/code.js";
import type { Implementation } from "./turn.js";

const BYTES_MAX = 2048;

/** Actor types and workflows, or their names. */
export type ServedTypes = readonly (string | { readonly name: string })[];

/** @internal Empty for all types. */
export function listOfTypes(
  given: ServedTypes | undefined, known: ReadonlyMap<string, Implementation>,
): string {
  if (given === undefined) return "";
  if (typeof given !== "object" || !(given.length > 0)) {
    throw new TypeError("types must be an array with at least one actor type or workflow");
  }
  const names = given.flatMap((type) => {
    const name = typeof type === "string" ? type : type.name;
    const found = known.get(name);
    if (!found) throw new TypeError(`types has ${JSON.stringify(name)}, which the app lacks`);
    return found.workflow ? [name, stepTypeOf(name)] : [name];
  });
  const list = [...new Set(names)].join(",");
  if (list.length > BYTES_MAX) {
    throw new RangeError(`the names in types take ${list.length} bytes; the limit is ${BYTES_MAX}`);
  }
  return list;
}
