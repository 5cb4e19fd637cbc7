// The stage's end of the protocol in ../stages.py. It blocks, so that no virtual time passes.

import { readSync, writeSync } from "node:fs";

const buffer = Buffer.alloc(65_536);
const noted = new Set();
let clock = () => 0;
/** Waits in virtual time. It is no captured variable, which the SDK would inspect at each step. */
export let sleep;
/** Stands for a deployment that fixes the program's bugs. */
export let isFixed = false;

export function fix() {
  isFixed = true;
}

export function begin(now, wait) {
  [clock, sleep, isFixed] = [now, wait, false];
  noted.clear();
  ask("begin");
}

export function read() {
  let line = "";
  while (!line.endsWith("\n")) {
    line += buffer.toString("ascii", 0, readSync(0, buffer) || process.exit(0));
  }
  return JSON.parse(line);
}

export function write(kind, members) {
  writeSync(1, `${JSON.stringify({ kind, time: clock(), ...members })}\n`);
}

export function ask(kind, members) {
  write(kind, members);
  return read();
}

/** Leaves out what a replay repeats. A note gets no reply. */
export function note(run, step, what, value = null) {
  const text = JSON.stringify([run, step, what, value]);
  if (!noted.has(text)) write("note", { run, step, what, value });
  noted.add(text);
}
