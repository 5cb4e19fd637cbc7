// A node or worker process that a test can kill, pause and restart.

import { spawn, type ChildProcess } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { wrappedServers } from "./wrappers.js";

const OUTPUT_CHARACTERS_MAX = 1_000_000;

const children = new Set<ChildProcess>();
process.on("exit", () => children.forEach((child) => signal(child, "SIGKILL")));

function signal(child: ChildProcess | undefined, name: NodeJS.Signals): void {
  if (!child?.pid || child.exitCode !== null || child.signalCode !== null) return;
  const chain = [child.pid, ...wrappedServers(child.pid)];
  // A script must outlive a graceful stop, in order to pass on the server's exit code.
  for (const pid of name === "SIGTERM" ? chain.slice(-1) : chain) {
    try {
      process.kill(pid, name);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
    }
  }
}

/** @internal */
export interface Launch {
  name: string;
  command: string;
  args: readonly string[];
  env: NodeJS.ProcessEnv;
  timeoutMs: number;
  isReady: () => Promise<boolean>;
}

export class TestProcess {
  readonly #launch: Launch;
  #child: ChildProcess | undefined;
  #exit: Promise<number | null> = Promise.resolve(null);
  #output = "";

  /** @internal */
  constructor(launch: Launch) {
    this.#launch = launch;
  }

  /** The end of its stdout and stderr, over all its starts. */
  get output(): string {
    return this.#output;
  }

  /** Resolves when the process has ended, with its exit code, or null after a signal. */
  get exited(): Promise<number | null> {
    return this.#exit;
  }

  /** Ends it at once, with SIGKILL. */
  async kill(): Promise<void> {
    signal(this.#child, "SIGKILL");
    await this.#exit;
  }

  /** Asks it to stop, with SIGTERM, and returns its exit code. */
  stop(): Promise<number | null> {
    signal(this.#child, "SIGTERM");
    this.resume();
    return this.#exit;
  }

  /** Freezes it, like a machine that has stopped responding. */
  pause(): void {
    signal(this.#child, "SIGSTOP");
  }

  resume(): void {
    signal(this.#child, "SIGCONT");
  }

  /** Kills it if it runs, starts it, and waits until it is ready. A node keeps its data. */
  async restart(): Promise<void> {
    await this.kill();
    const { name, command, args, env, timeoutMs, isReady } = this.#launch;
    const child = spawn(command, args, { env, stdio: ["ignore", "pipe", "pipe"] });
    const record = (text: string): void => {
      this.#output = (this.#output + text).slice(-OUTPUT_CHARACTERS_MAX);
    };
    this.#child = child;
    children.add(child);
    child.stdout.setEncoding("utf8").on("data", record);
    child.stderr.setEncoding("utf8").on("data", record);
    child.on("error", (error) => record(`${error.message}\n`));
    this.#exit = new Promise((resolve) => child.on("close", (code) => {
      children.delete(child);
      resolve(code);
    }));
    const deadline = performance.now() + timeoutMs;
    while (!(await isReady())) {
      if (!children.has(child) || performance.now() > deadline) {
        const what = children.has(child) ? `is not ready after ${timeoutMs} ms` : "has exited";
        await this.kill();
        throw new Error(`${name} ${what}:\n${this.#output.slice(-4000)}`);
      }
      await sleep(25);
    }
  }
}
