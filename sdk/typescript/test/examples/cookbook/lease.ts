// A lock that frees itself unless its holder renews it.

import { actor, App, Reject } from "troupe";
import * as z from "zod";

export const app = new App("locks");

const token = z.int(); // rises with each new holder
const leaseMs = z.int().min(1);
export const Lock = actor("Lock", {
  state: z.object({ owner: z.string(), token }),
  event: z.string(),
  api: {
    acquire: { params: z.object({ owner: z.string().min(1), leaseMs }), result: token },
    renew: { params: z.object({ token, leaseMs }) },
    release: { params: z.object({ token }) },
  },
});

function check(lock: { owner: string; token: number }, token: number): void {
  if (!lock.owner || token !== lock.token) throw new Reject("the lease has ended");
}

app.actor(Lock, {
  acquire(c, { owner, leaseMs }) {
    if (c.state.owner) throw new Reject(`held by ${c.state.owner}`);
    const token = Math.max(c.state.token + 1, c.now.getTime() * 1000);
    c.state = { owner, token };
    c.setTimer("lease", { afterMs: leaseMs }, "release", { token });
    c.publish(owner);
    return token;
  },
  renew(c, { token, leaseMs }) {
    check(c.state, token);
    c.setTimer("lease", { afterMs: leaseMs }, "release", { token });
  },
  release(c, { token }) {
    check(c.state, token);
    c.state.owner = "";
    c.cancelTimer("lease");
    c.publish("");
  },
});
