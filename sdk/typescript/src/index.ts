// "troupe": everything that a worker needs, and the client.

export * from "./client/index.js";
export { Reject, Retry, RunCancelled, StepFailed, StepTimeout, StepUncertain } from "./errors.js";
export {
  App, type ActorOptions, type AppOptions, type Handlers, type WorkflowOptions,
} from "./worker/app.js";
export type { Context, Logger, QueryContext, Response, Schedule } from "./worker/context.js";
export type { ScanOptions } from "./worker/rows.js";
export type { ReadonlyTable, Table } from "./worker/tables.js";
export type { Worker, WorkerOptions } from "./worker/worker.js";
export type {
  Attempt, BaseStep, ErrorClass, FunctionStep, Limit, OtherRun, RetryOptions,
  Step, StepOptions, StepStarter, UndoAttempt, WorkflowContext,
} from "./workflow/context.js";
export { attempt, currentWorkflow } from "./workflow/live/scope.js";
