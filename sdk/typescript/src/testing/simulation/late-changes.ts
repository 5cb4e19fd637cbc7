// Fails a simulation in which work that has outlived its handler changes the state or a row. It
// compares them around each such callback, which would be too slow for a real worker.

import { createHook } from "node:async_hooks";
import { origin, type HandlerRun } from "../../handler/origin.js";
import { shared } from "../patches.js";
import { currentActivity } from "./activities.js";

const running = new Map<number, [c: HandlerRun, before: string]>();

function currentContext(): HandlerRun | undefined {
  const from = origin.getStore();
  return from && "c" in from ? from.c : undefined;
}

const hook = createHook({
  init() {
    const c = currentContext();
    const world = c && !c.failTest && currentActivity()?.process.world;
    if (world) c.failTest = (error) => world.fail(error);
  },
  before(id) {
    const c = currentContext();
    if (c?.failTest && c.hasCommitted) running.set(id, [c, c.fingerprint()]);
  },
  after(id) {
    const found = running.get(id);
    if (!found) return;
    running.delete(id);
    if (found[0].fingerprint() !== found[1]) found[0].reportLate("a change");
  },
});

/** Returns the function that ends it. */
export const watchLateChanges = shared(() => {
  hook.enable();
  return [() => void hook.disable()];
});
