// A stage without Troupe's engine: its `w` is plain promises, with no journal and no replay.
//
// It shows what a program means as ordinary code. It follows the manual, and has no operator or
// fault.

import { setImmediate } from "node:timers/promises";
import { Reject, StepFailed, StepUncertain } from "../../../sdk/typescript/build/lib/index.js";
import { Declined, interpret, request } from "./interpreter.mjs";
import * as link from "./link.mjs";

const MESSAGE_MS = 10;
const timers = [];
let nowMs = 0;

const sleep = (ms) => new Promise((ring) => timers.push({ dueMs: nowMs + ms, ring }));

class Step {
  constructor(w, work) {
    w.steps++;
    this.w = w;
    this.result = work(this);
    this.ended = this.result.catch(() => {});
  }

  then(...callbacks) {
    return this.w.race([this]).then(async () => {
      const value = await this.result;
      this.isRead = true;
      return value;
    }).then(...callbacks);
  }

  async within(ms) {
    return await this.w.race([this, this.w.sleep(ms)]) === 0 ? await this ?? null : undefined;
  }

  cancel() {
    this.isCancelled = true;
  }

  undoOptions(options) {
    return Object.assign(this, { options });
  }

  undo(...args) {
    this.w.undos.push({ step: this, args });
  }

  cleanup(...args) {
    this.w.undos.push({ step: this, args, always: true });
  }
}

async function retry(action, options, step) {
  const { atMostOnce, retries = atMostOnce ? 0 : Infinity, timeoutMs = 60_000 } = options;
  for (let earlier = 0; ; earlier++) {
    const [{ status, value, reason } = {}] =
      await Promise.race([Promise.allSettled([action()]), sleep(timeoutMs).then(() => [])]);
    if (options.rejects?.some((type) => reason instanceof type)) throw reason;
    if (reason instanceof Reject) throw new StepFailed();
    step.mayHaveRun = true;
    if (status === "fulfilled") return value;
    if (earlier >= retries || (atMostOnce && !status)) {
      throw Object.assign(new StepUncertain(), { step });
    }
  }
}

class Workflow {
  version = 1;
  status = { phase: "running" };
  steps = 0;
  undos = [];
  #signals;
  /** The steps that a wait needs a signal for. */
  #takers = new Set();

  constructor(world, key, flow, signals = []) {
    this.#signals = signals;
    Object.assign(this, { world, key });
    world.runs.set(key, this);
    this.result = this.#execute(flow);
    this.result.catch(() => {});
  }

  async #execute(flow) {
    await sleep(MESSAGE_MS);
    try {
      const result = await interpret({ version: 1, request }, this, this.world.program.flows[flow]);
      await this.#finish(false);
      Object.assign(this.status, { phase: "completed", result });
      return result;
    } catch (error) {
      if (error.restart) return this.#finish(false).then(() => this.#execute(error.restart));
      await (this.#failsRun(error) ? this.#finish(true) : this.#stick());
      this.status.phase = "failed";
      throw new StepFailed();
    }
  }

  #failsRun(error) {
    if (error instanceof StepUncertain) return this.undos.some(({ step }) => step === error.step);
    if (error.stepsAtBug === this.steps) return this.world.program.cancellation !== "stop";
    return error instanceof Reject || error instanceof Declined;
  }

  async #finish(hasFailed) {
    for (const { step, args, always } of this.undos.splice(0).reverse()) {
      await step.ended;
      const isDue = hasFailed || always || (step.isCancelled && !step.isRead);
      if (!isDue || !step.mayHaveRun) continue;
      const undo = typeof args[0] === "function"
        ? this.options(step.options).step("", ...args) : this.call(...args);
      await undo.result.catch((error) => error instanceof StepUncertain && this.#stick());
    }
  }

  #stick() {
    this.status.phase = "stuck";
    return new Promise(() => {});
  }

  #deliver(...signals) {
    this.#signals.push(...signals);
    for (const step of [...this.#takers].slice(0, this.#signals.length)) {
      this.#takers.delete(step);
      step.take(this.#signals.shift());
      step.take = undefined;
    }
  }

  // The program calls the rest.

  options(options) {
    const step = (_name, action, ...args) =>
      new Step(this, (own) => retry(() => action(...args), options, own));
    return { step };
  }

  call(_type, _key, _name, { id, handler } = {}) {
    return new Step(this, async (step) => {
      await sleep(MESSAGE_MS);
      if (id) link.note("", id, "handled");
      if (handler === "reject") throw new StepFailed();
      if (handler === "throw") throw Object.assign(new StepFailed(), { stepsAtBug: this.steps });
      step.mayHaveRun = true;
    });
  }

  send(...message) {
    this.call(...message);
  }

  sleep(ms) {
    return new Step(this, () => sleep(ms));
  }

  signal() {
    return new Step(this, (step) => new Promise((take) => Object.assign(step, { take })));
  }

  child(_type, key, { flow }) {
    return new Step(this, () => new Workflow(this.world, key, flow.name).result);
  }

  workflow(_type, key) {
    const run = this.world.runs.get(key);
    return {
      signal: (_name, value) => new Step(this, async () => run.#deliver(value)),
      result: () => new Step(this, () => run?.result ?? Promise.reject(new StepFailed())),
    };
  }

  async race(given) {
    const steps = Object.values(given);
    for (const step of steps) if (step.take) this.#takers.add(step);
    this.#deliver();
    const index = await Promise.race(steps.map((step, at) => step.ended.then(() => at)));
    for (const step of steps) this.#takers.delete(step);
    if (Array.isArray(given)) return index;
    return { name: Object.keys(given)[index], value: await steps[index] };
  }

  shielded(scope) {
    return scope();
  }

  setProgress(progress) {
    this.status.progress = progress;
  }

  restart({ flow }) {
    throw Object.assign(new Error(), { restart: flow.name });
  }
}

for (let job; (job = link.read());) {
  const world = { program: job.program, runs: new Map() };
  link.begin(() => nowMs, sleep);
  for (const words of job.program.script.map((line) => line.split(" "))) {
    const [flow, signals] = [words.at(-1), words.includes("signal") ? [{}] : []];
    if (words[0] === "start") new Workflow(world, `${flow}1`, flow, signals);
  }
  while (timers.length > 0) {
    const { dueMs, ring } = timers.sort((a, b) => a.dueMs - b.dueMs).shift();
    nowMs = dueMs;
    ring();
    await setImmediate();
  }
  for (const [run, { status }] of world.runs) link.ask("status", { run, status });
  link.write("end", { report: "" });
}
