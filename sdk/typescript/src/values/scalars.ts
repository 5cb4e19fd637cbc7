// The JSON forms of the values that contain no others.

import { InvalidValue } from "../errors.js";
import { writeJson, writeNumber, writeString } from "./json.js";

/** A type of docs/specification/worker-protocol.md#values. */
export type WireType =
  | string
  | { enum: string[] }
  | { optional: WireType }
  | { list: WireType }
  | { map: WireType }
  | { struct: string };

/** Converts between a JavaScript value and JSON. Zod checks the value's type and rules. */
export interface Format {
  readonly type: WireType;
  /** The JSON text of a field that has no default. */
  readonly zero: () => string;
  /** Takes parsed JSON. Returns what it does not recognize unchanged, for Zod to report. */
  readonly read: (json: unknown) => unknown;
  readonly write: (value: unknown, depth: number) => string;
  /** Of the "json" in `type`. */
  readonly jsonSchema?: object;
}

function scalar<T>(
  type: WireType,
  zero: string,
  write: (value: T, depth: number) => string,
  read: (json: unknown) => unknown = (json) => json,
): Format {
  return { type, zero: () => zero, read, write: write as Format["write"] };
}

function isDigits(json: unknown): json is string {
  return typeof json === "string" && /^-?\d+$/.test(json);
}

function readInteger(json: unknown): unknown {
  if (typeof json === "number" || !(typeof json === "bigint" || isDigits(json))) return json;
  if (Number.isSafeInteger(Number(json))) return Number(json);
  throw new InvalidValue(`${json} is too large for a number; declare it as z.int64()`);
}

export const NOTHING = scalar("void", "null", () => "null", () => null);
export const BOOLEAN = scalar("bool", "false", String);
export const STRING = scalar("string", '""', writeString);
export const JSON_VALUE = scalar("json", "null", writeJson);

export const DOUBLE = scalar(
  "double",
  "0",
  (value: number) => (Number.isFinite(value) ? writeNumber(value) : `"${value}"`),
  (json) => {
    if (json === null) return NaN;  // from a C++ actor
    const isSpecial = json === "NaN" || json === "Infinity" || json === "-Infinity";
    return isSpecial || typeof json === "bigint" ? Number(json) : json;
  },
);

export const TIME = scalar(
  "time_ms",
  "0",
  (value: Date) => String(value.getTime()),
  (json) => {
    if (typeof json !== "number" && typeof json !== "bigint" && !isDigits(json)) return json;
    const time = new Date(Number(json));
    if (Number.isNaN(time.getTime())) throw new InvalidValue(`${json} is too large for a Date`);
    return time;
  },
);

export const BYTES = scalar(
  "bytes",
  '""',
  (value: Uint8Array) => `"${value.toBase64()}"`,
  (json) => (typeof json === "string" ? Uint8Array.fromBase64(json) : json),
);

export function integer(type: string): Format {
  return scalar(type, "0", String, readInteger);
}

export function bigInteger(type: "int64" | "uint64"): Format {
  const wrap = (value: bigint): bigint =>
    type === "int64" ? BigInt.asIntN(64, value) : BigInt.asUintN(64, value);
  return scalar(
    type,
    "0",
    (value: bigint) => {
      if (wrap(value) !== value) throw new InvalidValue(`${value} is beyond the range of ${type}`);
      return String(value);
    },
    (json) => (Number.isInteger(json) || isDigits(json) ? BigInt(json as number | string) : json),
  );
}

export function enumeration(names: string[]): Format {
  return scalar({ enum: names }, JSON.stringify(names[0]), writeString);
}
