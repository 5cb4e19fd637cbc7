// The results of a run's queries `status` and `steps`.

import { DEADLINE, resultCodec, type WorkflowCode } from "../code.js";
import { targetOf, type Journal, type StepRecord } from "./journal.js";
import type { RunState } from "./run.js";

const SHOWN_STEPS_MAX = 100;
const SHOWN_BYTES_MAX = 4096;

function journalOf(state: RunState): Journal | undefined {
  return state.journal ? (JSON.parse(state.journal) as Journal) : undefined;
}

function heading(step: StepRecord, number: number): object {
  const { kind, name, dueMs } = step;
  return { number, kind, name, target: targetOf(step), due_ms: dueMs ?? null };
}

function isLong(text: string | undefined): boolean {
  return text !== undefined && Buffer.byteLength(text) > SHOWN_BYTES_MAX;
}

function shown(text: string | undefined): string | null {
  return text === undefined || text === "null" || isLong(text) ? null : text;
}

export function statusOf({ type }: WorkflowCode, state: RunState): object {
  const journal = journalOf(state);
  const schema = type.parts.result;
  const waiting = state.phase === "running" ? (journal?.waiting ?? []) : [];
  return {
    phase: state.phase,
    version: state.version,
    result: schema && journal?.result ? resultCodec(schema).decodeText(journal.result) : null,
    error: state.error,
    cancel_requested: journal?.cancellation !== undefined,
    started_ms: journal?.startedMs ?? null,
    ended_ms: journal?.endedMs ?? null,
    steps: journal?.steps.length ?? 0,
    queued_signals: journal?.signals.length ?? 0,
    waiting_for: waiting.slice(0, SHOWN_STEPS_MAX)
      .map((number) => heading(journal?.steps[number - 1] as StepRecord, number)),
  };
}

/** A sleep or signal is abandoned when the run ends, and a signal also with its deadline. */
function progressOf(
  { kind, end }: StepRecord, number: number, journal: Journal,
): { state: string; timeMs?: number } {
  if (end) return end;
  const next = journal.steps[number];
  const hasDeadline = kind === "signal" && next?.kind === "sleep" && next.name === DEADLINE;
  if (hasDeadline && next.end && !journal.waiting.includes(number)) {
    return { state: "abandoned", timeMs: next.end.timeMs };
  }
  const isAbandoned = (kind === "sleep" || kind === "signal") && journal.endedMs !== undefined;
  return { state: isAbandoned ? "abandoned" : "pending" };
}

export function stepsOf(state: RunState, from: number, limit: number): object {
  const journal = journalOf(state);
  if (!journal) return { input: null, next: null, steps: [] };
  const steps = journal.steps.slice(from - 1, from - 1 + limit).map((step, index) => {
    const { end, startedMs } = step;
    const args = step.kind === "sleep" ? undefined : step.args;
    const result = end?.state === "completed" ? end.text : undefined;
    const { state, timeMs } = progressOf(step, from + index, journal);
    return {
      ...heading(step, from + index),
      state,
      started_ms: startedMs,
      // A signal may have arrived before its step started.
      ended_ms: timeMs === undefined ? null : Math.max(timeMs, startedMs),
      arguments: shown(args),
      result: shown(result),
      error: end && end.state !== "completed" ? end.text : "",
      truncated: isLong(args) || isLong(result),
    };
  });
  const next = from + limit <= journal.steps.length ? from + limit : null;
  return { input: shown(journal.input), next, steps };
}
