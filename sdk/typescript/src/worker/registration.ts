// Writes the body of an app's registration.

import type { Actor } from "../actor.js";
import type { Codec } from "../values/codec.js";
import type { WireFields } from "../values/formats.js";
import { parseJson, writeJson } from "../values/json.js";
import { Workflow } from "../workflow.js";
import type { Implementation } from "./turn.js";

function fieldsOf(fields: WireFields, mayRequire: boolean): object {
  return Object.fromEntries(Object.entries(fields).map(([name, field]) => [name, {
    type: field.type,
    default: field.default === undefined || (field.default === "null" && field.type === "json")
      ? undefined
      : parseJson(field.default),
    required: (mayRequire && field.required && !field.retired) || undefined,
    retired: field.retired || undefined,
  }]));
}

/** The named structs of an app. */
class Structs {
  readonly all = new Map<string, object>();

  /** Adds the structs that a type refers to, and returns it. */
  type(codec: Codec): unknown {
    for (const [name, fields] of codec.structs) this.#add(name, fields, codec);
    return codec.type;
  }

  /** The same for a state or message, whose own fields are listed in place. */
  fields(codec: Codec, mayRequire: boolean): object {
    const [own, fields] = codec.structs.at(-1) ?? ["", {}];
    const isRecursive = JSON.stringify(codec.structs).includes(`{"struct":"${own}"}`);
    for (const [name, inner] of codec.structs) {
      if (inner !== fields || isRecursive) this.#add(name, inner, codec);
    }
    return fieldsOf(fields, mayRequire);
  }

  #add(name: string, fields: WireFields, { path }: Codec): void {
    const described = fieldsOf(fields, true);
    if (writeJson(this.all.get(name) ?? described) !== writeJson(described)) {
      throw new TypeError(`${path}: two different objects have the name ${name}; ` +
        'name one with .meta({ id: "Name" })');
    }
    this.all.set(name, described);
  }
}

function handlersOf(type: Actor, structs: Structs): object {
  return Object.fromEntries([...type.messages].map(([name, { kind, params, result }]) => [name, {
    kind: kind === "queries" ? "query" : kind,
    params: structs.fields(params, true),
    result: structs.type(result),
  }]));
}

/** `members` are the registration's members other than `actors` and `structs`. */
export function registrationOf(types: Iterable<Implementation>, members: object): string {
  const structs = new Structs();
  const actors = Object.fromEntries([...types].map(({ type, timeoutMs }) => [type.name, {
    fields: structs.fields(type.state, false),
    handlers: handlersOf(type, structs),
    event: structs.type(type.event),
    indexes: type.declaration.indexes,
    expiry_ms: type.declaration.expiryMs,
    is_workflow: type instanceof Workflow,
    timeout_ms: timeoutMs,
  }]));
  return writeJson({ ...members, actors, structs: Object.fromEntries(structs.all) });
}
