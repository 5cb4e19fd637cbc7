// Checks what a workflow's function asks for, and encodes it for the journal.

import { AsyncResource } from "node:async_hooks";
import { checkOptions, type Actor } from "../../declarations/actor.js";
import type { Workflow } from "../../declarations/workflow.js";
import { checkKey, checkReceiver, milliseconds } from "../../handler/context.js";
import { inside, parseJson, writeJson, writeString } from "../../values/json.js";
import { readUntyped, writeEssence, writeExactly } from "../../values/tagged.js";
import {
  checkEffect, DETACH, DUE_MS_MAX, hash, HOUR_MS, resultCodec, RUN_RESULT, UNDO_CHILD,
  type EffectOptions, type WorkflowCode,
} from "../code.js";
import type { Limit } from "../context.js";
import { ARGUMENTS_MARK, type Entry } from "./journal.js";
import type { Effect, Plan } from "./step.js";

type Place = Pick<Effect, "index" | "nowMs">;

const NAME_BYTES_MAX = 256;
const NAME_PREFIX_BYTES = 200;
const SHOWN_BYTES_MAX = 4096;

const nothing = (): null => null;
const untyped = (text: string): unknown => readUntyped(parseJson(text));

function limitMember(limit: Limit): string {
  checkOptions(limit, ["name", "max", "key", "perMs"], "limit");
  const { name, max, key, perMs } = limit;
  checkKey(name, "a limit's name");
  if (key !== undefined) checkKey(key, "a limit's key");
  const most = perMs === undefined ? 255 : 240;
  if (name.includes("/") || Buffer.byteLength(name + (key ?? "")) > most) {
    throw new TypeError(`a limit's name has no /, and at most ${most} bytes together with its key`);
  }
  if (!Number.isInteger(max) || max < 1 || max > 1_000_000) {
    throw new RangeError(`a limit's max must be from 1 to 1,000,000, not ${max}`);
  }
  if (perMs !== undefined && !(milliseconds(perMs, "perMs") >= 1 && perMs <= 31 * 24 * HOUR_MS)) {
    throw new RangeError(`perMs must be from 1 ms to 31 days, not ${perMs}`);
  }
  return `,"limit":${JSON.stringify({ name, key, max, per_ms: perMs && Math.ceil(perMs) })}`;
}

function recordedName(name: string): string {
  if (typeof name !== "string" || name === "") throw new TypeError("a step needs a name");
  writeString(name);
  if (Buffer.byteLength(name) <= NAME_BYTES_MAX) return name;
  const prefix = Buffer.from(name).subarray(0, NAME_PREFIX_BYTES);
  return `${new TextDecoder().decode(prefix, { stream: true })}~${hash(name)}`;
}

/** Most steps return nothing, so that has the plain text, and null needs a tag. */
function writeStepResult(value: unknown): string {
  return value === null ? '{"$tagged":null}' : writeExactly(value ?? null);
}

/** A step that was recorded without a hash of its arguments gives null in both cases. */
function readStepResult(text: string, isHashed: boolean): unknown {
  return isHashed && text === "null" ? undefined : untyped(text);
}

function writeArguments(name: string, args: unknown[]): string {
  try {
    return writeExactly(args);
  } catch (error) {
    throw inside(`the arguments of ${name}`, error);
  }
}

/** `write` is for a result without a schema. */
export function planStep(
  name: string, action: unknown, args: unknown[], given: EffectOptions, place: Place,
  write = writeStepResult,
): Plan {
  checkEffect(action, given);
  const options = { ...given };
  const recorded = recordedName(name);
  const members = options.limit === undefined ? "" : limitMember(options.limit);
  const codec = options.result && resultCodec(options.result);
  const text = writeArguments(name, args);
  const compared = [...args];
  while (compared.length > 0 && compared.at(-1) === undefined) compared.pop();
  const shown = Buffer.byteLength(text) > SHOWN_BYTES_MAX
    ? ',"truncated":true' : `,"shown":${JSON.stringify(text)}`;
  return {
    request: { do: "effect", name: recorded, check: ARGUMENTS_MARK + hash(writeEssence(compared)) },
    members: args.length > 0 ? members + shown : members,
    decode: codec ? (result) => codec.decodeStrictly(result) : readStepResult,
    effect: {
      name, action: action as Effect["action"], args: text, options,
      encode: codec ? (value) => codec.encode(value) : write,
      index: place.index, nowMs: place.nowMs, context: new AsyncResource("troupe"),
    },
  };
}

/** New objects for each call. */
export function argumentsOf({ args = "[]" }: Effect): unknown[] {
  return untyped(args) as unknown[];
}

export function planMessage(
  code: WorkflowCode, kind: "call" | "send", to: Actor, key: string, name: string, value: unknown,
): Plan {
  const { params, result, kind: section } = kind === "call"
    ? to.message(name, "api", "internal", "queries") : to.message(name, "api", "internal");
  checkReceiver(code.types, to, key);
  const text = params.encode(value ?? {});
  return {
    request: { do: kind, name, type: to.name, key, check: hash(params.essence(text)) },
    members: `,"params":${text}`,
    isQuery: section === "queries",
    decode: (recorded) => (recorded.includes('"undone":true')
      ? to.decodeResult(name, parseJson(recorded), (json) => result.decodeStrictly(writeJson(json)))
      : result.decodeStrictly(recorded)),
  };
}

export function planResult(code: WorkflowCode, type: Workflow, key: string): Plan {
  checkReceiver(code.types, type, key);
  const { result } = type.parts;
  return {
    request: { do: "call", name: RUN_RESULT, type: type.name, key },
    members: "",
    decode: result ? (text) => resultCodec(result).decodeStrictly(text) : nothing,
  };
}

export function planChild(code: WorkflowCode, child: Workflow, key: string, input: unknown): Plan {
  const { request, members } =
    planMessage(code, "call", child, key, "start", input);
  const { decode } = planResult(code, child, key);
  return { request: { ...request, do: "child", name: child.name }, members, decode };
}

export function planDetachedChild(
  code: WorkflowCode, child: Workflow, key: string, input: unknown,
): Plan {
  const { request, members } = planChild(code, child, key, input);
  return { request: { ...request, do: "call", name: DETACH }, members, decode: nothing };
}

export function planUndoOfChild({ number, request: { type, key } }: Entry): Plan {
  const request = { do: "child", name: UNDO_CHILD, type, key } as const;
  return { request, members: `,"child":${number}`, decode: nothing };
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
