// One command or query, and its attempts in batches.
//
// A command without the user's key gets a lane. It changes to a generated key where lanes are not
// offered, but only if none of its attempts in the lane can have run.
//
// Once a request is sent, only a node's own response proves that it has not run. After any other,
// the outcome stays unknown until the command's result arrives.

import { errorOf, ForeignError } from "../connection.js";
import { TroupeError } from "../errors.js";
import { Batches, type Result, type Sendable } from "./batches.js";
import { CALL_MS_MAX, couldRun, type Lane } from "./lanes.js";
import type { Network } from "./network.js";
import { wasNotSent } from "./not-sent.js";

const STALE_POSITION = 428;
const NO_LANE = 501;
const NO_LANE_MS = 10_000;
/** Of one attempt. */
const REPEATS_MAX = 16;
const MEMBERS: Record<string, string> =
  { "Prefer": "prefer", "Idempotency-Key": "idempotency_key", "traceparent": "traceparent" };

export interface CallRequest {
  /** With the key in it, even if that is "." or "..". */
  callPath: string;
  body: string;
  /** Belongs to the call, which may add a key. */
  headers: Record<string, string>;
  isCommand: boolean;
  waitMs?: number;
  signal?: AbortSignal;
}

/** What the calls of one client share. */
export class Caller {
  readonly batches: Batches;
  keysUntilMs = -Infinity;
  /** A node has said that the app has a group for each tenant. */
  hasTenants = false;

  constructor(readonly network: Network) {
    this.batches = new Batches(network);
  }
}

export class Call implements Sendable {
  members = "";
  lane: Lane | undefined;
  tenant = "";
  positions: number[] | undefined;
  readonly waitMs: number;
  readonly signal: AbortSignal | undefined;
  readonly #caller: Caller;
  readonly #request: CallRequest;
  readonly #deadline: number;
  /** In its lane. */
  #mayHaveRun = false;
  #isUnknown = false;

  constructor(caller: Caller, request: CallRequest, nowMs: number, timeoutMs: number) {
    this.#caller = caller;
    this.#request = request;
    this.#deadline = nowMs + timeoutMs;
    this.waitMs = request.waitMs ?? 0;
    this.signal = request.signal;
    if (request.isCommand && request.headers["Idempotency-Key"] === undefined) {
      const mayUseLane = timeoutMs <= CALL_MS_MAX && nowMs >= caller.keysUntilMs;
      if (mayUseLane) this.lane = caller.batches.lanes.begin();
      else request.headers["Idempotency-Key"] = caller.network.newKey();
    }
    this.#encode();
    if (this.lane && caller.hasTenants) this.#useTenant();
  }

  end(): void {
    if (this.lane) this.#caller.batches.lanes.end(this.lane);
    this.lane = undefined;
  }

  /** Takes the failure of every request that has carried this call. */
  noteFailure(error: unknown): void {
    const isLost =
      error instanceof TroupeError ? error.code === "outcome_unknown" : !wasNotSent(error);
    if (!this.#request.isCommand || !(isLost || error instanceof ForeignError)) return;
    if (this.positions?.some(Boolean)) this.#mayHaveRun = true;
    // In a lane, no node runs an attempt without a position.
    if (this.#mayHaveRun || !this.lane) this.#isUnknown = true;
  }

  /** A node's error with a cursor is the command's result, which is the same for all attempts. */
  noteResult(): void {
    this.#isUnknown = false;
  }

  /** Whether a proxy has rejected it, and only a repeat in its lane can find its result. */
  needsRepeatAfter(failure: TroupeError): boolean {
    return this.#mayHaveRun && failure instanceof ForeignError && failure.code !== "too_large";
  }

  /** One attempt that may have run outweighs any that have not. */
  finalError(last: TroupeError): TroupeError {
    if (!this.#isUnknown || last.code === "outcome_unknown") return last;
    const message = `the call may have been applied; its last attempt: ${last.message}`;
    return new TroupeError("outcome_unknown", message, { cause: last });
  }

  /** Returns a successful result, or else the time that is left to use the call's own route. */
  async attempt(endpoint: string, token: string, timeoutMs: number): Promise<Result | number> {
    const { batches, network: { clock } } = this.#caller;
    for (let repeats = 0, leftMs = timeoutMs; repeats < REPEATS_MAX; repeats++) {
      if (!this.#mayHaveRun && !batches.isAcceptedBy(endpoint)) {
        if (this.lane) this.#useKey();
        return leftMs;
      }
      try {
        const result = await batches.send(this, endpoint, token, leftMs);
        if (result instanceof TroupeError) {
          this.#afterRejection(endpoint, result);
        } else {
          if (result.position) batches.lanes.observe(result.position, this.tenant);
          if (result.status < 300) return result;
          this.#prepareRepeat(endpoint, token, result);
        }
      } catch (error) {
        this.noteFailure(error);
        throw error;
      }
      leftMs = Math.max(1, Math.ceil(Math.min(timeoutMs, this.#deadline - clock.now())));
    }
    throw new TroupeError("unreachable", `${endpoint}: no attempt was accepted`);
  }

  #afterRejection(endpoint: string, error: TroupeError): void {
    this.noteFailure(error);
    if (!this.#mayHaveRun || this.#caller.batches.isAcceptedBy(endpoint)) return;
    if (this.needsRepeatAfter(error)) throw error;
    throw new TroupeError("unreachable", `${endpoint}: takes no batches`);
  }

  #prepareRepeat(endpoint: string, token: string, result: Result): void {
    if (this.lane && result.status === STALE_POSITION && result.position) {
      if (this.#mayHaveRun && couldRun(this.positions ?? [], result.position, result.body)) {
        throw new TroupeError("outcome_unknown",
          "an attempt was lost, and the app no longer has its result");
      }
      this.positions = undefined;
      this.#mayHaveRun = false;
      this.#isUnknown = false;
    } else if (this.lane && result.status === NO_LANE && this.#lacksTenant(result)) {
      this.#caller.hasTenants = true;
      this.#useTenant();
    } else if (this.lane && result.status === NO_LANE) {
      this.#caller.keysUntilMs = this.#caller.network.clock.now() + NO_LANE_MS;
      if (this.#mayHaveRun) throw new TroupeError("unreachable", `${endpoint}: offers no lanes`);
      this.#useKey();
    } else {
      if (result.cursor) this.noteResult();
      throw errorOf(result.status, JSON.stringify(result.body ?? null), token);
    }
  }

  #lacksTenant({ body }: Result): boolean {
    const { tenant } = (body ?? {}) as { tenant?: string };
    return tenant !== undefined && !this.tenant && !this.#mayHaveRun;
  }

  #useTenant(): void {
    // Percent-encoding leaves the characters of a tenant's name as they are.
    this.tenant = /^[\w.-]*/.exec(this.#request.callPath.split("/").at(-2) ?? "")?.[0] ?? "";
    this.positions = undefined;
    this.members += `,"tenant":"${this.tenant}"`;
  }

  #useKey(): void {
    this.end();
    this.positions = undefined;
    this.#request.headers["Idempotency-Key"] = this.#caller.network.newKey();
    this.#encode();
  }

  #encode(): void {
    const { callPath, body, headers } = this.#request;
    this.members = `"path":"${callPath}","message":${body}`;
    for (const [name, value] of Object.entries(headers)) {
      this.members += `,"${MEMBERS[name] ?? name}":${JSON.stringify(value)}`;
    }
  }
}
