// Logs a rejection that nobody awaits with the handler that made it, and keeps the worker alive.

import { AsyncLocalStorage } from "node:async_hooks";
import { inspect } from "node:util";
import type { Awaited } from "../client/guard.js";
import { Reject, StepUncertain } from "../errors.js";
import type { ItemContext } from "./context.js";
import { describe } from "./location.js";

export interface Origin {
  readonly c: ItemContext;
  readonly type: string;
  readonly app?: Pick<Awaited, "base" | "endpoints">;
  /** Set while the function of a step runs. */
  readonly step?: string;
  /** A workflow may await a failed branch only days later. */
  readonly isReplay?: boolean;
}

/** The function of a live run, or one of its attempts. */
export interface RunScope {
  readonly rejected: (reason: unknown, promise: Promise<unknown>) => void;
  /** That promise has got a handler after all. */
  readonly handled?: (promise: Promise<unknown>) => void;
  /** The code is starting a timer or I/O. */
  readonly noteResource?: () => void;
  readonly isShielded?: boolean;
  readonly attempt?: {
    readonly nowMs: number;
    random(): number;
    /** The action has done something that no retry can repair. */
    misuse(error: Error): void;
  };
}

export const origin = new AsyncLocalStorage<Origin | RunScope>();
const scopes = new WeakMap<Promise<unknown>, RunScope>();
let workers = 0;

/** Whether Node.js would end the process for a rejection, if it had no listener. */
function isFatal(): boolean {
  const flags = `${process.execArgv.join(" ")} ${process.env.NODE_OPTIONS}`;
  return process.listenerCount("unhandledRejection") === 1 &&
    !/--unhandled-rejections[= ](none|warn)/.test(flags);
}

function retract(promise: Promise<unknown>): void {
  scopes.get(promise)?.handled?.(promise);
}

export function report(reason: unknown, promise: Promise<unknown>): void {
  const from = origin.getStore();
  if (from && "rejected" in from) {
    scopes.set(promise, from);
    return from.rejected(reason, promise);
  }
  const isFailedStep = reason instanceof Reject || reason instanceof StepUncertain;
  if (from && !(from.isReplay && isFailedStep)) {
    const { c, type, step = `${type}.${c.item.name} of ${JSON.stringify(c.key)}` } = from;
    c.log.error(`troupe: ${step} did not await a promise that was rejected: ${inspect(reason)}`);
    if (reason instanceof Reject && c.hasCommitted) {
      c.failTest?.(new Error(`${step} has succeeded, because it did not await a promise that ` +
        `was rejected: ${describe(reason)}`));
    }
  } else if (!from && isFatal()) {
    throw reason;
  }
}

/** Returns the function to call when the worker has stopped. */
export function watchRejections(): () => void {
  if (workers++ === 0) process.on("unhandledRejection", report).on("rejectionHandled", retract);
  return () => {
    if (--workers === 0) process.off("unhandledRejection", report).off("rejectionHandled", retract);
  };
}
