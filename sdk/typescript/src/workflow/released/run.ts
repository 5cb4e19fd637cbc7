// One workflow run during one handler: records what arrived, replays, and starts the new steps.

import { CodedReject } from "../../errors.js";
import type { ItemContext } from "../../handler/context.js";
import { shorten } from "../../values/json.js";
import { hash, stepTypeOf, type EffectRequest, type WorkflowCode } from "../code.js";
import { historyOf } from "./effects.js";
import {
  fits, type Arrival, type Journal, type Outcome, type Parent, type StepRecord,
} from "./journal.js";
import { Replay, type Ending } from "./replay.js";

export interface RunState {
  phase: string;
  version: number;
  error: string;
  journal: string;
}

const SIGNALS_MAX = 1000;
const SIGNAL_BYTES_MAX = 512 * 1024;
/** Each effect's request carries the history, and one handler's writes are limited. */
const REQUEST_CHARACTERS_MAX = 512 * 1024;
const TOO_LARGE = "the run exceeds 1 MiB; keep large values elsewhere, or use w.restart";
/** A run's only timer: for its next sleep, for work that it has put off, or for its deletion. */
const TIMER = "wake";

export class Run {
  readonly #code: WorkflowCode;
  readonly #c: ItemContext;
  readonly #state: RunState;
  #journal: Journal;
  /** When the stored timer is due. */
  #timerMs: number | undefined;

  private constructor(code: WorkflowCode, c: ItemContext, journal: Journal) {
    this.#code = code;
    this.#c = c;
    this.#state = c.state as RunState;
    this.#journal = journal;
    this.#timerMs = this.#nextWakeMs();
  }

  /** Undefined before the start. */
  static load(code: WorkflowCode, c: ItemContext): Run | undefined {
    const { journal } = c.state as RunState;
    return journal ? new Run(code, c, JSON.parse(journal) as Journal) : undefined;
  }

  static async start(
    code: WorkflowCode, c: ItemContext, input: string, parent?: Parent,
  ): Promise<void> {
    const nowMs = c.now.getTime();
    const run = new Run(code, c, {
      id: c.idempotencyKey, input, parent, startedMs: nowMs, beganMs: nowMs,
      steps: [], signals: [], waiting: [], arrivals: 0, replayed: -1,
    });
    if (!fits(run.#journal)) throw new CodedReject("too_large", TOO_LARGE);
    run.#state.version = c.version;
    run.#setPhase("running");
    await run.#advance();
  }

  get hasEnded(): boolean {
    return this.#journal.endedMs !== undefined;
  }

  isChildOf({ journal, step }: Parent): boolean {
    return this.#journal.parent?.journal === journal && this.#journal.parent.step === step;
  }

  hasFirstInput(input: string): boolean {
    const first = this.#journal.firstInput ?? this.#journal.input;
    return this.#code.type.message("start", "api").params.matches(first, input);
  }

  async signal(name: string, text: string): Promise<void> {
    const { signals } = this.#journal;
    signals.push({ ...this.#arrive(), name, text });
    const bytes = signals.reduce((sum, signal) => sum + Buffer.byteLength(signal.text), 0);
    if (signals.length > SIGNALS_MAX || bytes > SIGNAL_BYTES_MAX) {
      throw new CodedReject("too_large", "a run queues at most 1,000 signals and 512 KiB");
    }
    if (!fits(this.#journal)) throw new CodedReject("too_large", TOO_LARGE);
    await this.#advance();
  }

  async cancel(): Promise<void> {
    if (this.#journal.cancellation) return;
    this.#journal.cancellation = this.#arrive();
    this.#sendToChildren("troupe_cancel_child");
    await this.#advance();
  }

  /** Records the end of a step, unless it belongs to an earlier journal. */
  async settle(
    id: string, number: number, outcomeOf: (step: StepRecord) => Outcome | undefined,
  ): Promise<void> {
    const step = this.#journal.steps[number - 1];
    const outcome = id === this.#journal.id && step && !step.end && outcomeOf(step);
    if (!outcome) return;
    step.end = { ...this.#arrive(), ...outcome };
    if (!fits(this.#journal)) step.end = { ...step.end, state: "uncertain", text: TOO_LARGE };
    await this.#advance();
  }

  async wake(): Promise<void> {
    const nowMs = Math.max(this.#c.now.getTime(), this.#c.item.time_ms);
    if (this.hasEnded && this.#timerMs && this.#timerMs <= nowMs) return this.#c.destroy();
    this.#timerMs = undefined;
    for (const step of this.#sleeps().filter(({ dueMs }) => dueMs <= nowMs)) {
      step.end = { ...this.#arrive(), state: "completed", text: "null" };
    }
    await this.#advance();
  }

  async resume(): Promise<void> {
    // An operator may have cancelled the timer, deleted a child or purged its result.
    this.#timerMs = undefined;
    this.#sendToChildren("troupe_check_child");
    if (this.#state.phase === "stuck") {
      let [replay, ending] = await this.#replay(this.#c.version, false);
      if (replay.hasDiverged) [replay, ending] = await this.#replay(this.#state.version, false);
      else this.#state.version = this.#c.version;
      const retried = ending.kind === "stuck" && !replay.hasDiverged ? replay.retriable : [];
      for (const { number, isReturned, record: { end, ...step } } of retried) {
        if (isReturned && end) step.place ??= { order: end.order, timeMs: end.timeMs };
        this.#journal.steps[number - 1] = { ...step, isUnsent: true };
      }
      this.#setPhase("running");
    }
    await this.#advance();
  }

  reportToParent(): void {
    const { parent, result } = this.#journal;
    if (!parent || !this.hasEnded) return;
    const failed = this.#state.phase === "failed";
    reportEnd(this.#c, parent, failed, result ?? this.#state.error);
  }

  /** Replays if the run is running, and stores it. */
  async #advance(): Promise<void> {
    if (this.#state.phase === "running") this.#apply(...await this.#replay(this.#state.version));
    else this.#sendEffects();
    const wakeMs = this.#nextWakeMs();
    if (wakeMs !== this.#timerMs) {
      if (wakeMs === undefined) this.#c.cancelTimer(TIMER);
      else this.#c.setTimer(TIMER, { at: new Date(wakeMs) }, "troupe_wake");
    }
    this.#state.journal = JSON.stringify(this.#journal);
  }

  /** Those that are pending, the earliest first. */
  #sleeps(): (StepRecord & { dueMs: number })[] {
    return this.#journal.steps
      .filter((step): step is StepRecord & { dueMs: number } => step.kind === "sleep" && !step.end)
      .sort((a, b) => a.dueMs - b.dueMs);
  }

  /** 0 means at once. */
  #nextWakeMs(): number | undefined {
    const { steps, waiting, endedMs } = this.#journal;
    if (steps.some((step) => step.isUnsent)) return 0;
    if (endedMs !== undefined) return endedMs + this.#code.retentionMs;
    return this.#state.phase === "running" && waiting.length === 0 ? 0 : this.#sleeps()[0]?.dueMs;
  }

  async #replay(version: number, logs = true): Promise<[Replay, Ending]> {
    const c = this.#c;
    const replay = new Replay(this.#code, this.#journal, {
      key: c.key,
      version,
      nowMs: c.now.getTime(),
      log: logs ? (text) => c.log.info(`${this.#label()}: ${text}`) : undefined,
      loggedUpTo: this.#journal.replayed,
    });
    return [replay, await replay.play()];
  }

  /** A replay that has diverged, or does not fit, changes nothing but the phase. */
  #apply(replay: Replay, { kind, text }: Ending): void {
    if (replay.hasDiverged) return this.#setPhase("stuck", text);
    const before = this.#journal;
    const journal: Journal = {
      ...before,
      steps: replay.steps.map((step) => step.record),
      signals: replay.signals,
      waiting: kind === "waiting" ? replay.waiting : [],
      replayed: kind === "stuck" ? before.replayed : before.arrivals,
      result: kind === "completed" ? text : undefined,
    };
    const next = kind === "restarted" && this.#restarted(journal, text, replay.isCancelPending);
    if (!fits(journal) || (next && !fits(next))) return this.#setPhase("stuck", TOO_LARGE);
    this.#journal = journal;
    for (const { record, number } of replay.steps.slice(before.steps.length)) {
      this.#begin(record, number);
      if (number <= replay.stepsBeforeCancelled) {
        this.#sendToChild("troupe_cancel_child", record, number);
      }
    }
    const hasSentAll = this.#sendEffects();
    if (next && hasSentAll) {
      this.#journal = next;
      this.#state.version = this.#c.version;
    } else if (kind === "stuck") {
      this.#setPhase(kind, text);
    } else if (kind === "completed" || kind === "failed") {
      journal.endedMs = this.#c.now.getTime();
      this.#setPhase(kind, kind === "failed" ? text : "");
      this.reportToParent();
    }
  }

  #restarted(journal: Journal, input: string, isCancelPending: boolean): Journal {
    return {
      ...journal,
      id: hash(journal.id),
      input,
      firstInput: journal.firstInput ?? journal.input,
      beganMs: this.#c.now.getTime(),
      steps: [],
      cancellation: isCancelPending ? journal.cancellation : undefined,
      replayed: -1,
    };
  }

  #begin(step: StepRecord, number: number): void {
    const { kind, to, name, args = "{}" } = step;
    if (kind === "effect") {
      step.isUnsent = true;
    } else if (to && kind === "send") {
      this.#c.post("send", to.type, to.key, name, args);
      step.end = { order: 0, timeMs: step.startedMs, state: "completed", text: "null" };
    } else if (to && kind === "call") {
      this.#request(to.type, to.key, name, args, number);
    } else if (to && this.#c.hasLiveRuns) {
      step.isLive = true;
      this.#request(to.type, to.key, "troupe_run_child", args, number);
    } else if (to) {
      const params = JSON.stringify({ input: args, parent: this.#asParent(number) });
      this.#request(to.type, to.key, "troupe_start_child", params, number);
    }
  }

  /** Returns false if some must wait for the next handler. */
  #sendEffects(): boolean {
    let history: string | undefined;
    let characters = 0;
    for (const [index, step] of this.#journal.steps.entries()) {
      if (!step.isUnsent) continue;
      if (characters > REQUEST_CHARACTERS_MAX) return false;
      history ??= historyOf(this.#journal);
      characters += history.length;
      step.isUnsent = undefined;
      const request: EffectRequest = {
        run: this.#c.key, version: this.#state.version, step: index + 1, name: step.name, history,
      };
      // With the name, because a run that is restored from a backup may take another path.
      const key = hash(`${this.#journal.id}:${request.step}:${step.name}`);
      const type = stepTypeOf(this.#code.type.name);
      this.#request(type, key, "run", JSON.stringify(request), request.step);
    }
    return true;
  }

  #request(type: string, key: string, name: string, params: string, step: number): void {
    this.#c.post("request", type, key, name, `${params},"tag":"${this.#tagOf(step)}"`);
  }

  #tagOf(step: number): string {
    return `troupe_response:${this.#journal.id}:${step}`;
  }

  #asParent(step: number): Parent {
    return { type: this.#code.type.name, key: this.#c.key, journal: this.#journal.id, step };
  }

  #sendToChildren(name: string): void {
    this.#journal.steps.forEach((step, index) => this.#sendToChild(name, step, index + 1));
  }

  /** Does nothing unless the step is a pending child. */
  #sendToChild(name: string, { kind, to, end, isLive }: StepRecord, number: number): void {
    if (kind !== "child" || !to || end) return;
    if (!isLive) {
      this.#c.post("send", to.type, to.key, name, JSON.stringify(this.#asParent(number)));
    } else if (name === "troupe_cancel_child") {
      const params = JSON.stringify({ tag: this.#tagOf(number) });
      this.#c.post("send", to.type, to.key, "troupe_run_cancel", params);
    }
  }

  #arrive(): Arrival {
    return { order: ++this.#journal.arrivals, timeMs: this.#c.now.getTime() };
  }

  #label(): string {
    return `${this.#code.type.name} ${JSON.stringify(this.#c.key)}`;
  }

  #setPhase(phase: string, error = ""): void {
    this.#state.phase = phase;
    this.#state.error = shorten(error);
    this.#c.publish({ phase, error: this.#state.error });
    if (phase === "stuck") this.#c.log.error(`troupe: ${this.#label()} is stuck: ${error}`);
  }
}

/** Ends the step that has started a child. `text` is the child's result or error. */
export function reportEnd(c: ItemContext, parent: Parent, failed: boolean, text: string): void {
  const { type, key, journal, step } = parent;
  c.post("send", type, key, "troupe_child_ended", JSON.stringify({ journal, step, failed, text }));
}
