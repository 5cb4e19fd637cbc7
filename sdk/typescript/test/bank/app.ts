// tests/sdk/bank_app.py in TypeScript, in its versions 1 and 3: app.js VERSION.

import { setTimeout as sleep } from "node:timers/promises";
import { actor, App, Reject, Retry } from "troupe";
import * as z from "zod";

const version = Number(process.argv[2]);
const state = z.object({ balance: z.int(), period: z.int(), change: z.int() });

const Account = actor("Account", {
  state: version === 1 ? state : state.extend({ bookings: z.int() }),
  api: {
    open: { params: z.object({ cents: z.int() }) },
    transfer: {
      params: z.object({ to: z.string(), cents_max: z.int(), period: z.int() }),
      result: z.int(),
    },
  },
  internal: { book: { params: z.object({ cents: z.int(), period: z.int() }) } },
});

type State = z.infer<typeof state> & { bookings?: number };

function book(account: State, cents: number, period: number) {
  if (account.bookings !== undefined) account.bookings += 1;
  account.balance += cents;
  if (period > account.period) Object.assign(account, { period, change: 0 });
  if (period === account.period) account.change += cents;
}

const app = new App("bank", { version, shards: 16 });
app.actor(Account, {
  open(c, { cents }) {
    c.state.balance += cents;
  },
  async transfer(c, { to, cents_max, period }) {
    const cents = 1 + Math.floor(Math.random() * cents_max);
    book(c.state, -cents, period);
    c.send(Account, to, "book", { cents, period });
    await sleep(Math.random() * 30);
    if (c.state.balance < 0) throw new Reject("insufficient funds");
    if (version === 3 && Math.random() < 0.5) throw new Error("a bug in version 3");
    if (Math.random() < 0.02) throw new Retry(50);
    return cents;
  },
  book(c, { cents, period }) {
    book(c.state, cents, period);
  },
});

await app.run();
