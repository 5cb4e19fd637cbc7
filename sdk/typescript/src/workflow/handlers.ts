// A workflow as two actor types: its runs, and the actors that run their effects.

import type { Actor } from "../actor.js";
import { Reject } from "../errors.js";
import { shorten, writeJson } from "../values/json.js";
import type { ItemContext, Response } from "../worker/context.js";
import type { Handler, Implementation } from "../worker/turn.js";
import { implementEffects } from "./effects.js";
import type { Outcome, Parent, StepRecord } from "./journal.js";
import type { WorkflowCode } from "./replay.js";
import { statusOf, stepsOf } from "./reports.js";
import { Run, type RunState } from "./run.js";

interface StepOfRun {
  journal: string;
  step: number;
}

/** Undefined if the response ends nothing: a child that has started reports its own end. */
function outcomeOf(kind: StepRecord["kind"], response: Response<unknown>): Outcome | undefined {
  if (!response.ok) {
    const isUncertain = kind === "effect" || response.error.code === "outcome_unknown";
    return { state: isUncertain ? "uncertain" : "failed", text: shorten(response.error.message) };
  }
  if (kind === "effect") return response.value as Outcome;
  return kind === "call" ? { state: "completed", text: writeJson(response.value) } : undefined;
}

export function implementWorkflow(code: WorkflowCode): Implementation[] {
  const { type } = code;
  const textOf = (name: string, params: unknown): string =>
    type.message(name, "api").params.write(params);
  const unfinished = (c: ItemContext): Run => {
    const run = Run.load(code, c);
    if (!run) throw new Reject("the run has not started");
    if (run.hasEnded) throw new Reject("the run has ended");
    return run;
  };

  const handlers: Record<string, (c: ItemContext, input: never) => unknown> = {
    start(c, input: unknown) {
      const run = Run.load(code, c);
      const text = textOf("start", input);
      if (!run) return Run.start(code, c, text);
      if (!run.hasFirstInput(text)) throw new Reject("the run was started with another input");
    },
    cancel: (c) => unfinished(c).cancel(),
    resume: (c) => unfinished(c).resume(),
    status: (c) => statusOf(code, c.state as RunState),
    steps: (c, { from, limit }: { from: number; limit: number }) =>
      stepsOf(c.state as RunState, from, limit),

    troupe_response(c, response: Response<unknown>) {
      const [id = "", number] = response.tag.split(":");
      const run = Run.load(code, c);
      const step = run?.journal.steps[Number(number) - 1];
      const outcome = step && outcomeOf(step.kind, response);
      return outcome && run?.settle(id, Number(number), outcome);
    },
    troupe_start_child(c, { input, parent }: { input: string; parent: Parent }) {
      if (Run.load(code, c)) throw new Reject(`${type.name}/${c.key} has already been started`);
      return Run.start(code, c, input, parent);
    },
    troupe_cancel_child(c, { journal, step }: StepOfRun) {
      const run = Run.load(code, c);
      const parent = run?.journal.parent;
      if (parent?.journal === journal && parent.step === step && !run?.hasEnded) {
        return run?.cancel();
      }
    },
    troupe_child_ended: (c, ended: StepOfRun & { failed: boolean; text: string }) =>
      Run.load(code, c)?.settle(ended.journal, ended.step,
        { state: ended.failed ? "failed" : "completed", text: ended.text }),
    troupe_wake: (c, { journal, step }: StepOfRun) =>
      Run.load(code, c)?.settle(journal, step, { state: "completed", text: "null" }),
    troupe_continue: (c) => Run.load(code, c)?.advance(),
    troupe_expire(c) {
      if (Run.load(code, c)?.hasEnded) c.destroy();
    },
  };
  for (const name of Object.keys(type.parts.signals ?? {})) {
    handlers[name] = (c, value: unknown) => unfinished(c).signal(name, textOf(name, value));
  }

  const runs: Implementation = {
    type: type as unknown as Actor,
    handlers: new Map(Object.entries(handlers as Record<string, Handler>)),
    location: code.location,
  };
  return [runs, implementEffects(code)];
}
