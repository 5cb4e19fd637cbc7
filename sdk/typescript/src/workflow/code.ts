// A workflow's code, and the rules for steps that both engines share.

import crypto from "node:crypto";
import * as z from "zod";
import { checkOptions } from "../declarations/actor.js";
import type { Workflow } from "../declarations/workflow.js";
import { StepTimeout } from "../errors.js";
import { milliseconds } from "../handler/context.js";
import { describe } from "../handler/location.js";
import { Codec } from "../values/codec.js";
import { shorten } from "../values/json.js";
import type { ErrorClass, StepOptions, WorkflowFunction } from "./context.js";

export interface WorkflowCode {
  readonly type: Workflow;
  readonly run: WorkflowFunction;
  readonly retentionMs: number;
  readonly stepTimeoutMs: number;
  readonly location: string | undefined;
  /** The app's types, by name. */
  readonly types: ReadonlyMap<string, unknown>;
}

export type EffectOptions = StepOptions & { result?: z.ZodType };

/** `text` is the result as JSON, or the error. */
export interface StepEnd {
  state: "completed" | "failed" | "uncertain" | "abandoned";
  text: string;
}

export const HOUR_MS = 3_600_000;
/** No attempt starts this long after the retry period, when receivers may have dropped the key. */
export const LATE_MS = 11 * HOUR_MS;
const RESULT_BYTES_MAX = 1024 * 1024;
/** The name of the sleep that `within` starts. */
export const DEADLINE = "deadline";
/** The name of the call that waits for another run. */
export const RUN_RESULT = "troupe_run_result";
/** The end of the year 9999, as for any timer. */
export const DUE_MS_MAX = 253_402_300_799_999;
const DELAY_OPTIONS = ["retryDelayMinMs", "retryDelayMaxMs", "retryPeriodMs"] as const;
const OPTIONS =
  ["result", "retries", ...DELAY_OPTIONS, "timeoutMs", "atMostOnce", "limit", "rejects"];

const codecs = new WeakMap<z.ZodType, Codec>();

export function resultCodec(schema: z.ZodType): Codec {
  let codec = codecs.get(schema);
  if (!codec) codecs.set(schema, (codec = new Codec(schema, "result")));
  return codec;
}

export function hash(text: string): string {
  return crypto.hash("sha256", text).slice(0, 32);
}

/** From 0 to below 1. */
export function randomOf(seed: string, index: number): number {
  return Number.parseInt(hash(`${seed}:${index}`).slice(0, 12), 16) / 2 ** 48;
}

export function never(): Promise<never> {
  return new Promise(() => undefined);
}

export function divergence(difference: string): string {
  return `the code differs from the journal: ${difference}; it must be deterministic, and test ` +
    "w.version before it changes a step";
}

export function timeoutOf(label: string, ms: number): StepTimeout {
  return new StepTimeout(`${label} did not end within ${ms} ms`);
}

export function needsLiveRuns(feature: string): TypeError {
  return new TypeError(`${feature} needs live runs, but this version of the app is on the ` +
    "earlier workflow engine; raise the app's version");
}

export function checkEffect(action: unknown, options: EffectOptions): void {
  if (typeof action !== "function") throw new TypeError("a step needs a function, not its result");
  checkOptions(options, OPTIONS, "a step's options");
  for (const option of DELAY_OPTIONS) milliseconds(options[option] ?? 0, option);
  const { retries = 0, timeoutMs = 1, atMostOnce = false, rejects = [] } = options;
  if (!(typeof retries === "number" && retries >= 0)) {
    throw new RangeError(`retries must be a number from 0, not ${retries}`);
  }
  if (!(milliseconds(timeoutMs, "timeoutMs") >= 1 && timeoutMs <= 24 * HOUR_MS)) {
    throw new RangeError(`timeoutMs must be from 1 ms to 24 hours, not ${timeoutMs}`);
  }
  if (typeof atMostOnce !== "boolean") throw new TypeError("atMostOnce must be true or false");
  if (!Array.isArray(rejects) || rejects.some((type: { prototype?: object }) => !type?.prototype)) {
    throw new TypeError("rejects must be an array of classes");
  }
}

/** The index of the error's most specific class. */
export function findListed(
  error: unknown, rejects: readonly ErrorClass[] = [],
): number | undefined {
  const matches = rejects.filter((type) => error instanceof type);
  const best = matches.find((type) => !matches.some((other) => other.prototype instanceof type));
  return best && rejects.indexOf(best);
}

/** The end of a step that has given a result. */
export function outcomeWith(value: unknown, encode: (value: unknown) => string): StepEnd {
  try {
    const text = encode(value);
    if (Buffer.byteLength(text) <= RESULT_BYTES_MAX) return { state: "completed", text };
    return { state: "uncertain", text: "its result exceeds the size of a run's values, 1 MiB" };
  } catch (error) {
    return { state: "uncertain", text: shorten(`its result cannot be stored: ${describe(error)}`) };
  }
}

export const effectRequest = z.object({
  run: z.string(),
  version: z.uint32(),
  step: z.uint32(),
  name: z.string(),
  history: z.string(),
});
export type EffectRequest = z.output<typeof effectRequest>;

export function stepTypeOf(workflow: string): string {
  return `${workflow}_step`;
}

/** The name of a call that starts a run without a parent. */
export const DETACH = "troupe_run_detach";
/** The name of a child's step that undoes a completed child. */
export const UNDO_CHILD = "troupe_run_undo";
