// A workflow's code, and the rules for steps that both engines share.

import crypto from "node:crypto";
import * as z from "zod";
import { actor, type Actor } from "../actor.js";
import { StepTimeout } from "../errors.js";
import { Codec } from "../values/codec.js";
import { shorten } from "../values/json.js";
import { describe } from "../worker/location.js";
import type { Handler, Implementation } from "../worker/turn.js";
import type { Workflow } from "../workflow.js";
import type { UndoAttempt, WorkflowFunction } from "./context.js";
import type { Execution } from "./live/execution.js";
import type { Effect, EffectStep, LiveStep } from "./live/step.js";
import type { Wait } from "./live/waits.js";

/** Lets a simulation see and change what live runs do. All guessing at mistakes is behind it. */
export interface Probe {
  /** In place of the effect's action. */
  attempt(step: EffectStep, attempt: UndoAttempt<unknown>): unknown;
  /** The function must wait, or has ended. Returns true if this has begun a slice. */
  review(execution: Execution): boolean;
  /** Fails the test, for a mistake that a real worker only logs. */
  fail(text: string): void;
  /** These two are called while the code that passes the action or starts the step is running. */
  noteAction(effect: Effect): void;
  noteStart(step: LiveStep): void;
  /** Before a wait throws it. */
  noteFailure(step: LiveStep, error: Error): void;
  /** The function has returned, although some of its branches still wait. */
  noteLeftovers(execution: Execution, waits: Wait[], stepsBeforeSlice: number): void;
}

export interface WorkflowCode {
  readonly type: Workflow;
  readonly run: WorkflowFunction;
  readonly retentionMs: number;
  readonly stepTimeoutMs: number;
  readonly location: string | undefined;
  /** The app's types, by name. */
  readonly types: ReadonlyMap<string, unknown>;
  readonly probe?: Probe;
}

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
export const DELAY_OPTIONS = ["retryDelayMinMs", "retryDelayMaxMs", "retryPeriodMs"] as const;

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

const effectRequest = z.object({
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

/**
 * A workflow's actor types: its runs, and the actors that run the effects of the released engine.
 * Only that engine gets ordinary turns, so the first of them loads it.
 */
export function implementWorkflow(code: WorkflowCode): Implementation[] {
  let loaded: ReadonlyMap<string, Handler>[] | undefined;
  const implement = (type: Actor, index: number): Implementation => {
    const names = [...type.messages.keys(), ...type.responses.keys()];
    const handlers = new Map(names.map((name): [string, Handler] => [name, async (c, input) => {
      loaded ??= (await import("./released/handlers.js")).handlersOf(code);
      return loaded[index]?.get(name)?.(c, input);
    }]));
    return { type, handlers, isReplay: true, retryExceptions: false, location: code.location };
  };
  const result = z.object({ state: z.string(), text: z.string() });
  const internal = { run: { params: effectRequest, result } };
  return [
    { ...implement(code.type, 0), workflow: code },
    { ...implement(actor(stepTypeOf(code.type.name), { internal }), 1),
      timeoutMs: code.stepTimeoutMs },
  ];
}

/** The name of a call that starts a run without a parent. */
export const DETACH = "troupe_run_detach";
/** The name of a child's step that undoes a completed child. */
export const UNDO_CHILD = "troupe_run_undo";
