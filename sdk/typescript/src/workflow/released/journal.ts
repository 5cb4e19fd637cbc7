// What a run stores, as JSON text in its field `journal`. Values in it are JSON text themselves.
// Every result, signal and cancellation gets the next number when it arrives: its `order`.

export const STEPS_MAX = 1000;
/** Below the limit of an actor's state, by enough for its other fields. */
const BYTES_MAX = 1024 * 1024 - 16 * 1024;
/** Kept free for the end of each pending step. */
const PENDING_STEP_BYTES = 200;

export interface Arrival {
  order: number;
  timeMs: number;
}

export interface Outcome {
  /** `abandoned`: a deadline whose wait is over. */
  state: "completed" | "failed" | "uncertain" | "abandoned";
  /** The result or the error. */
  text: string;
}

/** What the code asks for. It must be the same in every replay. */
export interface StepRequest {
  kind: "call" | "send" | "effect" | "child" | "signal" | "sleep";
  name: string;
  /** The receiver or child. */
  to?: { type: string; key: string };
  args?: string;
}

export interface StepRecord extends StepRequest {
  startedMs: number;
  dueMs?: number;
  end?: Arrival & Outcome;
  /** The earlier end of an effect that `resume` has retried. Races keep using it. */
  place?: Arrival;
  /** An effect whose request is still to be sent. */
  isUnsent?: boolean;
  /** A child that is a live run. */
  isLive?: boolean;
}

/** The step that has started a child. */
export interface Parent {
  type: string;
  key: string;
  journal: string;
  step: number;
}

/** What a replay needs. */
export interface History {
  /** Differs for each start and restart, so that late results of an earlier one are ignored. */
  id: string;
  input: string;
  beganMs: number;
  /** By number, from 1. */
  steps: (StepRecord | null)[];
  signals: (Arrival & { name: string; text: string })[];
  cancellation?: Arrival;
}

export interface Journal extends History {
  steps: StepRecord[];
  startedMs: number;
  endedMs?: number;
  /** Only after a restart. */
  firstInput?: string;
  parent?: Parent;
  arrivals: number;
  /** `arrivals` at the last replay that counted, or -1. Log lines up to there were written. */
  replayed: number;
  /** The numbers of the steps that the run waits for. Empty before the first replay. */
  waiting: number[];
  result?: string;
}

export function fits(journal: Journal): boolean {
  const pending = journal.steps.reduce((count, step) => count + (step.end ? 0 : 1), 0);
  return Buffer.byteLength(JSON.stringify(journal)) + pending * PENDING_STEP_BYTES <= BYTES_MAX;
}

export function targetOf({ to }: StepRequest): string {
  return to ? `${to.type}/${to.key}` : "";
}

/** Such as "call hold to Seat/a1". */
export function describeRequest(step: StepRequest): string {
  if (step.kind === "child") return `child ${targetOf(step)}`;
  return `${step.kind}${step.name && ` ${step.name}`}${step.to ? ` to ${targetOf(step)}` : ""}`;
}
