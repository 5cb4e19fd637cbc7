// The earlier workflow engine. It only finishes the runs of app versions that were first registered
// before 0.3.0, and gets no new features. For today's engine, start with ../live/execution.ts.
//
// Here the server knows nothing of workflows. A run is an ordinary actor, whose state has its whole
// history as JSON (journal.ts). Each message, such as a signal or a step's result, is added to that
// history (run.ts). The workflow's function is then called again from its start, and its earlier
// steps return their recorded results (replay.ts). Where it must wait, the handler ends, and sends
// the new steps as messages. The function of a step runs in a second actor, which replays the
// history to find it (effects.ts).
//
// This file has the handlers of those two actor types.

import { Reject } from "../../errors.js";
import type { Handler, ItemContext, Response } from "../../handler/context.js";
import { shorten, writeJson } from "../../values/json.js";
import { outcomeWith, type WorkflowCode } from "../code.js";
import { effectHandlersOf } from "./effects.js";
import type { Outcome, Parent, StepRecord } from "./journal.js";
import { statusOf, stepsOf } from "./reports.js";
import { reportEnd, Run, type RunState } from "./run.js";

interface ChildEnd {
  journal: string;
  step: number;
  failed: boolean;
  text: string;
}

/** Undefined if the response ends nothing: a child of this engine reports its own end. */
function outcomeOf({ kind, isLive }: StepRecord, response: Response<unknown>): Outcome | undefined {
  if (!response.ok) {
    const isUncertain = kind === "effect" || response.error.code === "outcome_unknown";
    return { state: isUncertain ? "uncertain" : "failed", text: shorten(response.error.message) };
  }
  if (kind === "effect") return response.value as Outcome;
  return kind === "call" || isLive ? outcomeWith(response.value, writeJson) : undefined;
}

export function handlersOf(code: WorkflowCode): Map<string, Handler>[] {
  const { type } = code;
  const textOf = (name: string, params: unknown): string =>
    type.message(name, "api").params.write(params);
  const nameOf = (c: ItemContext): string => `run ${type.name}/${c.key}`;
  const unfinished = (c: ItemContext): Run => {
    const run = Run.load(code, c);
    if (!run) throw new Reject(`${nameOf(c)} has not been started`);
    if (run.hasEnded) throw new Reject(`${nameOf(c)} has already ${(c.state as RunState).phase}`);
    return run;
  };

  const handlers: Record<string, (c: ItemContext, input: never) => unknown> = {
    start(c, input: unknown) {
      const run = Run.load(code, c);
      const text = textOf("start", input);
      if (!run) return Run.start(code, c, text);
      if (run.hasFirstInput(text)) return;
      throw new Reject(`${nameOf(c)} was started with another input; use another key`);
    },
    cancel: (c) => unfinished(c).cancel(),
    resume: (c) => unfinished(c).resume(),
    status: (c) => statusOf(code, c.state as RunState),
    steps: (c, { from, limit }: { from: number; limit: number }) =>
      stepsOf(c.state as RunState, from, limit),

    troupe_response(c, response: Response<unknown>) {
      const [id = "", number] = response.tag.split(":");
      return Run.load(code, c)?.settle(id, Number(number), (step) => outcomeOf(step, response));
    },
    troupe_wake: (c) => Run.load(code, c)?.wake(),
    troupe_start_child(c, { input, parent }: { input: string; parent: Parent }) {
      if (!Run.load(code, c)) return Run.start(code, c, input, parent);
      throw new Reject(`${nameOf(c)} already exists; give the child another key`);
    },
    troupe_cancel_child(c, parent: Parent) {
      const run = Run.load(code, c);
      if (run?.isChildOf(parent) && !run.hasEnded) return run.cancel();
    },
    troupe_check_child(c, parent: Parent) {
      const run = Run.load(code, c);
      if (run?.isChildOf(parent)) run.reportToParent();
      else reportEnd(c, parent, true, `${nameOf(c)} was deleted`);
    },
    troupe_child_ended(c, { journal, step, failed, text }: ChildEnd) {
      const state = failed ? "failed" : "completed";
      return Run.load(code, c)?.settle(journal, step, () => ({ state, text }));
    },
  };
  for (const name of Object.keys(type.parts.signals ?? {})) {
    handlers[name] = (c, value: unknown) => unfinished(c).signal(name, textOf(name, value));
  }

  return [new Map(Object.entries(handlers as Record<string, Handler>)), effectHandlersOf(code)];
}
