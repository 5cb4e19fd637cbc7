// What the owner knows of a run's journal, and the records that it has not sent yet. The records
// are those of docs/specification/worker-protocol.md#records. Values are kept as JSON text, so that
// each replay gets its own objects. Independent of the workflow's function.

import { messageOf } from "../../errors.js";
import { SDK_LEVEL, type FailureCause, type RunRecord } from "../../handler/protocol.js";
import { shorten, writeJson } from "../../values/json.js";
import { DETACH, UNDO_CHILD, type StepEnd } from "../code.js";
import type { Rejection } from "./rejection.js";

/** Every new journal is "strict". Stored ones may have an earlier rule. */
export type Cancellation = "strict" | "stop" | "interrupt";

/** `order` counts up as this owner learns of arrivals. */
export interface Arrival {
  order: number;
  timeMs: number;
}

export interface Stored {
  text: string;
  /** Why there is no text. */
  unreadable?: string;
}

export interface Outcome extends Arrival, Stored, StepEnd {
  /** It is no rejection: the called handler had a bug, or under rules 8 any other trouble. */
  threw?: boolean;
  /** It was rejected after an attempt with an unknown outcome. */
  mayHaveRun?: boolean;
  /** A child has undone its steps. */
  undone?: boolean;
  /** A completed child must be asked to undo itself if this run is undone. */
  held?: boolean;
  /** A child was not fully undone. */
  leftWork?: boolean;
}

/** An arrival that is no step's result. */
export interface Notice extends Arrival, Stored {
  kind: "signal" | "cancel" | "near_limit" | "resume";
  record: number;
  isDelivered: boolean;
}

export interface Delivery {
  timeMs: number;
  step?: number;
  notice?: Notice;
  /** A race has only seen that the step has ended. */
  isPeek?: boolean;
  /** A replay skips it, such as after its step was repeated. */
  isVoid?: boolean;
}

/** What the code asks for. It must be the same in every replay. */
export interface Request {
  do: "effect" | "call" | "send" | "child" | "sleep" | "signal";
  name: string;
  type?: string;
  key?: string;
  check?: string;
}

/** Begins the `check` of an effect, and precedes the hash of its arguments. */
export const ARGUMENTS_MARK = "=";

/** One step. The members from `isReady` on concern effects. */
export class Entry {
  outcome: Outcome | undefined;
  delivery: Delivery | undefined;
  isReady: boolean;
  attempts = 0;
  timeouts = 0;
  /** Before a `repeat`, and with the same key. */
  ranBefore = false;
  /** The start of its last wait for a permit. */
  queuedAtMs: number;
  /** All such waits since `startedMs`. */
  queuedForMs = 0;
  /** An attempt of an earlier owner has no recorded end. */
  hasLostAttempt = false;
  lastError = "";
  /** How often a `repeat` has asked for a new key. */
  keyChanges = 0;
  /** Of the attempt that has failed it. */
  rejection: Rejection | undefined;
  /** How many earlier steps have its name and arguments. */
  ordinal = 0;
  /** The owner has made it a dead letter. */
  isReported = false;
  /** This owner has just started it. */
  isNew = false;
  /** It is among the journal's `faulty`, but has no bug. */
  isUnknown = false;

  constructor(
    readonly number: number,
    readonly request: Request,
    /** Of its first attempt, once it has had one. */
    public startedMs: number,
    readonly isLimited: boolean,
  ) {
    this.isReady = !isLimited;
    this.queuedAtMs = startedMs;
  }

  /**
   * Whether the record has a hash of the effect's arguments, even of none. The former `w.run` wrote
   * no hash, and had its own forms of key, result and error, which such a step keeps.
   */
  get isHashed(): boolean {
    return this.request.check?.startsWith(ARGUMENTS_MARK) ?? false;
  }

  endWait(timeMs: number): void {
    this.queuedForMs += Math.max(timeMs - this.queuedAtMs, 0);
    this.queuedAtMs = timeMs;
  }

  /** A step ages from its first attempt, before which no service knows its key. */
  countAttempt(timeMs: number): number {
    if (this.attempts === 0) {
      this.startedMs = this.queuedAtMs = timeMs;
      this.queuedForMs = 0;
    }
    return ++this.attempts;
  }
}

/** The text of an `options` record. */
interface Options {
  cancellation?: Cancellation;
  /** A value with defaults that are not constant: the input, or the signal in `record`. */
  text?: string;
  record?: number;
  /** Precedes the result of `step`. */
  rejection?: Rejection;
  step?: number;
  bug?: Bug;
  resumed?: ResumePoint;
  timeReads?: number;
  /** Precedes the result of the step with this number. */
  faulty?: number;
  /** Likewise, if its outcome makes a strict run stuck. */
  unknown?: number;
  /** After this many steps, the undo step of the step `child` was needless. */
  skipped?: number;
  child?: number;
  undoneFrom?: number;
  undoneAt?: Failure;
  verdict?: Verdict;
}

/** What a function has received by its return, where branches that it does not await got more. */
export interface Verdict {
  /** How many steps had started. */
  after: number;
  /** It has received a RunCancelled. */
  isCancelled?: boolean;
  /** The steps whose results it has not received. */
  givenUp?: number[];
  /** Those for which that is unknown. They become dead letters. */
  kept?: number[];
}

/** How far a function has come. */
export interface Place {
  deliveries: number;
  steps: number;
  /** Since its last step or delivery. */
  timeReads: number;
}

/** Where a function was stuck, and what had happened when it was resumed. */
export interface ResumePoint extends Place {
  timeMs: number;
  /** The run had been cancelled under the rule "stop". */
  stops: boolean;
  /** It was cancelled while it was stuck. */
  undoes: boolean;
}

/** Where a function has failed, and why. */
interface Failure extends Place {
  error: string;
}

/** An exception that has left the function, and the number of steps by then. */
interface Bug {
  text: string;
  steps: number;
}

/** A `failure` that was stored below level 5 has no `cause`, and its error stands for it. */
const TIMED_OUT = /^attempt \d+ timed out/;
const RECORDS_MAX = 1000;
/** In one record. */
export const NAMED_STEPS_MAX = 2000;
/** Proxies often accept 1 MiB. */
const APPEND_CHARACTERS = 256 * 1024;
/** About the memory of a step, apart from its result. */
const STEP_BYTES = 600;

/** Such as "call hold to Seat/a1". */
export function describeRequest({ do: kind, name, type, key }: Request): string {
  if (kind === "child") return `${name === UNDO_CHILD ? "undo of " : ""}child ${type}/${key}`;
  if (kind === "call" && name === DETACH) return `detached child ${type}/${key}`;
  return `${kind}${name && ` ${name}`}${type ? ` to ${type}/${key}` : ""}`;
}

function stored(value: unknown, unreadable: string | undefined): Stored {
  try {
    return { text: writeJson(value), unreadable };
  } catch (error) {
    return { text: "", unreadable: messageOf(error) };
  }
}

export class Journal {
  input: Stored = { text: "{}" };
  startedMs = 0;
  cancellation: Cancellation = "interrupt";
  /** It follows the rules of feature level 8. The engine decides that when the journal begins. */
  hasRules8 = false;
  verdict: Verdict | undefined;
  /** No worker has written to it. */
  isFresh = true;
  /** That of the cancellation's arrival, or 0. */
  cancelOrder = 0;
  /** It was cancelled while it was stuck, or must be undone. */
  isUndoRequested = false;
  /** Under rules 8: it must be undone even if its function returns. */
  isUndoDemanded = false;
  /** Before this owner took the run. */
  hasEnded = false;
  /** How many steps had started when a cancellation overtook the function's return. */
  undoneFrom: number | undefined;
  /** Under rules 8: the failure for which undoing has begun, until a `retry`. */
  undoneAt: Failure | undefined;
  /** Steps that need an operator, until their `repeat`. */
  readonly faulty = new Set<Entry>();
  /** Each is `skipped` and `child` of an `options` record, with a space between them. */
  readonly skipped = new Set<string>();
  readonly resumePoints: ResumePoint[] = [];
  bug: Bug | undefined;
  readonly steps: Entry[] = [];
  readonly deliveries: Delivery[] = [];
  /** About the memory that it takes. */
  bytes = 0;
  unsentCharacters = 0;
  readonly #notices = new Map<number, Notice>();
  /** Undelivered notices: signals by their name, and the others under names that no signal has. */
  readonly #queues = new Map<string, Notice[]>();
  /** Counts the steps by their arguments and name. */
  readonly #alike = new Map<string, number>();
  #progress: string | undefined;
  #unsent: string[] = [];
  #arrivals = 0;
  /** Of the last `resume`, until a function has continued after it. */
  #resumedMs: number | undefined;
  /** A `resume` since the last resume point has `undoes`. */
  #resumeUndoes = false;
  #timeReads = 0;

  get hasUnsent(): boolean {
    return this.#unsent.length > 0;
  }

  get isStrict(): boolean {
    return this.cancellation === "strict";
  }

  /** Whether a cancellation stops its steps. */
  get stops(): boolean {
    return this.cancellation !== "interrupt";
  }

  get isCancelRequested(): boolean {
    return this.cancelOrder > 0;
  }

  /** The oldest undelivered notice of this kind. */
  first(kind: Notice["kind"], name = ""): Notice | undefined {
    const queue = this.#queues.size > 0 ? this.#queues.get(`${kind} ${name}`) : undefined;
    while (queue?.[0]?.isDelivered) queue.shift();
    return queue?.[0];
  }

  /** Takes a record from a turn. Returns the step that it has changed. */
  read(record: RunRecord): Entry | undefined {
    const { kind, number, time_ms: timeMs } = record;
    if (kind === "step" || kind === "deliver") [this.#resumedMs, this.#timeReads] = [undefined, 0];
    if (kind === "resume") this.#resumedMs = timeMs;
    if (record.undoes) this.isUndoRequested = this.#resumeUndoes = true;
    if (record.demanded) this.isUndoDemanded = true;
    switch (kind) {
      case "start":
        this.input = stored(record.input ?? {}, record.unreadable);
        this.startedMs = timeMs;
        this.hasRules8 = record.rules === 8;
        if (record.strict || this.hasRules8) this.cancellation = "strict";
        this.hasEnded = record.has_ended ?? false;
        this.bytes += this.input.text.length;
        return undefined;
      case "signal":
      case "cancel":
      case "near_limit":
      case "resume":
        this.#queue({
          kind, record: number, order: ++this.#arrivals, timeMs, isDelivered: false,
          ...stored(record.value, record.unreadable),
        }, kind === "signal" ? record.name : "");
        return undefined;
      case "options":
        this.#readOptions(record.text ?? "{}");
        return undefined;
      case "step":
        this.#add(record as Request, timeMs, Boolean(record.limit));
        return undefined;
      case "deliver":
        this.#noteDelivery({
          timeMs, step: record.step, notice: this.#notices.get(record.record ?? 0),
          isPeek: record.peek,
        });
        return undefined;
    }
    const entry = this.steps[(record.step ?? 0) - 1];
    if (!entry || (entry.outcome && kind !== "repeat")) return undefined;
    this.#readAbout(entry, record);
    return entry;
  }

  /** `members` are further ones of the record, each after a comma. */
  start(request: Request, members: string, nowMs: number, isLimited: boolean): Entry {
    const entry = this.#add(request, nowMs, isLimited);
    entry.isNew = true;
    const described = JSON.stringify(request).slice(1, -1);
    this.#write(`{"kind":"step","step":${entry.number},${described}${members}}`);
    return entry;
  }

  /** Does nothing if the step has ended. */
  end(entry: Entry, { state, text }: StepEnd, timeMs: number): void {
    if (entry.outcome) return;
    const hasEarlier = entry.attempts > 1 || entry.ranBefore;
    const mayHaveRun = state === "failed" && hasEarlier;
    entry.outcome = { state, text, order: ++this.#arrivals, timeMs, mayHaveRun };
    this.bytes += text.length;
    const member = state === "completed" ? "text" : "error";
    let rest = text && `,"${member}":${JSON.stringify(text)}`;
    if (mayHaveRun) rest += ',"may_have_run":true';
    this.#write(`{"kind":"result","step":${entry.number},"state":"${state}"${rest}}`);
  }

  fail(entry: Entry, cause: FailureCause, error: string, timeMs: number, retryMs: number): void {
    this.#noteFailure(entry, cause, error, timeMs + retryMs);
    this.#write(
      JSON.stringify({ kind: "failure", step: entry.number, error, retry_ms: retryMs, cause }));
  }

  /** Before a replay. A journal that went on without this record replays as it always has. */
  recordResume(): void {
    if (this.#resumedMs === undefined) return;
    const resumed = {
      deliveries: this.deliveries.length,
      steps: this.steps.length,
      timeReads: this.#timeReads,
      timeMs: this.#resumedMs,
      stops: this.isCancelRequested && this.stops,
      undoes: this.hasRules8 ? this.#resumeUndoes : this.isUndoRequested,
    };
    this.fix({ resumed });
  }

  /** `error` is the reason for dropping a signal. */
  deliver(delivery: Delivery, error?: string): void {
    const { timeMs, step, notice, isPeek } = delivery;
    this.#noteDelivery(delivery);
    this.#write(JSON.stringify({
      kind: "deliver", time_ms: timeMs, step, record: notice?.record, peek: isPeek, error,
    }));
  }

  publish(step: number, attempt: number, text: string): void {
    this.#write(JSON.stringify({ kind: "event", step, attempt, text }));
  }

  /** Shows the run's error, and cancels these children. */
  beginUndoing(error: string, children: readonly number[]): void {
    if (this.hasEnded) return;
    for (let first = 0; first === 0 || first < children.length; first += NAMED_STEPS_MAX) {
      const steps = children.slice(first, first + NAMED_STEPS_MAX);
      this.#write(JSON.stringify({ kind: "undo", error: shorten(error), steps, level: SDK_LEVEL }));
    }
  }

  /** Stops these children, so that they can be undone although the run is not. */
  giveUp(children: readonly number[]): void {
    for (let first = 0; first < children.length && !this.hasEnded; first += NAMED_STEPS_MAX) {
      const steps = children.slice(first, first + NAMED_STEPS_MAX);
      this.#write(JSON.stringify({ kind: "give_up", steps }));
    }
  }

  storeProgress(text: string | undefined): void {
    if (text !== this.#progress) this.#write(`{"kind":"progress","value":${text}}`);
    this.#progress = text;
  }

  /** Fixes these for all replays. */
  fix(options: Options): void {
    const text = JSON.stringify(options);
    this.#readOptions(text);
    this.#write(JSON.stringify({ kind: "options", text }));
  }

  /** As many as fit into one append, with room for its end. */
  takeUnsent(): string[] {
    let count = 0;
    let characters = 0;
    for (const record of this.#unsent) {
      if (count > 0 && characters + record.length > APPEND_CHARACTERS) break;
      characters += record.length;
      if (++count === RECORDS_MAX - 1) break;
    }
    this.unsentCharacters -= characters;
    return this.#unsent.splice(0, count);
  }

  /** How many attempts fit into an append beside these records and its end. */
  roomAfter(records: readonly string[]): number {
    return this.hasUnsent ? 0 : RECORDS_MAX - 1 - records.length;
  }

  discardUnsent(): void {
    this.#unsent = [];
    this.unsentCharacters = 0;
  }

  #write(record: string): void {
    this.#unsent.push(record);
    this.unsentCharacters += record.length;
  }

  #add(request: Request, startedMs: number, isLimited: boolean): Entry {
    const entry = new Entry(this.steps.length + 1, request, startedMs, isLimited);
    if (entry.isHashed) {
      const identity = request.check + request.name;
      entry.ordinal = this.#alike.get(identity) ?? 0;
      this.#alike.set(identity, entry.ordinal + 1);
    }
    this.steps.push(entry);
    this.bytes += STEP_BYTES;
    this.isFresh = false;
    return entry;
  }

  #queue(notice: Notice, name = ""): void {
    const queue = this.#queues.get(`${notice.kind} ${name}`) ?? [];
    this.#queues.set(`${notice.kind} ${name}`, queue);
    queue.push(notice);
    this.#notices.set(notice.record, notice);
    this.bytes += notice.text.length;
    if (notice.kind === "cancel") this.cancelOrder ||= notice.order;
  }

  #readOptions(json: string): void {
    const options = JSON.parse(json) as Options;
    const { cancellation, record, text, rejection, step = 0, bug, resumed, timeReads } = options;
    this.undoneFrom ??= options.undoneFrom;
    this.undoneAt ??= options.undoneAt;
    this.verdict = options.verdict ?? this.verdict;
    const faulty = this.steps[(options.faulty ?? options.unknown ?? 0) - 1];
    if (faulty) this.#addFaulty(faulty, options.unknown !== undefined);
    if (options.child) this.skipped.add(`${options.skipped} ${options.child}`);
    if (resumed) {
      this.resumePoints.push(resumed);
      this.#resumedMs = undefined;
      this.#resumeUndoes = false;
    }
    this.#timeReads = timeReads ?? this.#timeReads;
    this.bug = bug ?? this.bug;
    const entry = this.steps[step - 1];
    if (entry) entry.rejection = rejection;
    this.bytes += json.length;
    this.cancellation = cancellation ?? this.cancellation;
    const value = record === undefined ? this.input : this.#notices.get(record);
    if (value && text !== undefined) value.text = text;
    this.isFresh = false;
  }

  #addFaulty(entry: Entry, isUnknown: boolean): void {
    this.faulty.add(entry);
    entry.isUnknown = isUnknown;
  }

  #noteDelivery(delivery: Delivery): void {
    const { step = 0, notice, isPeek } = delivery;
    const entry = this.steps[step - 1];
    this.deliveries.push(delivery);
    if (entry && !isPeek) entry.delivery = delivery;
    // Only a dead letter peeks at a completed or delivered step, and no function has seen that.
    const isKnown = entry?.outcome?.state === "completed" || (this.hasRules8 && entry?.delivery);
    if (isPeek && entry && isKnown) entry.isReported = delivery.isVoid = true;
    if (notice) notice.isDelivered = true;
    if (entry && notice) entry.outcome = { ...notice, state: "completed" };
  }

  #noteFailure(entry: Entry, cause: FailureCause, error: string, dueMs: number): void {
    entry.queuedAtMs = dueMs;
    entry.isReady = entry.hasLostAttempt = false;
    if (cause === "not_begun") entry.attempts--;
    else entry.lastError = error;
    if (cause === "timeout") entry.timeouts++;
  }

  #readAbout(entry: Entry, record: RunRecord): void {
    const { kind, state = "failed", error = "", time_ms: timeMs } = record;
    if (kind === "result") {
      let value: Stored = { text: shorten(error) };
      if (state === "completed") {
        const { text } = record;
        value = text === undefined ? stored(record.value, record.unreadable) : { text };
      }
      const { threw, may_have_run: mayHaveRun, undone, held, left_work: leftWork } = record;
      const order = ++this.#arrivals;
      entry.outcome = { ...value, state, order, timeMs, threw, mayHaveRun, undone, held, leftWork };
      const isUnknownCall = entry.request.do === "call" && state === "uncertain";
      const isTrouble = this.hasRules8 && threw === true;
      if (isTrouble || (this.isStrict && isUnknownCall)) this.#addFaulty(entry, true);
      this.bytes += value.text.length;
    } else if (kind === "attempt") {
      entry.countAttempt(timeMs);
      entry.hasLostAttempt = true;
    } else if (kind === "failure") {
      const cause = record.cause ?? (TIMED_OUT.test(error) ? "timeout" : "error");
      this.#noteFailure(entry, cause, error, timeMs + (record.retry_ms ?? 0));
    } else if (kind === "wait") {
      entry.isReady = false;
      entry.queuedAtMs = timeMs;
    } else if (kind === "ready") {
      if (entry.isLimited || entry.isReady) entry.endWait(timeMs); // A second one ends a pause.
      entry.isReady = true;
    } else if (kind === "repeat") {
      if (entry.delivery) entry.delivery.isVoid = true;
      // A `retry`, because no undo step has started.
      if (entry.delivery && this.undoneAt?.steps === this.steps.length) this.undoneAt = undefined;
      // An uncertain effect may have run, whatever becomes of its repetition.
      entry.lastError = entry.outcome?.state === "uncertain" ? entry.outcome.text : "";
      entry.outcome = entry.delivery = entry.rejection = undefined;
      entry.ranBefore = (entry.ranBefore || entry.attempts > 0) && !record.new_key;
      entry.attempts = entry.timeouts = entry.queuedForMs = 0;
      entry.hasLostAttempt = false;
      entry.isReady = !entry.isLimited;
      entry.startedMs = entry.queuedAtMs = timeMs;
      this.faulty.delete(entry);
      if (record.new_key) entry.keyChanges++;
    }
  }
}
