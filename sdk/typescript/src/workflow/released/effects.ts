// Runs the function of a step in an actor of its own, so that it does not block its run.

import { Reject, Retry } from "../../errors.js";
import type { Handler, ItemContext } from "../../handler/context.js";
import { describe } from "../../handler/location.js";
import { origin, type UndoAttempt } from "../../handler/origin.js";
import { shorten } from "../../values/json.js";
import {
  findListed, HOUR_MS, LATE_MS, outcomeWith, type EffectRequest, type WorkflowCode,
} from "../code.js";
import type { History, Journal, Outcome } from "./journal.js";
import { Replay, unavailable, type Effect } from "./replay.js";

/** The part of a journal that leads to its effects: pending steps have decided nothing. */
export function historyOf({ id, input, beganMs, cancellation, steps }: Journal): string {
  const ended = steps.map((step) => (step.end || step.place ? step : null));
  while (ended.at(-1) === null) ended.pop();
  const history: History = { id, input, beganMs, cancellation, steps: ended, signals: [] };
  return JSON.stringify(history);
}

function attemptOf(c: ItemContext): UndoAttempt<unknown> {
  return {
    key: c.key,
    number: c.attempt,
    get signal() { return c.signal; },
    publish: unavailable("publish"),
    undoneKey: "",
    result: undefined,
  };
}

async function attempt(c: ItemContext, effect: Effect, label: string): Promise<Outcome> {
  const { action, options, encode } = effect;
  const { retries = Infinity, retryDelayMinMs = 1000, retryDelayMaxMs = 600_000 } = options;
  const { retryPeriodMs = 12 * HOUR_MS } = options;
  const ageMs = c.now.getTime() - c.item.time_ms;
  if (ageMs > retryPeriodMs + LATE_MS) {
    return { state: "uncertain", text: "it is too old for another attempt" };
  }
  if (c.attempt > retries + 1) {
    return { state: "uncertain", text: `attempt ${c.attempt - 1} timed out or was lost` };
  }
  let value: unknown;
  try {
    value = await action();
  } catch (error) {
    const isListed = !(error instanceof Retry) && findListed(error, options.rejects) !== undefined;
    if (error instanceof Reject || isListed) {
      return { state: "failed", text: shorten(String((error as Error).message ?? "")) };
    }
    if (c.signal.aborted) throw error;
    const text = shorten(`attempt ${c.attempt} failed: ${describe(error)}`);
    if (c.attempt > retries || ageMs >= retryPeriodMs) return { state: "uncertain", text };
    if (error instanceof Retry) throw error;
    c.log.warn(`troupe: ${label}: ${text}`);
    const delayMs = retryDelayMinMs * 2 ** Math.min(c.attempt - 1, 40);
    throw new Retry(Math.min(delayMs, retryDelayMaxMs, 24 * HOUR_MS));
  }
  return outcomeWith(value, encode);
}

export function effectHandlersOf(code: WorkflowCode): Map<string, Handler> {
  const run = async (c: ItemContext, request: EffectRequest): Promise<Outcome> => {
    let outcome: Promise<Outcome> | undefined;
    const found = (effect: Effect): void => {
      if (effect.name !== request.name) return;
      const label = `step ${effect.name} of ${code.type.name} ${JSON.stringify(request.run)}`;
      const from = { c, type: code.type.name, step: label, attempt: { given: () => attemptOf(c) } };
      outcome = origin.run(from, attempt, c, effect, label);
      outcome.catch(() => undefined);  // It may fail before it is awaited below.
    };
    const ending = await new Replay(code, JSON.parse(request.history) as History, {
      key: request.run,
      version: request.version,
      nowMs: 0,
      find: { number: request.step, found },
    }).play();
    const reason = ending.kind === "stuck" ? ending.text : "the code no longer starts this step";
    return outcome ?? { state: "uncertain", text: shorten(reason) };
  };
  return new Map([["run", run as Handler]]);
}
