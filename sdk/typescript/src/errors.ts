// The errors that users throw or catch.

/** An error from the cluster. `code` is one of those in docs/reference/errors.md. */
export class TroupeError extends Error {
  override name = "TroupeError";
  /** Set if a watch failed at an event that is too large: the cursor after that event. */
  declare cursor?: string;
  /** Tells refusals apart, such as "rejected" and "handler_failed". Not every error has one. */
  declare reason?: string;

  constructor(
    readonly code: string, message: string, options?: ErrorOptions & { reason?: string },
  ) {
    super(message, options);
    if (options?.reason) this.reason = options.reason;
  }
}

/** Rejects a message and discards the handler's changes. In a step, fails the step at once. */
export class Reject extends Error {
  override name = "Reject";
}

/** A rejection that callers get with another code than `refused`. */
export class CodedReject extends Reject {
  constructor(readonly code: "invalid_argument" | "too_large", message: string) {
    super(message);
  }
}

/** Discards the handler's changes, and runs it again after a pause. Later messages wait. */
export class Retry extends Error {
  override name = "Retry";

  constructor(readonly afterMs = 1000) {
    super(`retry after ${afterMs} ms`);
    if (!(afterMs >= 0 && afterMs <= 86_400_000)) {
      throw new RangeError(`the pause of a Retry must be from 0 ms to 24 hours, not ${afterMs}`);
    }
  }
}

/** A value does not match its schema. The message names the field. */
export class InvalidValue extends TypeError {
  override name = "InvalidValue";

  constructor(readonly problem: string, readonly path: readonly PropertyKey[] = []) {
    super(path.length > 0 ? `${path.map(String).join(".")}: ${problem}` : problem);
  }
}

/** A workflow's step was rejected. If nothing catches this or any Reject, the run has failed. */
export class StepFailed extends Reject {
  override name = "StepFailed";
}

/** What a cancellation throws in a stored run of the rule "interrupt". Also a RunCancelled. */
export class Interrupted extends StepFailed {
  override name = "Cancelled"; // The run may have passed it to a step.

  constructor() {
    super("the run was cancelled");
  }
}

/** The run was cancelled. It is undone and fails, even if its function catches this. */
export class RunCancelled extends Error {
  override name = "RunCancelled";

  constructor() {
    super("the run was cancelled");
  }

  static override [Symbol.hasInstance](value: unknown): boolean {
    return super[Symbol.hasInstance](value) ||
      (this === RunCancelled && value instanceof Interrupted);
  }
}

/** The deadline of `within` came first. If nothing catches this, the run is stuck. */
export class StepTimeout extends Error {
  override name = "StepTimeout";
}

/**
 * A step has reached a retry limit that you have set, so it may or may not have run. If nothing
 * catches this, the run is stuck. Otherwise the step's undo step runs when the function ends.
 */
export class StepUncertain extends Error {
  override name = "StepUncertain";
}

export function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause instanceof Error ? `${error.message}: ${error.cause.message}` : error.message;
}
