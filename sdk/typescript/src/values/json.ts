// JSON text that loses nothing: no rounded integers, and no values that JSON.stringify would alter.

import { InvalidValue } from "../errors.js";

const DEPTH_MAX = 32;
/** With its 16 digits written out, V8 skips most of a text, and is several times as fast. */
const LONG_NUMBER = /(?:^|[:,[\s])-?\d\d\d\d\d\d\d\d\d\d\d\d\d\d\d\d/;
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
const SURROGATE = /\p{Surrogate}/gu;

/** Like JSON.parse, but an integer that a number cannot hold becomes a bigint. */
export function parseJson(text: string): unknown {
  if (!LONG_NUMBER.test(text)) return JSON.parse(text);
  return JSON.parse(text, (_, value: unknown, context?: object) => {
    const { source = "" } = context as { source?: string };
    return !Number.isSafeInteger(value) && /^-?\d+$/.test(source) ? BigInt(source) : value;
  });
}

/** An upper bound of the number of values in JSON text. */
export function countValues(text: string): number {
  return text.replace(STRING_OR_NUMBER, "").replace(/[^,[{]/g, "").length + 1;
}

export function writeString(value: string): string {
  const text = JSON.stringify(value);
  if (text.includes("\\ud") && value.search(SURROGATE) >= 0) {
    throw new InvalidValue("a string has an unpaired surrogate, which UTF-8 cannot store");
  }
  return text;
}

/** A double. Large ones get an exponent, so that no reader takes them for exact integers. */
export function writeNumber(value: number): string {
  if (Object.is(value, -0)) return "-0.0";
  return Math.abs(value) > Number.MAX_SAFE_INTEGER ? value.toExponential() : String(value);
}

/** Cuts a message to 4,096 bytes of valid UTF-8. */
export function shorten(message: string, bytesMax = 4096): string {
  const bytes = new TextEncoder().encode(message.slice(0, bytesMax));
  return new TextDecoder().decode(bytes.subarray(0, bytesMax), { stream: true });
}

/** Adds a field or index to the path of an error that passes through a container. */
export function inside(key: PropertyKey, error: unknown): unknown {
  return error instanceof InvalidValue
    ? new InvalidValue(error.problem, [key, ...error.path])
    : error;
}

export function isPlainObject(value: unknown): value is Record<string, unknown> {
  if (typeof value !== "object" || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null;
}

type Write = (value: unknown, depth: number) => string;

export function deeper(depth: number): number {
  if (depth >= DEPTH_MAX) throw new InvalidValue(`has more than ${DEPTH_MAX} levels`);
  return depth + 1;
}

export function writeArray(values: readonly unknown[], depth: number, write: Write): string {
  const below = deeper(depth);
  let text = "";
  let index = 0;
  try {
    for (; index < values.length; index++) text += (index ? "," : "") + write(values[index], below);
  } catch (error) {
    throw inside(index, error);
  }
  return `[${text}]`;
}

/** Sorts the members, so that equal values have equal text. */
export function writeMembers(value: object, depth: number, write: Write): string {
  const below = deeper(depth);
  let text = "";
  for (const key of Object.keys(value).sort()) {
    const member = (value as Record<string, unknown>)[key];
    if (member === undefined) continue;
    try {
      text += `${text && ","}${writeString(key)}:${write(member, below)}`;
    } catch (error) {
      throw inside(key, error);
    }
  }
  return `{${text}}`;
}

/** Undefined for an object, and for a value that would not read back as it is. */
export function writeScalar(value: unknown): string | undefined {
  if (value === null || value === undefined) return "null";
  if (typeof value === "string") return writeString(value);
  if (typeof value === "boolean") return String(value);
  if (typeof value === "number" && Number.isFinite(value)) return writeNumber(value);
  if (typeof value === "bigint" && !Number.isSafeInteger(Number(value))) {
    if (value >= -(2n ** 63n) && value < 2n ** 64n) return String(value);
  }
  return undefined;
}

/** Writes a value without a schema. It must read back as it is, so a Date is an error. */
export function writeJson(value: unknown, depth = 0): string {
  const text = writeScalar(value);
  if (text !== undefined) return text;
  if (Array.isArray(value)) return writeArray(value, depth, writeJson);
  if (isPlainObject(value)) return writeMembers(value, depth, writeJson);
  let what: string = typeof value === "number" ? String(value) : `a ${typeof value}`;
  if (typeof value === "object") what = `a ${value?.constructor.name}`;
  throw new InvalidValue(`${what} is not a JSON value; convert it, or declare its type`);
}
