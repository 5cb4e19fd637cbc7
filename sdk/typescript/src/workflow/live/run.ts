// One period of ownership of a run: takes its turns, and finishes them with appends.

import type { Clock } from "../../clock.js";
import type { Logger } from "../../handler/log.js";
import type { RunRecord, RunTurn } from "../../handler/protocol.js";
import { shorten } from "../../values/json.js";
import type { Job } from "./driver.js";
import { Effects } from "./effects.js";
import type { Ending, Repair } from "./ending.js";
import { Execution, type LiveCode, type RunView } from "./execution.js";
import { Journal } from "./journal.js";
import type { LiveStep } from "./step.js";

export interface RunHost {
  readonly clock: Clock;
  readonly log: Logger;
  /** The run has code to run. */
  drive(run: LiveRun): void;
  /** It has no more, and may have an append. */
  settled(run: LiveRun): void;
  countAttempts(change: number): void;
  checkLease(): void;
}

/** A turn has a time limit, so a replay asks for a new one after this long. */
const REPLAY_MS_PER_TURN = 2000;

function endRecord({ kind, text }: Ending, repair?: Repair, outcome = ""): string {
  if (kind === "restart") return `{"kind":"restart","input":${text}${outcome}}`;
  // The node makes the run stuck if its result is too large.
  const members = repair?.can_undo ? ',"can_undo":true' : "";
  const end = kind === "completed" ? `{"kind":"end","phase":"completed","value":${text}${members}}`
    : JSON.stringify({ kind: "end", phase: kind, error: shorten(text), ...repair });
  return `${end.slice(0, -1)}${outcome}}`;
}

/** The parts of a run that take memory. */
class Contents implements RunView {
  readonly journal = new Journal();
  readonly effects: Effects;
  /** Undefined until the whole journal has arrived. */
  execution: Execution | undefined;
  readonly code: LiveCode;
  readonly key: string;
  readonly label: string;
  readonly log: Logger;
  readonly checkLease: () => void;

  constructor(
    readonly owner: LiveRun, host: RunHost, readonly seed: string, readonly version: number,
  ) {
    ({ code: this.code, key: this.key, label: this.label } = owner);
    this.log = host.log;
    this.checkLease = () => host.checkLease();
    this.effects = new Effects(this, host.clock, (change) => host.countAttempts(change));
  }

  get traceparent(): string | undefined {
    return this.owner.traceparent;
  }

  clockMs(): number {
    return this.owner.clockMs();
  }

  review(step: LiveStep): void {
    this.effects.review(step);
  }

  wake(): void {
    this.owner.wake(this);
  }
}

export class LiveRun implements Job {
  readonly key: string;
  readonly label: string;
  readonly traceparent: string | undefined;
  /** Of the turn that it holds, or "". */
  turnId = "";
  /** How often the worker has looked for idle runs since the last turn or append. */
  idleTicks = 0;
  /** It gives up the run once its attempts have ended. */
  mustRelease = false;
  readonly #host: RunHost;
  readonly #owner: string;
  /** Undefined once only the last append may still be needed. */
  #contents: Contents | undefined;
  /** With the journal's records, while a replay may still be repeated with that version. */
  #earlier: { version: number; records: RunRecord[] } | undefined;
  #keepsVersion = false;
  #sent = 0;
  #lastAppend = "";
  #lastRecord = 0;
  #position = "";
  #clockOffsetMs = 0;
  /** What the turn that it holds asks for. */
  #owes: "nothing" | "an append" | "the last append" = "nothing";
  #isDriven = false;
  #drivenSinceMs: number | undefined;
  /** It has more code to run, but first needs a new turn. */
  #isPaused = false;
  /** The run was resumed or terminated, so this execution must not go on. */
  #isOutdated = false;
  #isEndSent = false;
  #isStuckLogged = false;

  constructor(readonly code: LiveCode, { key, run }: RunTurn, host: RunHost) {
    this.key = key;
    this.label = `${code.type.name} ${JSON.stringify(key)}`;
    this.#host = host;
    this.#owner = run.owner;
    this.traceparent = run.traceparent;
    this.#contents = new Contents(this, host, run.seed, run.version);
    const version = run.earlier_version;
    if (version !== undefined) this.#earlier = { version, records: [] };
  }

  get isSimulated(): boolean {
    return this.code.probe !== undefined;
  }

  /** It needs another turn, or holds one. */
  get isBusy(): boolean {
    const contents = this.#contents;
    if (this.turnId !== "" || !contents) return this.turnId !== "";
    const { effects, journal, execution } = contents;
    return effects.hasAttempts || journal.hasUnsent || !execution || this.#isPaused;
  }

  get hasAttempts(): boolean {
    return this.#contents?.effects.hasAttempts ?? false;
  }

  get isWorking(): boolean {
    return this.#isDriven || this.#isPaused || this.hasAttempts;
  }

  /** It holds a turn, and could start an attempt if the worker had capacity. */
  get isStarved(): boolean {
    return this.turnId !== "" && this.#mayAttempt && this.#contents?.effects.hasStartable === true;
  }

  get bytes(): number {
    return this.#lastAppend.length + (this.#contents?.journal.bytes ?? 0);
  }

  get #mayAttempt(): boolean {
    return !this.mustRelease && this.#contents?.execution?.ending?.kind !== "stuck";
  }

  clockMs(): number {
    return Math.floor(this.#host.clock.now() + this.#clockOffsetMs);
  }

  /** Returns false if the turn does not follow from its appends. */
  take({ id, run, now_ms: nowMs }: RunTurn): boolean {
    const contents = this.#contents;
    const isRepeat = run.appends === this.#sent - 1;
    if (run.owner !== this.#owner || !(isRepeat || (contents && run.appends === this.#sent))) {
      return false;
    }
    this.turnId = id;
    this.idleTicks = 0;
    if (isRepeat || !contents) {
      this.#owes = "the last append";
      this.#host.settled(this);
      return true;
    }
    const records = run.records ?? [];
    this.#owes = records.length > 0 || this.#isPaused ? "an append" : "nothing";
    this.#isPaused = false;
    this.#position = run.position;
    this.#clockOffsetMs = nowMs - this.#host.clock.now();
    for (const record of records) this.#read(contents, record);
    contents.effects.confirm(run.more === true);
    if (run.more) this.#owes = "an append";
    else contents.execution ??= new Execution(contents);
    this.wake(contents);
    return true;
  }

  wake(contents: Contents): void {
    if (contents !== this.#contents || this.#isDriven || this.#isPaused) return;
    this.#isDriven = true;
    this.#drivenSinceMs = undefined;
    this.#host.drive(this);
  }

  next(): boolean {
    const nowMs = this.#host.clock.now();
    this.#drivenSinceMs ??= nowMs;
    this.#isPaused = this.turnId !== "" && nowMs - this.#drivenSinceMs > REPLAY_MS_PER_TURN;
    for (let contents; !this.#isPaused && (contents = this.#contents)?.execution;) {
      const { effects, execution, journal } = contents;
      if (effects.next()) return true;
      if (!this.#isOutdated && execution.next()) return true;
      if (execution.hasDiverged && this.#earlier) {
        this.#replayEarlier(contents, this.#earlier);
        continue;
      }
      this.#earlier = undefined;
      if (execution.hasDiverged) journal.discardUnsent();
      if (execution.hasDiverged) break;
      journal.storeProgress(execution.progress);
      if (effects.reviewAll()) continue;
      if (!this.#isOutdated && this.code.probe?.review(execution)) return true;
      break;
    }
    if (!this.#isPaused) this.#logIfStuck();
    this.#isDriven = false;
    this.#host.settled(this);
    return false;
  }

  /**
   * The append that finishes its turn, with up to `capacity` new attempts. Undefined if it keeps
   * the turn, or has none.
   */
  append(capacity: number): string | undefined {
    const contents = this.#contents;
    if (this.turnId === "") return undefined;
    if (this.#owes === "the last append") return this.#lastAppend;
    if (!contents || this.#isDriven) return undefined;
    if (this.#isPaused) return this.#send([], ',"more":true', false);
    const { journal, effects, execution } = contents;
    const records = journal.takeUnsent();
    if (this.#mayAttempt) effects.grant(Math.min(capacity, journal.roomAfter(records)), records);
    const ending = journal.hasUnsent || this.#isOutdated ? undefined : execution?.ending;
    if (ending && !this.#isEndSent && !(ending.kind === "restart" && effects.hasPending)) {
      this.#isEndSent = true;
      records.push(endRecord(ending, execution?.repair, execution?.outcomeMembers));
    }
    const isIdle = !journal.hasUnsent && !effects.hasAttempts;
    const releases = this.mustRelease && isIdle;
    if (records.length === 0 && this.#owes === "nothing" && !releases) return undefined;
    const isOver = this.#isEndSent && (ending?.kind === "stuck" || !effects.hasPending);
    if (releases || (isIdle && isOver)) this.drop("the run has ended");
    return this.#send(records, journal.hasUnsent ? ',"more":true' : "", releases);
  }

  /** Aborts the attempts. Returns a last append with what it has, if it holds a turn. */
  abandon(reason: string): string | undefined {
    this.#contents?.effects.drop(reason);
    if (this.#owes === "the last append") return this.append(0);
    const records =
      this.#isDriven || this.#isPaused ? [] : this.#contents?.journal.takeUnsent() ?? [];
    this.drop(reason);
    return this.turnId === "" ? undefined : this.#send(records, "", true);
  }

  drop(reason: string): void {
    const contents = this.#contents;
    this.#contents = this.#earlier = undefined;
    contents?.execution?.drop();
    contents?.effects.drop(reason);
  }

  #send(records: string[], members: string, releases: boolean): string {
    if (this.#keepsVersion) members += ',"keeps_version":true';
    if (releases) members += ',"release":true';
    this.#keepsVersion = false;
    this.#sent++;
    this.idleTicks = 0;
    const position = JSON.stringify(this.#position);
    return (this.#lastAppend = `{"position":${position},"records":[${records.join()}]${members}}`);
  }

  #read({ journal, execution, effects }: Contents, record: RunRecord): void {
    // A turn that replaces an unfinished one repeats its records.
    if (record.number <= this.#lastRecord) return;
    this.#lastRecord = record.number;
    this.#earlier?.records.push(record);
    if (record.kind === "terminate") {
      this.#isOutdated = this.mustRelease = true;
      return effects.terminate();
    }
    if (execution && (record.kind === "resume" || record.kind === "repeat")) {
      this.#isOutdated = this.mustRelease = true;
      return;
    }
    const step = execution?.steps[(record.step ?? 0) - 1];
    if (step && record.kind === "wait") effects.decline(step);
    if (!journal.read(record) || !step) return;
    execution.offer(record.step ?? 0);
    if (step.kind === "effect") effects.review(step);
  }

  #replayEarlier({ seed }: Contents, earlier: { version: number; records: RunRecord[] }): void {
    this.drop("the replay has diverged");
    const contents = (this.#contents = new Contents(this, this.#host, seed, earlier.version));
    for (const record of earlier.records) contents.journal.read(record);
    contents.execution = new Execution(contents);
    this.#keepsVersion = true;
  }

  #logIfStuck(): void {
    const ending = this.#contents?.execution?.ending;
    if (ending?.kind !== "stuck" || this.#isStuckLogged) return;
    this.#isStuckLogged = true;
    this.#host.log.error(`troupe: ${this.label} is stuck: ${ending.text}`);
  }
}
