// Decodes variables and files as troupectl does, and rereads files that may be replaced.

import { messageOf } from "./errors.js";

export interface Files {
  readFileSync(path: string): Uint8Array;
  statSync(path: string): { isFile(): boolean };
}

const REREAD_MS = 1000;

/** Undefined in a browser. */
export function variable(name: string): string | undefined {
  const { process } = globalThis as { process?: { env: Record<string, string | undefined> } };
  return process?.env[name];
}

/** A module of Node.js. Its name is not a literal, so that a bundler for browsers ignores it. */
export function builtIn<T>(name: string): Promise<T> {
  return import(/* webpackIgnore: true */ /* @vite-ignore */ name) as Promise<T>;
}

/** Without the byte order mark and the final line endings that a file leaves in a variable. */
export function plain(value: string): string {
  return value.replace(/^\uFEFF|[\r\n]+$/g, "");
}

/** UTF-8, with or without a byte order mark. Zero bytes are valid in that, but are not text. */
export function decode(bytes: Uint8Array): string {
  try {
    if (!bytes.includes(0)) return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch {
    // Reported below.
  }
  throw new TypeError("is not UTF-8 text; save it as UTF-8");
}

/** Of a secret's file. An error repeats none of it. */
export function firstLine(bytes: Uint8Array): string {
  const [line] = decode(bytes).split(/[\r\n]/, 1);
  if (!line) throw new TypeError("the first line is empty");
  return line;
}

/**
 * While the file is missing or invalid, as when it is being written, its last value stays in use.
 * A pipe is not read again.
 */
export class WatchedFile<T> {
  readonly #files: Files;
  readonly #parse: (bytes: Uint8Array) => T;
  #value: T;
  #readAt = performance.now();

  constructor(files: Files, readonly path: string, parse: (bytes: Uint8Array) => T) {
    this.#files = files;
    this.#parse = parse;
    try {
      this.#value = parse(files.readFileSync(path));
    } catch (error) {
      throw new TypeError(`${path}: ${messageOf(error)}`);
    }
  }

  /** At most a second old. */
  current(): T {
    return performance.now() - this.#readAt < REREAD_MS ? this.#value : this.reread();
  }

  reread(): T {
    this.#readAt = performance.now();
    try {
      if (this.#files.statSync(this.path).isFile()) {
        this.#value = this.#parse(this.#files.readFileSync(this.path));
      }
    } catch {
      // The last value stays.
    }
    return this.#value;
  }
}
