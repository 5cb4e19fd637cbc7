// One run of an exploration: what the test declares, the plan's faults of workers, and the checks.

import type { Client } from "../../client/client.js";
import { errorOf } from "../../connection.js";
import type {
  Actor, ActorDeclaration, Names, ParamsIn, ParamsOut, ResultOut, State,
} from "../../declarations/actor.js";
import { messageOf, type TroupeError } from "../../errors.js";
import { checkKey } from "../../handler/context.js";
import { locationIn } from "../../handler/location.js";
import { parseJson } from "../../values/json.js";
import type { App } from "../../worker/app.js";
import { randomOf } from "../../workflow/code.js";
import type { Fault, Stub } from "../simulation/faults.js";
import { Simulation, type SimulationOptions } from "../simulation/simulation.js";
import type { PlannedCall, Simulator, SimulatorEvent } from "../simulation/simulator.js";
import type { SimulatedWorker } from "../simulation/worker.js";
import { Timeline } from "./timeline.js";

/** A call of the plan. `outcome_unknown` means that it may have run. */
export type CallResult<D, N> = { key: string; params: ParamsOut<D, N> } &
  ({ ok: true; value: ResultOut<D, N> } | { ok: false; error: TroupeError });

type Params<D, N> = ParamsIn<D, N> | (() => ParamsIn<D, N>);
type MayCallArgs<D, N> = Record<never, never> extends ParamsIn<D, N>
  ? [params?: Params<D, N>]
  : [params: Params<D, N>];

/** @internal A check or invariant is false. */
export class Broken extends Error {
  constructor(readonly check: string, detail: string) {
    super(detail);
  }
}

/** @internal Its work is retried for ever, and so never becomes a dead letter. */
export class StillThrowing extends Error {
  constructor(readonly handler: string, detail: string) {
    super(detail);
  }
}

/** @internal A mistake in the test, which no other plan would avoid. */
export class Misuse extends Error {}

/** How many values a function of `mayCall` gives for one plan. */
const BODIES = 16;
const KEEPS_RUNS = { keepRuns: true };

export class Trial {
  /** For setting up state before `run`, and for queries after it. */
  declare readonly client: Client;
  /** @internal */
  declare readonly simulation: Simulation;
  /** @internal */
  allowsDeadLetters = false;
  readonly #seed: number;
  readonly #calls: { type: string; keys: string[]; name: string; bodies: string[] }[] = [];
  readonly #invariants: { type: Actor; name: string; holds(state: unknown, key: string): unknown }[]
    = [];
  readonly #failing: string[] = [];
  readonly #paused: SimulatedWorker[] = [];
  readonly #first: App;
  #app: App;
  #upgrade: App | undefined;
  #phase: "declaring" | "running" | "ended" = "declaring";
  #planned: PlannedCall[] = [];
  #randoms = 0;

  private constructor(app: App, seed: number) {
    this.#first = this.#app = app;
    this.#seed = seed;
  }

  /** @internal */
  static async start(app: App, simulator: Simulator, options: SimulationOptions): Promise<Trial> {
    const trial = new Trial(app, options.seed ?? 1);
    const observer = new Timeline({
      add: (line) => void trial.simulation.world.log.push(line),
      stored: (type, key, state) => trial.#checkInvariants(type, key, state),
    });
    const onEvent = (event: SimulatorEvent): void => trial.#perform(event);
    const simulation = await Simulation.start(app, options, { simulator, observer, onEvent });
    return Object.assign(trial, { simulation, client: simulation.client });
  }

  /** @internal */
  get hasRun(): boolean {
    return this.#phase === "ended";
  }

  /** The virtual time. */
  get now(): Date {
    return this.simulation.now;
  }

  /**
   * The plan may send this command or query to actors or runs with these keys. Two or three keys
   * give the most collisions. The params may be a function that uses `number` and `pick`.
   */
  mayCall<D extends ActorDeclaration, N extends Names<D, "api" | "queries">>(
    type: Actor<D>, keys: readonly string[], name: N, ...args: MayCallArgs<D, N>
  ): void;
  mayCall(type: Actor, keys: readonly string[], name: string, params: unknown = {}): void {
    this.#declare("mayCall", () => {
      if (!Array.isArray(keys) || keys.length === 0) throw new TypeError("it needs a list of keys");
      const { params: codec } = type.message(name, "api", "queries");
      const values = typeof params === "function"
        ? Array.from({ length: BODIES }, () => (params as () => unknown)())
        : [params];
      for (const key of keys as string[]) checkKey(key, "a key");
      const bodies = values.map((value) => codec.encode(value));
      this.#calls.push({ type: type.name, keys: [...keys as string[]], name, bodies });
    });
  }

  /** The plan may fail a step with this name permanently, without running it. */
  mayFail(name: string): void {
    this.#declare("mayFail", () => {
      checkKey(name, "a step's name");
      this.#failing.push(name);
    });
  }

  /** The plan may start a worker of this version beside the old ones, which keep their runs. */
  mayUpgrade(app: App): void {
    this.#declare("mayUpgrade", () => {
      if (app.name !== this.#app.name || app.program().version <= this.#app.program().version) {
        throw new TypeError("it needs an app with the same name and a higher version");
      }
      this.#upgrade = app;
    });
  }

  /** The predicate must be true after each handler of this declaration that keeps its actor. */
  always<D extends ActorDeclaration>(
    type: Actor<D>, name: string, holds: (state: State<D>, key: string) => boolean,
  ): void {
    this.#declare("always", () => this.#invariants.push({ type, name, holds }));
  }

  /** Replaces the action of every step with this name. That of an undo step is "undo NAME". */
  stub(name: string, stub: Stub): void {
    this.simulation.stub(name, stub);
  }

  /** A random whole number. Both bounds are included. */
  number(lowest: number, highest: number): number {
    if (!Number.isSafeInteger(lowest) || !Number.isSafeInteger(highest) || lowest > highest) {
      this.#fail(new Misuse(`number needs two whole numbers in order, not ${lowest}, ${highest}`));
    }
    const random = randomOf(`trial ${this.#seed}`, this.#randoms++);
    return lowest + Math.floor(random * (highest - lowest + 1));
  }

  pick<const T>(values: readonly T[]): T {
    if (values.length === 0) this.#fail(new Misuse("pick needs at least one value"));
    return values[this.number(0, values.length - 1)] as T;
  }

  /** Takes this much virtual time, in a stub, in a mock or in the test. */
  sleep(ms: number): Promise<void> {
    return this.simulation.sleep(ms);
  }

  /** Carries out the plan. Resolves when the cluster has healed, and the app has drained. */
  async run(): Promise<void> {
    const { world } = this.simulation;
    this.#declare("run", () => this.#checkDeclarations());
    this.#phase = "running";
    await world.command({
      do: "plan", app: this.#app.name, calls: this.#calls, shards: this.#app.program().shards,
      may_upgrade: this.#upgrade !== undefined, may_fail: this.#failing,
    });
    const goal = { what: "the plan", deadline: Infinity };
    await world.wait({ goal, isPlan: true, isMet: () => this.hasRun });
    for (const [actor, { handler, problem }] of this.allowsDeadLetters ? [] : world.throwing) {
      this.#fail(new StillThrowing(handler, `${actor}: ${problem}`));
    }
  }

  /**
   * The trial fails unless the condition is true. Shrinking keeps a plan if a check of the same
   * name fails, so put keys and values into `detail`.
   */
  check(name: string, condition: boolean, detail = ""): void {
    if (!condition) this.#fail(new Broken(name, detail));
  }

  /** An actor's stored fields, or their defaults. */
  state<D extends ActorDeclaration>(type: Actor<D>, key: string): Promise<State<D>> {
    return this.simulation.state(type, key);
  }

  /** The fields of all stored actors of a type, by key. */
  actors<D extends ActorDeclaration>(type: Actor<D>): Promise<Map<string, State<D>>> {
    return this.simulation.actors(type);
  }

  /** The plan's calls of one message, in the order of sending. */
  results<D extends ActorDeclaration, N extends Names<D, "api" | "queries">>(
    type: Actor<D>, name: N,
  ): CallResult<D, N>[] {
    if (!this.hasRun) this.#fail(new Misuse("call results after await t.run()"));
    const { params, result } = type.message(name, "api", "queries");
    return this.#planned.filter((call) => call.type === type.name && call.name === name)
      .map(({ key, body, status, response }) => ({
        key,
        params: params.decode(parseJson(body)),
        ...status === 200
          ? { ok: true, value: result.decode(parseJson(response)) }
          : { ok: false, error: errorOf(status, response, "") },
      }) as CallResult<D, N>);
  }

  /** Even if the test or a retry catches it. */
  #fail(error: Error): never {
    this.simulation.world.fail(error);
    throw error;
  }

  #declare(name: string, body: () => unknown): void {
    try {
      if (this.#phase !== "declaring") throw new Error("the plan has already begun");
      body();
    } catch (error) {
      const location = locationIn(new Error().stack);
      this.#fail(new Misuse(`${name}: ${messageOf(error)}${location ? ` (${location})` : ""}`));
    }
  }

  #checkDeclarations(): void {
    const known = [this.#first, this.#upgrade ?? []].flat()
      .flatMap((app) => [...app.program().types.values()]);
    for (const { type } of this.#calls) {
      if (known.some((one) => one.type.name === type)) continue;
      throw new TypeError(`mayCall names ${type}, which the app does not have`);
    }
    for (const { type, name } of this.#invariants) {
      if (known.some((one) => one.type === type && !one.workflow)) continue;
      throw new TypeError(`"${name}" needs the declaration of one of the app's actor types`);
    }
  }

  #checkInvariants(type: Actor, key: string, state: string): void {
    const { world } = this.simulation;
    for (const invariant of this.#invariants) {
      if (invariant.type !== type) continue;
      try {
        const holds = invariant.holds(type.state.read(parseJson(state)), key);
        // A predicate that only asserts returns nothing.
        if (holds instanceof Promise) throw new Misuse(`"${invariant.name}" cannot be async`);
        if (holds ?? true) continue;
        world.fail(new Broken(invariant.name, `${type.name}/${key} has ${state.slice(0, 500)}`));
      } catch (error) {
        world.fail(error);
      }
    }
  }

  #perform({ kind, fault, name, amount, calls }: SimulatorEvent): void {
    const { simulation } = this;
    const oldest = simulation.workers.find(({ state }) => state === "running");
    if (kind === "upgrade") this.#app = this.#upgrade ?? this.#app;
    if (kind === "upgrade" || kind === "start_worker") {
      simulation.launch(this.#app, KEEPS_RUNS);
    } else if (kind === "kill_worker") {
      oldest?.kill();
    } else if (kind === "pause_worker" && oldest) {
      oldest.pause();
      this.#paused.push(oldest);
    } else if (kind === "resume_worker") {
      this.#paused.shift()?.resume();
    } else if (kind === "fault") {
      simulation.faults.announce(name, { kind: fault as Fault["kind"], amount });
    } else if (kind === "drained") {
      [this.#phase, this.#planned] = ["ended", calls];
    } else if (kind === "failed") {
      simulation.world.fail(new FoundBySimulator());
    }
  }
}

/** @internal The simulator has the description. */
export class FoundBySimulator extends Error {}
