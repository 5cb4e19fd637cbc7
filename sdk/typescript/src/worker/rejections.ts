// Logs a rejection that nobody awaits with the handler that made it, and keeps the worker alive.

import { AsyncLocalStorage, createHook } from "node:async_hooks";
import { inspect } from "node:util";
import type { Awaited } from "../client/guard.js";
import { Reject, StepUncertain } from "../errors.js";
import type { UndoAttempt } from "../workflow/context.js";
import type { ItemContext } from "./context.js";
import { describe } from "./location.js";
import { escapingLogger } from "./log.js";

export interface Origin {
  readonly c: ItemContext;
  readonly type: string;
  readonly app?: Pick<Awaited, "base" | "endpoints">;
  /** These two are set while the earlier engine runs the function of a step. */
  readonly step?: string;
  readonly attempt?: { given(): UndoAttempt<unknown> };
  /** A workflow may await a failed branch only days later. */
  readonly isReplay?: boolean;
}

/** The function of a live run, or one of its attempts. */
export interface RunScope {
  readonly rejected: (reason: unknown, promise: Promise<unknown>) => void;
  /** The code is starting a timer or I/O. */
  readonly noteResource?: () => void;
  readonly isShielded?: boolean;
  /** Tells the shields around the code that it has started a step. */
  readonly noteStep?: () => void;
  /** The function's `w`. */
  readonly workflow?: object;
  readonly attempt?: {
    given(): UndoAttempt<unknown>;
    readonly nowMs: number;
    random(): number;
    /** The action has done something that no retry can repair. */
    misuse(error: Error): void;
  };
}

export const origin = new AsyncLocalStorage<Origin | RunScope>();
let workers = 0;

const CREATOR = Symbol("troupe");
type Marked = { [CREATOR]?: Origin | RunScope };

/**
 * A rejection is reported in the context of the code that has called `reject`, such as the socket
 * of a connection pool. So each promise notes where it was made. Bun and Deno do not call this.
 */
const hook = /* @__PURE__ */ createHook({
  init(_, type, __, resource: Marked) {
    const from = type === "PROMISE" && origin.getStore();
    if (from) resource[CREATOR] = from;
  },
});

/** For a promise whose rejection is being reported. */
export function originOf(promise: Promise<unknown>): Origin | RunScope | undefined {
  return (promise as Marked)[CREATOR] ?? origin.getStore();
}

/** Whether Node.js would end the process for a rejection, if it had no listener. */
function isFatal(): boolean {
  const flags = `${process.execArgv.join(" ")} ${process.env.NODE_OPTIONS}`;
  return process.listenerCount("unhandledRejection") === 1 &&
    !/--unhandled-rejections[= ](none|warn)/.test(flags);
}

/** Without a listener, Node.js warns of a branch that a workflow awaits late. */
function ignore(): void {}

export function report(reason: unknown, promise: Promise<unknown>): void {
  const from = originOf(promise);
  if (from && "rejected" in from) return from.rejected(reason, promise);
  const isFailedStep = reason instanceof Reject || reason instanceof StepUncertain;
  if (from && !(from.isReplay && isFailedStep)) {
    const { c, type, step = `${type}.${c.item.name} of ${JSON.stringify(c.key)}` } = from;
    c.log.error(`troupe: ${step} did not await a promise that was rejected: ${inspect(reason)}`);
    if (reason instanceof Reject && c.hasCommitted) {
      c.failTest?.(new Error(`${step} has succeeded, because it did not await a promise that ` +
        `was rejected: ${describe(reason)}`));
    }
  } else if (!from && isFatal()) {
    // Bun forgets where some promises were made, so this may be a branch that is awaited later.
    if (!process.versions.bun) throw reason;
    escapingLogger().error(
      `troupe: nothing has awaited a promise that was rejected: ${inspect(reason)}`);
  }
}

/** Returns the function to call when the worker has stopped. */
export function watchRejections(): () => void {
  if (workers++ === 0) {
    hook.enable();
    process.on("unhandledRejection", report).on("rejectionHandled", ignore);
  }
  return () => {
    if (--workers > 0) return;
    hook.disable();
    process.off("unhandledRejection", report).off("rejectionHandled", ignore);
  };
}
