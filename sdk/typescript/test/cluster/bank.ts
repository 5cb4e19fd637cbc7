// The declarations that the cluster tests and their worker share.

import { actor, workflow } from "troupe/client";
import * as z from "zod";

const money = z.object({ cents: z.int64() });
const delay = z.object({ ms: z.int() });

export const Account = actor("Account", {
  state: money.extend({ isEmpty: z.boolean() }),
  event: money,
  indexes: ["isEmpty"],
  api: {
    deposit: { params: money, result: z.int64() },
    wait: { params: delay },
    forget: {},
    block: { params: delay, result: z.int() },
  },
  queries: { balance: { result: z.int64() } },
});

export const Transfer = workflow("Transfer", {
  input: money.extend({ from: z.string(), to: z.string() }),
  result: z.string(),
  signals: { approve: z.object({ by: z.string() }) },
});
