// A worker whose workflows use what differs between JavaScript runtimes.

import { AsyncLocalStorage } from "node:async_hooks";
import { App, Reject, workflow } from "troupe";
import * as z from "zod";

const app = new App("runtime", { cancellation: "stop" });
const tenants = new AsyncLocalStorage<string>();
const hasInspector = () => (process as { moduleLoadList?: string[] }).moduleLoadList
  ?.includes("NativeModule inspector") ?? false;

app.workflow(workflow("Steps", { result: z.unknown() }), (w) => tenants.run("acme", async () => {
  const early = Promise.all([w.step("decline", () => Promise.reject(new Reject("no")))]);
  const bytes = await w.step("a", () => Buffer.from(tenants.getStore() ?? "")).cleanup(() => 1);
  await w.race({ soon: w.sleep(50), late: w.sleep(60_000) });
  return [bytes.toString(), await early.catch(() => "caught"), await w.step("b", hasInspector)];
}));

app.workflow(workflow("Runs", { result: z.unknown() }), async (w) => {
  let to = await w.run("find", () => "ann");
  const sent = w.run("mail", () => to).catch(() => "failed");
  to = "bob";
  return sent;
});

await app.run();
process.exit();
