// The app of the cluster tests.

import { AsyncResource } from "node:async_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import { App, Reject } from "troupe";
import { Account, Transfer } from "./bank.js";

export const app = new App("bank", { shards: 2 });

/** Calls back outside any handler, like a connection that was opened at the start. */
const pool = AsyncResource.bind((callback: () => void) => void setImmediate(callback));

app.actor(Account, {
  deposit(c, { cents }) {
    c.state.cents += cents;
    if (c.state.cents < 0n) throw new Reject("too little money");
    c.state.isEmpty = c.state.cents === 0n;
    c.publish({ cents: c.state.cents });
    return c.state.cents;
  },
  wait: (_, { ms }) => sleep(ms),
  block(c, { ms }) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
    return c.attempt;
  },
  forget() {
    void Promise.reject(new Reject("lost"));
    void sleep(0).then(() => Promise.reject(new Error("lost too")));
    void new Promise((_, reject) => pool(() => reject(new Error("lost in a pool"))));
  },
  balance: (c) => c.state.cents,
});

app.workflow(Transfer, async (w, { from, to, cents }) => {
  await w.call(Account, from, "deposit", { cents: -cents });
  const { by } = await w.signal("approve");
  await w.call(Account, to, "deposit", { cents });
  return w.step("receipt", () => `approved by ${by}`);
});
