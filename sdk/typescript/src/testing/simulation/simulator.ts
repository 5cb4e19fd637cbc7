// The child process troupe-simulator, as docs/specification/worker-protocol.md#the-simulator
// defines it. It keeps this process alive only while a reply is due, and ends with it.

import { spawn, type ChildProcess } from "node:child_process";
import type { Socket } from "node:net";
import { findSimulator } from "../server.js";

export interface HttpRequest {
  node: number;
  method: string;
  target: string;
  headers: Record<string, string>;
  body?: string;
}

export interface PlannedCall {
  type: string;
  key: string;
  name: string;
  body: string;
  status: number;
  response: string;
}

/** The members that an event has depend on its kind. */
export interface SimulatorEvent {
  kind: string;
  id: number;
  status: number;
  headers: Record<string, string>;
  body: string;
  fault: string;
  name: string;
  amount: number;
  calls: PlannedCall[];
}

export interface Progress {
  now_ms: number;
  time_ms: number;
  events: SimulatorEvent[];
}

/** A line of an exploration's timeline. */
export interface Line {
  actor: string;
  name: string;
  detail: string;
  kind?: "handler" | "step";
  outcome?: string;
}

const EXIT_MS = 30_000;

/** The simulator has rejected a command, or has ended. */
export class SimulatorError extends Error {}

/** The simulator rejects an unpaired surrogate, which a shortened text may have. */
function wellFormed(json: string): string {
  return json.includes("\\ud") ? json.replace(/\\\\|\\ud[89a-f]\w\w/g,
    (escape) => (escape.length > 2 ? "?" : escape)) : json;
}

export class Simulator {
  readonly #child: ChildProcess;
  readonly #output: Socket;
  readonly #askers: { resolve(line: string): void; reject(error: Error): void }[] = [];
  readonly #ended: Promise<void>;
  #partial = "";
  #failure: Error | undefined;

  constructor(path = findSimulator()) {
    // In its own session, so that it removes its files also after a signal to the test's group.
    const child = (this.#child = spawn(path, { stdio: "pipe", detached: true }));
    this.#output = child.stdout as Socket;
    child.stdout.setEncoding("utf8").on("data", (text: string) => this.#read(text));
    // Such as the timeline of a plan that passes.
    child.stderr.on("data", (bytes: Buffer) => process.stderr.write(bytes));
    child.stdin.on("error", () => undefined);
    child.on("error", ({ message }) => this.#fail(`cannot run the simulator: ${message}; install ` +
      "the npm package troupe-server, or set TROUPE_SIMULATOR to the path of troupe-simulator"));
    // Its exit status comes a moment after the end of its output.
    child.stdout.on("end", () => child.ref());
    this.#ended = new Promise((resolve) => child.on("close", (code, signal) => {
      this.#fail(`${path} has ended with ${signal ?? code}`);
      resolve();
    }));
    for (const handle of [child, child.stdin, child.stdout, child.stderr] as Socket[]) {
      handle.unref();
    }
  }

  async ask<T>(command: object): Promise<T> {
    if (this.#failure) throw this.#failure;
    const line = await new Promise<string>((resolve, reject) => {
      if (this.#askers.push({ resolve, reject }) === 1) this.#output.ref();
      this.#child.stdin?.write(`${wellFormed(JSON.stringify(command))}\n`);
    });
    const reply = JSON.parse(line) as T & { error?: string };
    if (reply.error !== undefined) throw new SimulatorError(reply.error);
    return reply;
  }

  /** At the end of its input, the simulator removes its files and exits. */
  close(): Promise<void> {
    const child = this.#child;
    for (const handle of [child, child.stdout, child.stderr] as Socket[]) handle.ref();
    child.stdin?.destroy();
    const timer = setTimeout(() => child.kill("SIGKILL"), EXIT_MS).unref();
    return this.#ended.finally(() => clearTimeout(timer));
  }

  #read(text: string): void {
    const lines = text.split("\n");
    lines[0] = this.#partial + lines[0];
    this.#partial = lines.pop() ?? "";
    for (const line of lines) this.#askers.shift()?.resolve(line);
    if (this.#askers.length === 0) this.#output.unref();
  }

  #fail(message: string): void {
    this.#failure ??= new SimulatorError(message);
    for (const asker of this.#askers.splice(0)) asker.reject(this.#failure);
  }
}
