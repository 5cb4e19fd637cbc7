// "troupe": everything that a worker needs, and the client.

export * from "./client/index.js";
export { Reject, Retry, RunCancelled, StepFailed, StepTimeout, StepUncertain } from "./errors.js";
export type { Context, QueryContext, Response, Schedule } from "./handler/context.js";
export type { Logger } from "./handler/log.js";
export type { Attempt, UndoAttempt } from "./handler/origin.js";
export type { ScanOptions } from "./handler/rows.js";
export type { ReadonlyTable, Table } from "./handler/tables.js";
export {
  App, type ActorOptions, type AppOptions, type Handlers, type WorkflowOptions,
} from "./worker/app.js";
export type { Worker, WorkerOptions } from "./worker/worker.js";
export type {
  BaseStep, ErrorClass, FunctionStep, Limit, OtherRun, RetryOptions, Step, StepOptions, StepStarter,
  WorkflowContext,
} from "./workflow/context.js";
export { attempt, currentWorkflow } from "./workflow/live/scope.js";
