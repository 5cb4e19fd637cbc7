// JSON for values that the cluster has no type for, and that plain JSON cannot hold. Such a value
// becomes an object with one member, whose name starts with "$". Other such names get a second "$".
// Only what is inside {"$tagged":…} is read that way, because the schema may once have been plain.

import { InvalidValue } from "../errors.js";
import {
  deeper, inside, isPlainObject, writeArray, writeJson, writeMembers, writeString,
} from "./json.js";
import { BYTES, DOUBLE, type Format } from "./scalars.js";

/** Like `writeMembers`, but in the object's own order. */
const writeInOrder: typeof writeMembers = (value, depth, write) => {
  const below = deeper(depth);
  let text = "";
  for (const [key, member] of Object.entries(value)) {
    try {
      if (member !== undefined) text += `${text && ","}${writeString(key)}:${write(member, below)}`;
    } catch (error) {
      throw inside(key, error);
    }
  }
  return `{${text}}`;
};

function writeTagged(value: unknown, depth: number, writeObject: typeof writeMembers): string {
  const write = (one: unknown, below: number): string => writeTagged(one, below, writeObject);
  if (value === undefined) return '{"$undefined":null}';
  if (typeof value === "bigint") return `{"$bigint":"${value}"}`;
  if (typeof value === "number" && !Number.isFinite(value)) return `{"$number":"${value}"}`;
  if (value instanceof Date) {
    if (Number.isNaN(value.getTime())) throw new InvalidValue("is an invalid Date");
    return `{"$date":"${value.toISOString()}"}`;
  }
  if (value instanceof Uint8Array) return `{"$bytes":${BYTES.write(value, depth)}}`;
  if (value instanceof Set) return `{"$set":${writeArray([...value], deeper(depth), write)}}`;
  if (value instanceof Map) return `{"$map":${writeArray([...value], deeper(depth), write)}}`;
  if (Array.isArray(value)) return writeArray(value, depth, write);
  if (!isPlainObject(value)) return writeJson(value, depth);
  const members = Object.entries(value).map(([key, one]) => [key.replace(/^\$/, "$$$$"), one]);
  return writeObject(Object.fromEntries(members) as object, depth, write);
}

const READERS: Record<string, (json: never) => unknown> = {
  $undefined: () => undefined,
  $bigint: (digits: string) => BigInt(digits),
  $number: DOUBLE.read,
  $date: (text: string) => new Date(text),
  $bytes: BYTES.read,
  $set: (values: unknown[]) => new Set(values.map(read)),
  $map: (pairs: unknown[]) => new Map(pairs.map(read) as [unknown, unknown][]),
};

function read(json: unknown): unknown {
  if (Array.isArray(json)) return json.map(read);
  if (!isPlainObject(json)) return json;
  const members = Object.entries(json);
  const [tag = "", content] = members[0] ?? [];
  if (members.length !== 1 || !Object.hasOwn(READERS, tag)) {
    return Object.fromEntries(members.map(([key, one]) => [key.replace(/^\$\$/, "$$"), read(one)]));
  }
  try {
    return READERS[tag]?.(content as never);
  } catch (error) {
    throw inside(tag, error instanceof InvalidValue ? error : new InvalidValue("is malformed"));
  }
}

function wrap(value: unknown, depth: number, writeObject = writeMembers): string {
  const text = writeTagged(value, deeper(depth), writeObject);
  return text.includes('"$') ? `{"$tagged":${text}}` : text;
}

function isWrapped(json: unknown): json is { $tagged: unknown } {
  return isPlainObject(json) && Object.hasOwn(json, "$tagged");
}

/** For a value without a schema: plain JSON, as earlier releases wrote it, if that holds it. */
export function writeUntyped(value: unknown): string {
  try {
    if (!isWrapped(value)) return writeJson(value);
  } catch (error) {
    if (!(error instanceof InvalidValue)) throw error;
  }
  return wrap(value, 0);
}

function writePlain(value: unknown, depth: number): string {
  if (value === undefined) throw new InvalidValue("needs a tag");
  if (Array.isArray(value)) return writeArray(value, depth, writePlain);
  return isPlainObject(value) ? writeInOrder(value, depth, writePlain) : writeJson(value, depth);
}

/**
 * Like `writeUntyped`, but keeps the order of keys, and `undefined` in arrays. By itself that
 * becomes null, because `within` gives `undefined` for a timeout.
 */
export function writeResult(value: unknown): string {
  try {
    if (!isWrapped(value)) return writePlain(value ?? null, 0);
  } catch (error) {
    if (!(error instanceof InvalidValue)) throw error;
  }
  return wrap(value, 0, writeInOrder);
}

export function readUntyped(json: unknown): unknown {
  return isWrapped(json) ? read(json.$tagged) : json;
}

/** `empty` makes the value of a field that was never set. */
export function tagged(empty: () => unknown = () => null): Format {
  return {
    type: "json",
    zero: () => wrap(empty(), 0),
    read: (json) => (json === null ? empty() : readUntyped(json)),
    write: (value, depth) => wrap(value, depth),
  };
}
