// Looks into Zod schemas. Independent of how their values are stored.

import * as z from "zod";
import { isPlainObject } from "./json.js";
import { NodeBuffer } from "./tagged.js";

export type Schema = z.core.$ZodType;

const UNSTORABLE = new Set(["transform", "function", "promise", "symbol", "file"]);

export function definitionOf(schema: Schema): z.core.$ZodTypes["_zod"]["def"] {
  return (schema as z.core.$ZodTypes)._zod.def;
}

export function unstorable(schema: Schema, path: string): TypeError {
  const { type } = definitionOf(schema);
  const advice = type === "transform"
    ? "use z.codec, or transform the value in the handler"
    : 'see "Values" in docs/reference/typescript.md';
  return new TypeError(`${path}: a Zod "${type}" cannot be stored; ${advice}`);
}

export function isCodec(schema: Schema): boolean {
  return "reverseTransform" in definitionOf(schema) &&
    (schema as z.core.$ZodCodec)._zod.def.reverseTransform !== undefined;
}

/** A codec is stored as its input. Any other pipe is a rule, and its output is stored. */
export function storedSide(pipe: Schema): Schema {
  return (pipe as z.core.$ZodPipe)._zod.def[isCodec(pipe) ? "in" : "out"];
}

/** The schemas in `part`, which is a schema or anything in the definition of one. */
export function schemasIn(part: unknown, onlyStored: boolean, seen = new Set<unknown>()): Schema[] {
  if (seen.has(part)) return [];
  seen.add(part);
  const below = (inner: unknown[]): Schema[] =>
    inner.flatMap((one) => schemasIn(one, onlyStored, seen));
  if (!(part instanceof z.core.$ZodType)) {
    return Array.isArray(part) || isPlainObject(part) ? below(Object.values(part)) : [];
  }
  const def = definitionOf(part);
  if (def.type === "pipe" && onlyStored) return [part, ...below([storedSide(part)])];
  if (def.type === "lazy") return [part, ...below([(part as z.core.$ZodLazy)._zod.innerType])];
  return [part, ...below([Object.values(def), def.type === "object" && def.shape])];
}

export function checkStorable(schema: Schema, path: string): void {
  for (const part of schemasIn(schema, true)) {
    const { type } = definitionOf(part);
    const isClass = type === "custom" && ![undefined, Uint8Array, NodeBuffer].includes(
      part._zod.bag.Class as undefined);
    if (isClass || UNSTORABLE.has(type)) throw unstorable(part, path);
  }
}

/** Throws if it has one, but Zod cannot encode it. */
export function hasCodecs(schema: Schema, path: string): boolean {
  const all = schemasIn(schema, false);
  if (!all.some(isCodec)) return false;
  const oneWay = all.find((part) => definitionOf(part).type === "transform");
  if (oneWay) throw unstorable(oneWay, path);
  return true;
}

/** Zod applies defaults when it parses, but not when it encodes. */
export function withDefaults(schema: Schema, value: unknown): unknown {
  if (value === undefined) return z.safeParse(schema, value).data;
  const def = definitionOf(schema);
  if ("innerType" in def) return withDefaults(def.innerType, value);
  if (def.type === "lazy") return withDefaults((schema as z.core.$ZodLazy)._zod.innerType, value);
  if (def.type === "array" && Array.isArray(value)) {
    return value.map((one) => withDefaults(def.element, one));
  }
  if (!isPlainObject(value) || (def.type !== "object" && def.type !== "record")) return value;
  const members: [string, Schema][] = def.type === "object"
    ? Object.entries(def.shape)
    : Object.keys(value).map((key) => [key, def.valueType]);
  const filled = members.map(([key, inner]) => [key, withDefaults(inner, value[key])] as const);
  return { ...value, ...Object.fromEntries(filled.filter(([, one]) => one !== undefined)) };
}

/** The path to a field of `given` that Zod has silently left out of `parsed`. */
export function droppedField(given: unknown, parsed: unknown): string[] | undefined {
  if (given === parsed) return undefined;
  if (parsed instanceof Map || parsed instanceof Set) {
    return droppedField([...given as Iterable<unknown> ?? []], [...parsed]);
  }
  const hasFields = Array.isArray(parsed) || isPlainObject(parsed);
  if (!given || !hasFields) return undefined;
  const kept = parsed as Record<string, unknown>;
  for (const [key, member] of Object.entries(given as Record<string, unknown>)) {
    if (member !== undefined && !Object.hasOwn(kept, key)) return [key];
    const below = droppedField(member, kept[key]);
    if (below) return [key, ...below];
  }
  return undefined;
}
