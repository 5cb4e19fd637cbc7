// Version 2 of the customer in crm-v1.ts, which replaces one address by a list.

import { actor, App, retired } from "troupe";
import * as z from "zod";

export const Customer = actor("Customer", {
  state: z.object({ emails: z.array(z.string()), email: retired(z.string()) }),
  api: { setEmail: { params: z.object({ address: z.string() }) } },
  queries: { history: { result: z.array(z.string()) } },
});

export const app = new App("crm", { version: 2 }).actor(Customer, {
  setEmail(c, { address }) {
    c.state.emails.push(address);
  },
  history: (c) => c.state.emails,
}, {
  migrate(c, from) {
    if (from < 2 && c.state.email) c.state.emails = [c.state.email];
  },
});
