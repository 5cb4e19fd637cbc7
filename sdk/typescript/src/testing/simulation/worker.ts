// An ordinary worker in a simulated process.

import { type Connection, type HttpResponse, Timeout } from "../../worker/http.js";
import { LeaseList } from "../../worker/lease-list.js";
import type { Platform } from "../../worker/platform.js";
import { Worker, type Program, type WorkerOptions } from "../../worker/worker.js";
import { currentActivity } from "./activities.js";
import { connectionError, destinationOf } from "./network.js";
import type { Process } from "./world.js";

const HEADERS = { "Content-Type": "application/json", Prefer: "exact-json" };

/** No thread reads it, so all workers can share one. */
let leases: LeaseList | undefined;

class SimulatedConnection implements Connection {
  readonly receiving = 0;
  readonly authority = undefined;
  readonly #process: Process;
  readonly #inFlight = new Set<(error: Error) => void>();

  constructor(readonly endpoint: string, process: Process) {
    this.#process = process;
  }

  send(
    method: string, target: string, _: string, body: string, timeoutMs: number,
  ): Promise<HttpResponse> {
    return new Promise((resolve, reject) => {
      const process = this.#process;
      const end = (outcome: HttpResponse | Error): void => {
        this.#inFlight.delete(end);
        cancelRequest();
        cancelTimer();
        if (outcome instanceof Error) reject(outcome);
        else resolve(outcome);
      };
      const { node } = destinationOf(this.endpoint);
      const request = { node, method, target, headers: HEADERS, body };
      const cancelRequest = process.world.request(process, request,
        (event) => end(event.kind === "response" ? event : connectionError(event)));
      const cancelTimer =
        process.after(timeoutMs, () => end(new Timeout(`no response within ${timeoutMs} ms`)));
      this.#inFlight.add(end);
    });
  }

  close(): void {
    for (const end of this.#inFlight) end(new Error("the connection was closed"));
  }
}

function platformOf(process: Process): Platform {
  return {
    clock: { now: () => process.world.nowMs, after: (...args) => process.after(...args) },
    newName: () => process.name,
    newLeaseList: () => (leases ??= new LeaseList()),
    connect: (endpoint) => new SimulatedConnection(endpoint, process),
    defer: (task) => process.post(task),
    waitForCluster(response) {
      const activity = currentActivity();
      if (!activity) return response;
      activity.virtualWaits++;
      return response.finally(() => activity.virtualWaits--);
    },
    serve: () => () => Promise.resolve(),
  };
}

export class SimulatedWorker {
  /** The app's version. */
  readonly version: number;
  /** @internal Settles when it has registered, or was killed before that. */
  readonly started: Promise<void>;
  readonly #process: Process;
  #worker: Worker | undefined;
  #onStarted: (() => void) | undefined;

  /** @internal */
  constructor(process: Process, program: Program, options: WorkerOptions) {
    const { world } = process;
    this.version = program.version;
    this.#process = process;
    world.chores++;
    this.started = new Promise<void>((resolve, reject) => {
      this.#onStarted = resolve;
      const platform = platformOf(process);
      void world.detached(() => Worker.start(program, options, platform).then((worker) => {
        this.#worker = worker;
        resolve();
        return worker.stopped.catch((error: unknown) => world.fail(error));
      }, reject).finally(() => world.end(process)));
    }).finally(() => world.chores--);
  }

  get state(): "running" | "paused" | "ended" {
    return this.#process.state;
  }

  /** @internal */
  get isCurrent(): boolean {
    return this.#process === this.#process.world.current;
  }

  /** Ends it at once. Nothing that it has not sent yet reaches the cluster. */
  kill(): void {
    this.#process.world.end(this.#process);
    this.#onStarted?.();
  }

  /** Freezes it, like a machine that has stopped responding. */
  pause(): void {
    if (this.state === "running") this.#process.state = "paused";
  }

  resume(): void {
    if (this.state !== "paused") return;
    this.#process.state = "running";
    for (const task of this.#process.held.splice(0)) this.#process.post(task);
  }

  /** Lets its handlers and steps end, as after SIGTERM. */
  stop(): Promise<void> {
    const { world } = this.#process;
    this.resume();
    this.started.then(() => world.detached(() => this.#worker?.stop())).catch(() => undefined);
    return world.wait({ isMet: () => this.state === "ended" });
  }
}
