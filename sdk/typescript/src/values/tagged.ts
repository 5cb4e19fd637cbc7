// JSON for values that the cluster has no type for, and that plain JSON cannot hold. Such a value
// becomes an object with one member, whose name starts with "$". Other such names get a second "$".
// Only what is inside {"$tagged":…} is read that way, because the schema may once have been plain.
//
// "Values" in docs/reference/typescript.md lists the tags. Steps have two more forms. An array with
// properties is {"$array":[[1],{"count":1}]}. A result is null for `undefined`, and
// {"$tagged":null} for null, except in a record without `check` and in the engine of released/.

import { InvalidValue } from "../errors.js";
import { literalDefaults } from "./defaults.js";
import {
  deeper, inside, isPlainObject, writeArray, writeJson, writeScalar, writeString,
} from "./json.js";
import { BYTES, DOUBLE, type Format } from "./scalars.js";

type Members = [key: string, value: unknown][];

/** What a writer keeps of a value. */
interface Style {
  membersOf(value: Record<string, unknown>): Members;
  /** Those of an array or other built-in object, apart from its elements. */
  propertiesOf?(value: object): Members;
  /** A Buffer and a Uint8Array get the same text. */
  isCompared?: boolean;
}

/** Browsers have none. */
export const NodeBuffer = (globalThis as { Buffer?: BufferConstructor }).Buffer;
const BUILT_IN: unknown[] =
  [Array, Date, Map, Set, Uint8Array, NodeBuffer].map((type): unknown => type?.prototype);

const defined = (value: object): Members =>
  Object.entries(value).filter(([, member]) => member !== undefined);
const sorted = (members: Members): Members => members.sort(([a], [b]) => (a < b ? -1 : 1));

/** Such as the `count` of a database driver's rows. */
function arrayProperties(value: object): Members {
  const names = Array.isArray(value) ? Object.getOwnPropertyNames(value) : [];
  return names.slice(names.lastIndexOf("length") + 1).map((key) => [key, Reflect.get(value, key)]);
}

function isEmpty(value: unknown): boolean {
  if (value instanceof Map || value instanceof Set) return value.size === 0;
  if (Array.isArray(value)) return value.length === 0;
  return isPlainObject(value) && Object.keys(value).length === 0;
}

const STORED: Style = { membersOf: (value) => sorted(defined(value)) };
const LENIENT: Style = {
  membersOf: defined,
  propertiesOf: (value) => arrayProperties(value)
    .filter(([, member]) => member !== undefined && !(member instanceof Object)),
};
const EXACT: Style = {
  membersOf(value) {
    const symbol = Object.getOwnPropertySymbols(value)
      .find((key) => Object.getOwnPropertyDescriptor(value, key)?.enumerable);
    if (!symbol) return Object.entries(value);
    throw new InvalidValue(`the key ${String(symbol)} cannot be stored; remove it`);
  },
  propertiesOf(value) {
    const hasElements = Array.isArray(value) || value instanceof Uint8Array;
    const isBuiltIn = BUILT_IN.includes(Object.getPrototypeOf(value));
    if (isBuiltIn && (hasElements || defined(value).length === 0)) return arrayProperties(value);
    throw new InvalidValue(`this ${value.constructor.name} would not come back equal; convert it`);
  },
};
const ESSENCE: Style = {
  membersOf: (value) => sorted(defined(value).filter(([key, member]) =>
    !isEmpty(member) && !literalDefaults.get(value)?.(key, member))),
  propertiesOf: arrayProperties,
  isCompared: true,
};

function writeObject(
  members: Members, depth: number, write: (value: unknown, depth: number) => string,
): string {
  const below = deeper(depth);
  let text = "";
  for (const [key, member] of members) {
    try {
      text += `${text && ","}${writeString(key)}:${write(member, below)}`;
    } catch (error) {
      throw inside(key, error);
    }
  }
  return `{${text}}`;
}

function writeTagged(value: unknown, depth: number, style: Style): string {
  const write = (one: unknown, below: number): string => writeTagged(one, below, style);
  if (value === undefined) return '{"$undefined":null}';
  if (typeof value === "bigint") return `{"$bigint":"${value}"}`;
  if (typeof value === "number" && !Number.isFinite(value)) return `{"$number":"${value}"}`;
  if (typeof value !== "object" || value === null) return writeJson(value, depth);
  if (isPlainObject(value)) {
    const members = style.membersOf(value).map(([key, one]) => [key.replace(/^\$/, "$$$$"), one]);
    return writeObject(members as Members, depth, write);
  }
  const properties = style.propertiesOf?.(value) ?? [];
  if (value instanceof Date) {
    if (Number.isNaN(value.getTime())) throw new InvalidValue("is an invalid Date");
    return `{"$date":"${value.toISOString()}"}`;
  }
  if (value instanceof Uint8Array) {
    // Base64 ignores the space that marks a Buffer, so earlier releases still read the bytes.
    const mark = NodeBuffer?.isBuffer(value) && !style.isCompared ? " " : "";
    return `{"$bytes":"${mark}${BYTES.write(value, depth).slice(1)}}`;
  }
  if (value instanceof Set) return `{"$set":${writeArray([...value], deeper(depth), write)}}`;
  if (value instanceof Map) return `{"$map":${writeArray([...value], deeper(depth), write)}}`;
  if (!Array.isArray(value)) return writeJson(value, depth);
  if (properties.length === 0) return writeArray(value, depth, write);
  return `{"$array":${write([Array.from(value), Object.fromEntries(properties)], deeper(depth))}}`;
}

const READERS: Record<string, (json: never) => unknown> = {
  $undefined: () => undefined,
  $bigint: (digits: string) => BigInt(digits),
  $number: DOUBLE.read,
  $date: (text: string) => new Date(text),
  $bytes: (text: string) =>
    (NodeBuffer && text.startsWith(" ") ? NodeBuffer.from(text, "base64") : BYTES.read(text)),
  $array: ([elements, properties]: unknown[]) =>
    Object.assign(read(elements) as object, read(properties)),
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

function wrap(value: unknown, depth: number, style: Style): string {
  const text = writeTagged(value, deeper(depth), style);
  return text.includes('"$') ? `{"$tagged":${text}}` : text;
}

function isWrapped(json: unknown): json is { $tagged: unknown } {
  return isPlainObject(json) && Object.hasOwn(json, "$tagged");
}

/** Shared, because a new error would cost a stack trace for every value with a Date. */
const NEEDS_TAG = /* @__PURE__ */ new Error("the value needs a tag");

/** Plain JSON, as earlier releases wrote it, if that holds the value. */
function writeWith(style: Style, value: unknown): string {
  const write = (one: unknown, depth: number): string => {
    if (isPlainObject(one)) return writeObject(style.membersOf(one), depth, write);
    const needsTag = Array.isArray(one) ? style.propertiesOf?.(one).length
      : one === undefined && style !== STORED;
    if (needsTag) throw NEEDS_TAG;
    const text = Array.isArray(one) ? writeArray(one, depth, write) : writeScalar(one);
    if (text === undefined) throw NEEDS_TAG;
    return text;
  };
  try {
    if (!isWrapped(value)) return write(value, 0);
  } catch (error) {
    if (error !== NEEDS_TAG && !(error instanceof InvalidValue)) throw error;
  }
  return wrap(value, 0, style);
}

/** For a value without a schema. Equal values have equal text. */
export function writeUntyped(value: unknown): string {
  return writeWith(STORED, value);
}

/** Also keeps the order of keys, and `undefined` in arrays. By itself that becomes null. */
export function writeResult(value: unknown): string {
  return writeWith(LENIENT, value ?? null);
}

/** Throws unless `readUntyped` gives an equal value. */
export function writeExactly(value: unknown): string {
  return writeWith(EXACT, value);
}

/** Only for comparing. A new field changes nothing while it is empty or has its literal default. */
export function writeEssence(value: unknown): string {
  return writeTagged(value, 0, ESSENCE);
}

export function readUntyped(json: unknown): unknown {
  return isWrapped(json) ? read(json.$tagged) : json;
}

/** `empty` makes the value of a field that was never set. */
export function tagged(isCompared: boolean, empty: () => unknown = () => null): Format {
  const style = { ...STORED, isCompared };
  return {
    type: "json",
    zero: () => wrap(empty(), 0, style),
    read: (json) => (json === null ? empty() : readUntyped(json)),
    write: (value, depth) => wrap(value, depth, style),
  };
}
