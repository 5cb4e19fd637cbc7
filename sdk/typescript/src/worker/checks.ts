// Validates a client's start or signal before a node stores it. The nodes know only the types, so
// without this an invalid start would be accepted, and take its key.

import { InvalidValue } from "../errors.js";
import type { Item } from "../handler/protocol.js";
import { shorten } from "../values/json.js";
import { definitionOf, type Schema, schemasIn } from "../values/schemas.js";
import type { Implementation } from "./turn.js";

const NAMES_CHARACTERS_MAX = 1024;
/** Zod accepts every value of these that a node does. */
const WITHOUT_RULES = ["object", "array", "string", "boolean", "optional", "nullable", "default"];

function hasRule(schema: Schema): boolean {
  const def = definitionOf(schema);
  return !WITHOUT_RULES.includes(def.type) || "format" in def || Boolean(def.checks?.length);
}

/** The parameter `check` of an exchange. A check costs a round trip, so it names few workflows. */
export function checkedWorkflows(types: Iterable<Implementation>): string {
  const names = [...types].filter(({ workflow }) => {
    const { input, signals } = workflow?.type.parts ?? {};
    return schemasIn([input, signals], false).some(hasRule);
  }).map(({ type }) => type.name).join();
  return names.length > NAMES_CHARACTERS_MAX ? "*" : names;
}

/** The item's result. A validator's bug accepts the value, because the run then reports it. */
export function check({ type }: Implementation, { name, params }: Item): string {
  try {
    type.message(name, "api").params.decodeMessage(params ?? {});
    return "{}";
  } catch (error) {
    if (!(error instanceof InvalidValue)) return "{}";
    return JSON.stringify({ reject: shorten(error.message), code: "invalid_argument" });
  }
}
