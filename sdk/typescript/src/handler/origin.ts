// Tells any code which handler, workflow function or attempt it runs for. Independent of how those
// are run.

import { AsyncLocalStorage } from "node:async_hooks";
import type { Awaited } from "../client/guard.js";
import type { Logger } from "./log.js";
import type { Item } from "./protocol.js";

/** One attempt of a step's function, which gets it from `attempt()`. */
export interface Attempt {
  /**
   * The same for all attempts of this step, also after `resume`. Pass it to external systems. After
   * a restore or rescue, it stays if the run's start has survived and the request is the same.
   */
  readonly key: string;
  /** From 1. */
  readonly number: number;
  /** Aborted at the step's timeout, by `step.cancel`, and when the run is stopped or terminated. */
  readonly signal: AbortSignal;
  /** Sends an event to the run's watchers, such as progress. It is not part of the journal. */
  readonly publish: (value: unknown) => void;
}

/** One attempt of an undo or cleanup step. */
export interface UndoAttempt<T> extends Attempt {
  /** The `key` that the undone action got, or "" for a call or child. */
  readonly undoneKey: string;
  /** Of the undone step. Undefined if its outcome is unknown. */
  readonly result: T | undefined;
}

/** One run of a handler, as the work that it has started sees it. */
export interface HandlerRun {
  readonly key: string;
  readonly item: Item;
  readonly log: Logger;
  /** Why actions are not possible at the moment. */
  readonly closed: string | undefined;
  readonly hasEnded: boolean;
  readonly hasCommitted: boolean;
  /** Set in a simulation. */
  failTest: ((error: Error) => void) | undefined;
  /** Differs after a change of the state or of a row. */
  fingerprint(): string;
  reportLate(what: string): void;
}

export interface Origin {
  readonly c: HandlerRun;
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
