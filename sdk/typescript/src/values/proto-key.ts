// Zod silently drops the key "__proto__" from records, although it may be a user's text like any
// other. So such a key has another name while Zod checks the value.

import { deeper, isPlainObject } from "./json.js";

const KEY = "__proto__";
const STAND_IN = `${KEY}${Math.random().toString(36).slice(2)}`;

export function hasProtoKey(value: unknown, depth = 0): boolean {
  if (!Array.isArray(value) && !isPlainObject(value)) return false;
  const below = deeper(depth);
  return Object.hasOwn(value, KEY) || Object.values(value).some((one) => hasProtoKey(one, below));
}

function renamed(value: unknown, from: string, to: string): unknown {
  if (Array.isArray(value)) return value.map((one) => renamed(one, from, to));
  if (!isPlainObject(value)) return value;
  return Object.fromEntries(Object.entries(value)
    .map(([key, one]) => [key === from ? to : key, renamed(one, from, to)]));
}

export function keepingProtoKey(value: unknown, parse: (value: unknown) => unknown): unknown {
  return renamed(parse(renamed(value, KEY, STAND_IN)), STAND_IN, KEY);
}
