// "troupe": everything that a worker needs, and the client.

export * from "./client/index.js";
export { Cancelled, Reject, Retry, StepFailed, StepUncertain } from "./errors.js";
export { App, type ActorOptions, type AppOptions, type Handlers } from "./worker/app.js";
export type { Context, Logger, QueryContext, Response, Schedule } from "./worker/context.js";
export type { Worker, WorkerOptions } from "./worker/worker.js";
export type { Attempt, RetryOptions, Step, WorkflowContext } from "./workflow/context.js";
