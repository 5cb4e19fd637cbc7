// One workflow run during one handler: records what arrived, replays, and starts the new steps.

import { createHash } from "node:crypto";
import { CodedReject } from "../errors.js";
import { shorten } from "../values/json.js";
import type { ItemContext } from "../worker/context.js";
import { historyOf, stepTypeOf, type EffectRequest } from "./effects.js";
import {
  fits, type Arrival, type Journal, type Outcome, type Parent, type StepRecord,
} from "./journal.js";
import { Replay, type Ending, type WorkflowCode } from "./replay.js";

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

export class Run {
  readonly #code: WorkflowCode;
  readonly #c: ItemContext;
  readonly #state: RunState;
  #journal: Journal;

  private constructor(code: WorkflowCode, c: ItemContext, journal: Journal) {
    this.#code = code;
    this.#c = c;
    this.#state = c.state as RunState;
    this.#journal = journal;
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
    await run.advance();
  }

  get journal(): Readonly<Journal> {
    return this.#journal;
  }

  get hasEnded(): boolean {
    return this.#journal.endedMs !== undefined;
  }

  hasFirstInput(input: string): boolean {
    // A newer version may have added fields.
    const codec = this.#code.type.message("start", "api").params;
    const first = this.#journal.firstInput ?? this.#journal.input;
    return first === input || codec.write(codec.decodeText(first)) === input;
  }

  async signal(name: string, text: string): Promise<void> {
    const { signals } = this.#journal;
    signals.push({ ...this.#arrive(), name, text });
    const bytes = signals.reduce((sum, signal) => sum + Buffer.byteLength(signal.text), 0);
    if (signals.length > SIGNALS_MAX || bytes > SIGNAL_BYTES_MAX) {
      throw new CodedReject("too_large", "a run queues at most 1,000 signals and 512 KiB");
    }
    if (!fits(this.#journal)) throw new CodedReject("too_large", TOO_LARGE);
    await this.advance();
  }

  async cancel(): Promise<void> {
    const journal = this.#journal;
    if (journal.cancellation) return;
    journal.cancellation = this.#arrive();
    journal.isCancelPending = true;
    journal.steps.forEach((step, index) => this.#cancelChild(step, index + 1));
    await this.advance();
  }

  /** Records the end of a step, unless it belongs to an earlier journal. */
  async settle(id: string, number: number, outcome: Outcome): Promise<void> {
    const step = this.#journal.steps[number - 1];
    if (id !== this.#journal.id || !step || step.end) return;
    step.end = { ...this.#arrive(), ...outcome };
    if (!fits(this.#journal)) step.end = { ...step.end, state: "unfit", text: TOO_LARGE };
    await this.advance();
  }

  async resume(): Promise<void> {
    if (this.#state.phase !== "stuck") return;
    let [replay, ending] = await this.#replay(this.#c.version, false);
    if (ending.kind === "stuck" && ending.isMismatch) {
      [replay, ending] = await this.#replay(this.#state.version, false);
    } else {
      this.#state.version = this.#c.version;
    }
    const stuck = ending.kind === "stuck" ? ending : undefined;
    // If the replay stopped early, the steps after that point may have been seen before.
    if (!stuck?.isMismatch && replay.steps.length >= this.#journal.steps.length) {
      this.#journal.steps.forEach((step, index) => {
        const isOpen = step.end?.state === "uncertain" || step.end?.state === "unfit";
        const isWanted = !replay.seen.has(index + 1) || stuck?.retry === index + 1;
        if (step.kind !== "effect" || !isOpen || !isWanted) return;
        step.end = undefined;
        step.isUnsent = true;
      });
    }
    this.#setPhase("running");
    await this.advance();
  }

  /** Replays if the run is running, and stores it. */
  async advance(): Promise<void> {
    if (this.#state.phase === "running") this.#apply(...await this.#replay(this.#state.version));
    this.#sendEffects(REQUEST_CHARACTERS_MAX);
    this.#state.journal = JSON.stringify(this.#journal);
  }

  async #replay(version: number, logs = true): Promise<[Replay, Ending]> {
    const c = this.#c;
    const prefix = `${this.#code.type.name} ${JSON.stringify(c.key)}`;
    const replay = new Replay(this.#code, this.#journal, {
      key: c.key,
      version,
      nowMs: c.now.getTime(),
      log: logs ? (text) => c.log.info(`${prefix}: ${text}`) : undefined,
      loggedUpTo: this.#journal.replayed,
    });
    return [replay, await replay.play()];
  }

  /** A replay that gets stuck changes nothing, so that a fix may take other steps from there. */
  #apply(replay: Replay, ending: Ending): void {
    const before = this.#journal;
    if (ending.kind === "stuck") return this.#setPhase("stuck", ending.text);
    const journal: Journal = {
      ...before,
      steps: replay.steps,
      signals: replay.signals,
      isCancelPending: replay.isCancelPending,
      waiting: ending.kind === "waiting" ? replay.waiting : [],
      replayed: before.arrivals,
      result: ending.kind === "completed" ? ending.text : undefined,
    };
    const next = ending.kind === "restarted" ? this.#restarted(journal, ending.text) : undefined;
    if (!fits(journal) || (next && !fits(next))) return this.#setPhase("stuck", TOO_LARGE);
    this.#journal = journal;
    journal.steps.forEach((step, index) => {
      const known = before.steps[index];
      const isNeedless = step.kind === "sleep" && (step.isAbandoned || ending.kind !== "waiting");
      if (!known && !isNeedless) {
        this.#begin(step, index + 1);
        if (index < replay.stepsBeforeCancelled) this.#cancelChild(step, index + 1);
      } else if (known && isNeedless && !known.end && !known.isAbandoned) {
        this.#c.cancelTimer(`step-${index + 1}`);
      }
    });
    if (next) {
      this.#sendEffects(Infinity);
      this.#journal = next;
      this.#state.version = this.#c.version;
      this.#continueLater();
    } else if (ending.kind !== "waiting") {
      this.#end(ending.kind === "failed", ending.text);
    }
  }

  #restarted(journal: Journal, input: string): Journal {
    return {
      ...journal,
      id: createHash("sha256").update(journal.id).digest("hex").slice(0, 32),
      input,
      firstInput: journal.firstInput ?? journal.input,
      beganMs: this.#c.now.getTime(),
      steps: [],
      cancellation: journal.isCancelPending ? journal.cancellation : undefined,
      replayed: -1,
    };
  }

  #end(failed: boolean, outcome: string): void {
    const c = this.#c;
    const text = failed ? shorten(outcome) : outcome;
    this.#journal.endedMs = c.now.getTime();
    this.#setPhase(failed ? "failed" : "completed", failed ? text : "");
    c.setTimer("retention", { afterMs: this.#code.retentionMs }, "troupe_expire");
    if (!this.#journal.parent) return;
    const { type, key, journal, step } = this.#journal.parent;
    const params = JSON.stringify({ journal, step, failed, text });
    c.post("send", type, key, "troupe_child_ended", params);
  }

  #begin(step: StepRecord, number: number): void {
    const c = this.#c;
    const { id } = this.#journal;
    const { to, name, args = "{}" } = step;
    if (step.kind === "effect") {
      step.isUnsent = true;
    } else if (step.kind === "sleep") {
      const when = { afterMs: Number(args) };
      c.setTimer(`step-${number}`, when, "troupe_wake", { journal: id, step: number });
    } else if (to && step.kind === "send") {
      c.post("send", to.type, to.key, name, args);
      step.end = { order: 0, timeMs: step.startedMs, state: "completed", text: "null" };
    } else if (to && step.kind === "call") {
      this.#request(to.type, to.key, name, args, number);
    } else if (to) {
      const parent: Parent = { type: this.#code.type.name, key: c.key, journal: id, step: number };
      const params = JSON.stringify({ input: args, parent });
      this.#request(to.type, to.key, "troupe_start_child", params, number);
    }
  }

  #sendEffects(charactersMax: number): void {
    let history: string | undefined;
    let characters = 0;
    for (const [index, step] of this.#journal.steps.entries()) {
      if (!step.isUnsent) continue;
      if (characters > charactersMax) return this.#continueLater();
      history ??= historyOf(this.#journal);
      characters += history.length;
      step.isUnsent = undefined;
      const request: EffectRequest = {
        run: this.#c.key, version: this.#state.version, step: index + 1, name: step.name, history,
      };
      const key = `${this.#journal.id}-${request.step}`;
      const type = stepTypeOf(this.#code.type.name);
      this.#request(type, key, "run", JSON.stringify(request), request.step);
    }
  }

  #request(type: string, key: string, name: string, params: string, step: number): void {
    const tag = `troupe_response:${this.#journal.id}:${step}`;
    this.#c.post("request", type, key, name, `${params},"tag":"${tag}"`);
  }

  #cancelChild({ kind, to, end }: StepRecord, step: number): void {
    if (kind !== "child" || !to || end) return;
    const params = JSON.stringify({ journal: this.#journal.id, step });
    this.#c.post("send", to.type, to.key, "troupe_cancel_child", params);
  }

  #continueLater(): void {
    this.#c.post("send", this.#code.type.name, this.#c.key, "troupe_continue", "{}");
  }

  #arrive(): Arrival {
    return { order: ++this.#journal.arrivals, timeMs: this.#c.now.getTime() };
  }

  #setPhase(phase: string, error = ""): void {
    this.#state.phase = phase;
    this.#state.error = shorten(error);
    this.#c.publish({ phase, error: this.#state.error });
    if (phase !== "stuck") return;
    const run = `${this.#code.type.name} ${JSON.stringify(this.#c.key)}`;
    this.#c.log.error(`troupe: ${run} is stuck: ${error}`);
  }
}
