// Checks what a workflow's function asks for, and encodes it for the journal.

import type * as z from "zod";
import { checkOptions, type Actor } from "../../actor.js";
import { parseJson, writeString } from "../../values/json.js";
import { readUntyped, writeResult } from "../../values/tagged.js";
import { checkKey, checkReceiver, milliseconds } from "../../worker/context.js";
import type { Workflow } from "../../workflow.js";
import {
  DELAY_OPTIONS, DUE_MS_MAX, hash, HOUR_MS, resultCodec, type WorkflowCode,
} from "../code.js";
import type { Limit, RunOptions } from "../context.js";
import type { Action, Effect, Plan } from "./step.js";

export type EffectOptions = RunOptions & { result?: z.ZodType };

const OPTIONS = ["result", "retries", ...DELAY_OPTIONS, "timeoutMs", "atMostOnce", "limit"];

const nothing = (): null => null;
const untyped = (text: string): unknown => readUntyped(parseJson(text));

function limitMember(limit: Limit): string {
  checkOptions(limit, ["name", "max", "key"], "limit");
  const { name, max, key } = limit;
  checkKey(name, "a limit's name");
  if (key !== undefined) checkKey(key, "a limit's key");
  if (name.includes("/") || Buffer.byteLength(name + (key ?? "")) > 255) {
    throw new TypeError("a limit's name has no /, and at most 255 bytes together with its key");
  }
  if (!Number.isInteger(max) || max < 1 || max > 1_000_000) {
    throw new RangeError(`a limit's max must be from 1 to 1,000,000, not ${max}`);
  }
  return `,"limit":${JSON.stringify({ name, key, max })}`;
}

export function planEffect(
  name: string, action: Action, given: EffectOptions,
  place: Pick<Effect, "index" | "moves" | "nowMs">,
): Plan {
  if (typeof action !== "function") throw new TypeError("a step needs a function, not its result");
  checkOptions(given, OPTIONS, "w.run");
  const options = { ...given };
  for (const option of DELAY_OPTIONS) milliseconds(options[option] ?? 0, option);
  const { timeoutMs = 1, atMostOnce = false, retries = 0, limit, result } = options;
  if (!(milliseconds(timeoutMs, "timeoutMs") >= 1 && timeoutMs <= 24 * HOUR_MS)) {
    throw new RangeError(`timeoutMs must be from 1 ms to 24 hours, not ${timeoutMs}`);
  }
  if (typeof atMostOnce !== "boolean") throw new TypeError("atMostOnce must be true or false");
  if (!(typeof retries === "number" && retries >= 0)) {
    throw new RangeError(`retries must be a number from 0, not ${retries}`);
  }
  if (options.retries === 0 && options.timeoutMs && options.atMostOnce === undefined) {
    throw new TypeError("retries: 0 does not keep a timeout or crash from repeating the step; " +
      "add atMostOnce: true, or atMostOnce: false to allow that");
  }
  const codec = result && resultCodec(result);
  const encode = codec ? (value: unknown) => codec.encode(value) : writeResult;
  return {
    request: { do: "effect", name },
    members: limit === undefined ? "" : limitMember(limit),
    decode: codec ? (text) => codec.decodeStrictly(text) : untyped,
    effect: { action, options, encode, ...place },
  };
}

export function planMessage(
  code: WorkflowCode, kind: "call" | "send", to: Actor, key: string, name: string, value: unknown,
): Plan {
  const { params, result } = to.message(name, "api", "internal");
  checkReceiver(code.types, to, key);
  const text = params.encode(value ?? {});
  return {
    request: { do: kind, name, type: to.name, key, check: hash(params.essence(text)) },
    members: `,"params":${text}`,
    decode: (recorded) => result.decodeStrictly(recorded),
  };
}

export function planChild(code: WorkflowCode, child: Workflow, key: string, input: unknown): Plan {
  const { request, members } =
    planMessage(code, "call", child as unknown as Actor, key, "start", input);
  const { result } = child.parts;
  return {
    request: { ...request, do: "child", name: child.name },
    members,
    decode: result ? (text) => resultCodec(result).decodeStrictly(text) : nothing,
  };
}

export function planSleep(ms: number, name = ""): Plan {
  // A time that has already passed is a natural result of subtracting w.now.
  const bounded = typeof ms === "number" ? Math.min(Math.max(ms, 0), DUE_MS_MAX) : ms;
  const delayMs = milliseconds(bounded, "a sleep");
  const members = delayMs > DUE_MS_MAX / 2
    ? `,"at_ms":${Math.min(Date.now() + delayMs, DUE_MS_MAX)}`
    : `,"after_ms":${delayMs}`;
  return { request: { do: "sleep", name, check: String(delayMs) }, members, decode: nothing };
}

export function planSignal({ type }: WorkflowCode, name: string): Plan {
  if (!Object.hasOwn(type.parts.signals ?? {}, name)) {
    throw new TypeError(`${type.name} has no signal ${writeString(String(name))}`);
  }
  const { params } = type.message(name, "api");
  const decode = (text: string): unknown => params.decodeStrictly(text);
  return { request: { do: "signal", name }, members: "", decode };
}
