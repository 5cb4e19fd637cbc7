// Reports a client call in a workflow's function, and one that waits for its own handler's end.

import { type Awaited, guard } from "../client/guard.js";
import { locationIn } from "../handler/location.js";
import { origin } from "../handler/origin.js";
import { driver } from "../workflow/live/driver.js";
import { Execution } from "../workflow/live/execution.js";

const FRAMES = 100;
const warned = new WeakSet<object>();

/** The request may be harmless to repeat, so only a simulation fails. */
function checkUse(): void {
  const from = origin.getStore();
  if (!from || !("noteResource" in from) || !(driver.current instanceof Execution)) return;
  const { label, log, code } = driver.current.run;
  if (warned.has(code)) return;
  const text = `${label} repeats a client's request in every replay; use w.call or w.send, or ` +
    `use the client inside w.step (${locationIn(new Error().stack) ?? code.location})`;
  if (code.probe) return code.probe.fail(text);
  warned.add(code);
  log.warn(`troupe: ${text}`);
}

/** A call that the handler does not await works. An async stack trace shows what awaits it. */
async function rejectIfAwaited({ type, key }: Awaited): Promise<void> {
  // An async function that returns a promise follows it one microtask later.
  await Promise.resolve().then();
  // eslint-disable-next-line @typescript-eslint/unbound-method -- it is only restored
  const { prepareStackTrace, stackTraceLimit } = Error;
  Error.prepareStackTrace = (_, sites) => sites.map((site) => site.getFunctionName()).join();
  Error.stackTraceLimit = FRAMES;
  const { stack = "" } = new Error();
  Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  if (!stack.includes("#awaitHandler")) return;
  throw new Error(`${type}/${key} awaits a call to itself, but runs one command at a time; use ` +
    "c.send, or call a plain function");
}

function checkCommand(actor: Awaited): Promise<void> | undefined {
  const from = origin.getStore();
  if (!from || !("c" in from) || from.c.closed) return undefined;
  const isOwn = from.type === actor.type && from.c.key === actor.key &&
    from.app?.base === actor.base &&
    from.app.endpoints.some((one) => actor.endpoints.includes(one));
  return isOwn ? rejectIfAwaited(actor) : undefined;
}

export function guardClients(): void {
  Object.assign(guard, { checkUse, checkCommand });
}
