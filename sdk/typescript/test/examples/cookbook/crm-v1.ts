// Version 1 of a customer, with one address. See crm-v2.ts.

import { actor, App } from "troupe";
import * as z from "zod";

export const Customer = actor("Customer", {
  state: z.object({ email: z.string() }),
  api: { setEmail: { params: z.object({ address: z.string() }) } },
});

export const app = new App("crm").actor(Customer, {
  setEmail(c, { address }) {
    c.state.email = address;
  },
});
