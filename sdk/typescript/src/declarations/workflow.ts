// Declares a workflow type: an actor type with the public messages that every workflow has.

import * as z from "zod";
import { readUntyped } from "../values/tagged.js";
import { Actor, checkOptions, type Given, type Value } from "./actor.js";

export interface WorkflowDeclaration {
  /** By default there is none. */
  readonly input?: z.ZodObject;
  /** By default there is none. */
  readonly result?: z.ZodType;
  readonly signals?: Readonly<Record<string, z.ZodObject>>;
  /** What `w.setProgress` takes. */
  readonly progress?: z.ZodType;
  /** As for an actor type. A child whose key extends its parent's then runs in the same shard. */
  readonly shardSeparator?: string;
}

const time = z.int().nullable();
const text = z.string().nullable();
const step = { number: z.uint32(), kind: z.string(), name: z.string(), target: z.string() };

const state = z.object({
  phase: z.string(),
  version: z.uint32(),
  error: z.string(),
  journal: z.string(),
});
const event = z.object({ phase: z.string(), error: z.string() });
const status = z.object({
  phase: z.literal(["", "running", "stuck", "completed", "failed"]),
  version: z.uint32(),
  error: z.string(),
  cancel_requested: z.boolean(),
  started_ms: time,
  ended_ms: time,
  steps: z.uint32(),
  queued_signals: z.uint32(),
  waiting_for: z.array(z.object({ ...step, due_ms: time })),
});
const steps = {
  params: z.object({
    from: z.uint32().min(1).default(1),
    limit: z.uint32().min(1).max(100).default(100),
  }),
  result: z.object({
    input: text,
    next: z.uint32().nullable(),
    steps: z.array(z.object({
      ...step,
      state: z.literal(["pending", "completed", "failed", "uncertain", "abandoned"]),
      started_ms: z.int(),
      ended_ms: time,
      due_ms: time,
      arguments: text,
      result: text,
      error: z.string(),
      truncated: z.boolean(),
    })),
  }),
};

const stepOfRun = { journal: z.string(), step: z.uint32() };
const parent = z.object({ type: z.string(), key: z.string(), ...stepOfRun });
const internal = {
  troupe_start_child: { params: z.object({ input: z.string(), parent }) },
  troupe_cancel_child: { params: parent },
  troupe_check_child: { params: parent },
  troupe_child_ended: { params: z.object({ ...stepOfRun, failed: z.boolean(), text: z.string() }) },
  troupe_wake: {},
  // Never called. A version that has it gets runs with the rules of feature level 8.
  troupe_rules_8: {},
};

type Empty = Record<never, never>;
type InputSchema<W> = W extends { input: infer S extends z.ZodObject } ? S : z.ZodObject<Empty>;
type ResultSchema<W> = W extends { result: infer S } ? S : z.ZodVoid;
export type Signals<W> = W extends { signals: infer S } ? S : Empty;
export type InputIn<W> = Given<InputSchema<W>>;
export type InputOut<W> = z.output<InputSchema<W>>;
export type OutcomeIn<W> = Given<ResultSchema<W>>;
export type OutcomeOut<W> = Value<ResultSchema<W>>;
export type ProgressIn<W> = W extends { progress: infer S } ? Given<S> : never;
type WithProgress<W> = W extends { progress: infer S } ? { progress: z.output<S> | null } : unknown;
export type Status<W> =
  z.output<typeof status> & { result: OutcomeOut<W> | null } & WithProgress<W> & {
    /** Only if the run has ended, and has undone its steps. */
    undone?: true;
  };

/** A change of a run's phase or progress, or a value that an attempt has published. */
export interface RunEvent {
  phase: string;
  error: string;
  /** The number of the step. Only a published value has this and the next two. */
  step?: number;
  attempt?: number;
  data?: unknown;
}

/** A workflow as an actor type. */
export type RunDeclaration<W> = {
  state: typeof state;
  event: z.ZodType<RunEvent & WithProgress<W>, RunEvent>;
  indexes: readonly ["phase"];
  api: { start: { params: InputSchema<W> }; cancel: Empty; resume: Empty } & {
    [N in keyof Signals<W>]: { params: Extract<Signals<W>[N], z.ZodObject> };
  };
  queries: { status: { result: z.ZodType<Status<W>, Status<W>> }; steps: typeof steps };
};

/** A workflow type. Create one with `workflow`. Actors can send it messages like any other type. */
export class Workflow<W extends WorkflowDeclaration = WorkflowDeclaration>
  extends Actor<RunDeclaration<W>> {
  constructor(name: string, readonly parts: W) {
    checkOptions(parts, ["input", "result", "signals", "progress", "shardSeparator"], name);
    const api: Record<string, object> = { start: { params: parts.input }, cancel: {}, resume: {} };
    for (const [signal, params] of Object.entries(parts.signals ?? {})) {
      if (/^(start|cancel|resume|status|steps|troupe_.*)$/.test(signal)) {
        throw new TypeError(`${name}: the name "${signal}" is reserved; rename the signal`);
      }
      api[signal] = { params };
    }
    const declared = parts.result instanceof z.ZodVoid ? undefined : parts.result;
    const result = (declared ?? z.string()).nullable();
    const progress = parts.progress && { progress: parts.progress.nullable().default(null) };
    const queries = { status: { result: status.extend({ result, ...progress }) }, steps };
    const responses = { troupe_response: z.unknown() };
    const options = { indexes: ["phase"], shardSeparator: parts.shardSeparator };
    const declaration = {
      state, event: event.extend({ ...progress }), api, queries, internal, responses, ...options,
    };
    super(name, declaration as unknown as RunDeclaration<W>);
  }

  /** @internal No schema has `undone`, because adding it would force a new version on each app. */
  override decodeResult(name: string, json: unknown, decode: (known: unknown) => unknown): unknown {
    if (name !== "status") return decode(json);
    const { undone, ...known } = json as { undone?: boolean };
    return undone ? { ...decode(known) as object, undone } : decode(json);
  }

  /** @internal The server adds the further fields to the registered type. */
  override decodeEvent(json: unknown): RunEvent {
    const { step, attempt, data } = json as RunEvent;
    const known = super.decodeEvent(json) as RunEvent;
    return step ? { ...known, step, attempt, data: readUntyped(data) } : known;
  }
}

/** Declares a workflow type. `app.workflow` adds its function, and `client.workflow` starts it. */
export function workflow<const W extends WorkflowDeclaration>(name: string, parts: W): Workflow<W> {
  return new Workflow(name, parts);
}
