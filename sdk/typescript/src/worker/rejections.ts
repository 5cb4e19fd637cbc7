// Logs a rejection that nobody awaits with the handler that made it, and keeps the worker alive.

import { AsyncLocalStorage } from "node:async_hooks";
import { inspect } from "node:util";
import { Reject, StepUncertain } from "../errors.js";
import type { ItemContext } from "./context.js";

export interface Origin {
  readonly c: ItemContext;
  readonly type: string;
  /** Set while the function of a step runs. */
  readonly step?: string;
  /** A workflow may await a failed branch only days later. */
  readonly isReplay?: boolean;
}

export const origin = new AsyncLocalStorage<Origin>();
let workers = 0;

/** Whether Node.js would end the process for a rejection, if it had no listener. */
function isFatal(): boolean {
  const flags = `${process.execArgv.join(" ")} ${process.env.NODE_OPTIONS}`;
  return process.listenerCount("unhandledRejection") === 1 &&
    !/--unhandled-rejections[= ](none|warn)/.test(flags);
}

function report(reason: unknown): void {
  const from = origin.getStore();
  const isFailedStep = reason instanceof Reject || reason instanceof StepUncertain;
  if (from && !(from.isReplay && isFailedStep)) {
    const { c, type, step = `${type}.${c.item.name} of ${JSON.stringify(c.key)}` } = from;
    c.log.error(`troupe: ${step} did not await a promise that was rejected: ${inspect(reason)}`);
  } else if (!from && isFatal()) {
    throw reason;
  }
}

/** Returns the function to call when the worker has stopped. */
export function watchRejections(): () => void {
  if (workers++ === 0) process.on("unhandledRejection", report);
  return () => {
    if (--workers === 0) process.off("unhandledRejection", report);
  };
}
