// Writes the body of an app's registration.

import type { Actor } from "../declarations/actor.js";
import { Workflow } from "../declarations/workflow.js";
import type { Codec } from "../values/codec.js";
import type { WireFields } from "../values/formats.js";
import { parseJson, writeJson } from "../values/json.js";
import { checkedWorkflows } from "./checks.js";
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
  readonly jsonSchemas = new Map<string, object>();

  /** Adds the structs that a type refers to, and returns it. */
  type(codec: Codec, place: string): unknown {
    if (codec.jsonSchema) this.jsonSchemas.set(place, codec.jsonSchema);
    for (const [name, fields] of codec.structs) this.#add(name, fields, codec);
    return codec.type;
  }

  /** The same for a state or message, whose own fields are listed in place. */
  fields(codec: Codec, place: string, mayRequire: boolean): object {
    const [own, fields] = codec.structs.at(-1) ?? ["", {}];
    const isRecursive = JSON.stringify(codec.structs).includes(`{"struct":"${own}"}`);
    for (const [name, inner] of codec.structs) {
      if (inner !== fields || isRecursive) this.#add(name, inner, codec);
    }
    this.#addJsonSchemas(place, fields);
    return fieldsOf(fields, mayRequire);
  }

  #addJsonSchemas(struct: string, fields: WireFields): void {
    for (const [name, { jsonSchema }] of Object.entries(fields)) {
      if (jsonSchema) this.jsonSchemas.set(`${struct}/${name}`, jsonSchema);
    }
  }

  #add(name: string, fields: WireFields, { path }: Codec): void {
    const described = fieldsOf(fields, true);
    if (writeJson(this.all.get(name) ?? described) !== writeJson(described)) {
      throw new TypeError(`${path}: two different objects have the name ${name}; ` +
        'name one with .meta({ id: "Name" })');
    }
    this.all.set(name, described);
    this.#addJsonSchemas(name, fields);
  }
}

function handlersOf(type: Actor, structs: Structs): object {
  return Object.fromEntries([...type.messages].map(([name, { kind, params, result }]) => [name, {
    kind: kind === "queries" ? "query" : kind,
    params: structs.fields(params, `${type.name}.${name}`, true),
    result: structs.type(result, `${type.name}.${name}`),
  }]));
}

function tablesOf({ name: actor, tables }: Actor, structs: Structs): object | undefined {
  if (tables.length === 0) return undefined;
  return Object.fromEntries(tables.map(({ name, hasIntegerKeys, value }) => [name, {
    key: hasIntegerKeys ? "int64" : "string",
    value: structs.type(value, `${actor}.tables/${name}`),
  }]));
}

export interface Registration {
  /** The body of the request. */
  schema: string;
  /** Its member `json_schemas`, if there are any. */
  jsonSchemas?: string;
  hasWorkflows?: boolean;
  /** The workflows whose starts and signals this worker validates. */
  checked?: string;
}

/** `members` are the registration's members other than `actors` and `structs`. */
export function registrationOf(types: Implementation[], members: object): Registration {
  const structs = new Structs();
  const actors = Object.fromEntries(types.map(({ type, timeoutMs }) => [type.name, {
    fields: structs.fields(type.state, type.name, false),
    handlers: handlersOf(type, structs),
    tables: tablesOf(type, structs),
    event: structs.type(type.event, type.name),
    indexes: type.declaration.indexes,
    expiry_ms: type.declaration.expiryMs,
    shard_separator: type.declaration.shardSeparator,
    is_workflow: type instanceof Workflow,
    timeout_ms: timeoutMs,
  }]));
  const { all, jsonSchemas } = structs;
  return {
    checked: checkedWorkflows(types),
    hasWorkflows: Object.values(actors).some((type) => type.is_workflow),
    schema: writeJson({ ...members, actors, structs: Object.fromEntries(all) }),
    jsonSchemas: jsonSchemas.size > 0 ? JSON.stringify(Object.fromEntries(jsonSchemas)) : undefined,
  };
}
