// Turns a workflow into the actor types that a worker serves.

import * as z from "zod";
import { actor, type Actor } from "../declarations/actor.js";
import type { Handler } from "../handler/context.js";
import { effectRequest, stepTypeOf, type WorkflowCode } from "../workflow/code.js";
import type { Implementation } from "./turn.js";

/**
 * A workflow's actor types: its runs, and the actors that run the effects of the released engine.
 * Only that engine gets ordinary turns, so the first of them loads it.
 */
export function implementWorkflow(code: WorkflowCode): Implementation[] {
  let loaded: ReadonlyMap<string, Handler>[] | undefined;
  const implement = (type: Actor, index: number): Implementation => {
    const names = [...type.messages.keys(), ...type.responses.keys()];
    const handlers = new Map(names.map((name): [string, Handler] => [name, async (c, input) => {
      loaded ??= (await import("../workflow/released/handlers.js")).handlersOf(code);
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
