// Lets any code find the workflow or the attempt that has called it.

import type { WorkflowDeclaration } from "../../declarations/workflow.js";
import { origin, type RunScope, type UndoAttempt } from "../../handler/origin.js";
import type { WorkflowContext } from "../context.js";

export function currentScope(): RunScope | undefined {
  const scope = origin.getStore();
  return scope && "rejected" in scope ? scope : undefined;
}

/**
 * The attempt of the step whose function is running. Throws outside a step. In an undo or cleanup
 * step, `T` is the result of its step.
 *
 * @example
 * const charge = (cents: number) => cards.charge(cents, { idempotencyKey: attempt().key });
 */
export function attempt<T = unknown>(): UndoAttempt<T> {
  const current = origin.getStore()?.attempt?.given();
  if (!current) throw new Error("attempt() works only in the function of a step");
  return current as UndoAttempt<T>;
}

/**
 * The `w` of the workflow whose function is running. Undefined elsewhere, also in a step.
 *
 * @example
 * if (!currentWorkflow()?.isReplaying) metrics.count("orders");
 */
export function currentWorkflow(): WorkflowContext<WorkflowDeclaration> | undefined {
  return currentScope()?.workflow as WorkflowContext<WorkflowDeclaration> | undefined;
}
