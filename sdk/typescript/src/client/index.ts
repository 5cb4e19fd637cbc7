// "troupe/client": declarations and the client. It needs only Zod and fetch, so browsers run it.

export type { ConnectionOptions } from "../connection.js";
export {
  actor, type Actor, type ActorDeclaration, type MessageDeclaration,
} from "../declarations/actor.js";
export {
  workflow, type RunEvent, type Status, type Workflow, type WorkflowDeclaration,
} from "../declarations/workflow.js";
export { InvalidValue, TroupeError } from "../errors.js";
export { double, retired } from "../values/formats.js";
export {
  type Action, Client, type ClientOptions, type IssuedToken, type IssueOptions, type ListOptions,
  type Permission, type SignUpOptions,
} from "./client.js";
export type {
  ActorRef, CallOptions, Observed, StartOptions, WatchOptions, WorkflowRef,
} from "./ref.js";
export type { RequestOptions } from "./transport.js";
