// Turns a program into an app of the TypeScript SDK. Uses only its public API.

import * as troupe from "../../../sdk/typescript/build/lib/index.js";
import * as z from "../../../sdk/typescript/node_modules/zod/index.js";
import * as link from "./link.mjs";

const OUTCOMES = [[troupe.RunCancelled, "cancelled"], [troupe.Cancelled, "cancelled"],
  [troupe.StepUncertain, "uncertain"], [troupe.StepFailed, "failed"]];
const OPTIONS = {
  retries: "retries", retry_delay_min: "retryDelayMinMs", retry_delay_max: "retryDelayMaxMs",
  retry_period: "retryPeriodMs", timeout: "timeoutMs", at_most_once: "atMostOnce",
};

/** Like a blocking call, the action ignores its abort signal. */
function request(run, step) {
  return async ({ key, undoneKey }) => {
    const { reply, ms } = link.ask("attempt", { run, step, key, undone_key: undoneKey });
    await link.sleep(ms);
    if (reply === "reject") throw new troupe.Reject("the service rejects it");
    if (reply === "error" || reply === "lost") throw new Error("no response");
  };
}

function optionsOf({ options = {} }) {
  const named = Object.entries(options).map(([name, value]) => [OPTIONS[name], value]);
  return { atMostOnce: false, ...Object.fromEntries(named) };
}

/** The app and its types. Version 2 adds the field `extra` to items, signals and inputs. */
export function versionOf(program, version) {
  const lifetimeMs = program.lifetimes_ms[version - 1];
  const text = z.string().default("");
  const payload = z.object({ id: text, ...version === 2 && { extra: text } });
  const items = z.array(payload.extend({ version: z.int() }));
  const state = z.object({ items, removed: z.array(z.string()) });
  const list = {
    state,
    api: { add: { params: z.object({ id: z.string(), handler: z.string() }) } },
    queries: { show: { result: state } },
  };
  const handlers = {
    add(c, { id, handler }) {
      if (handler === "later") {
        return c.setTimer(id, { afterMs: program.timer_ms }, "add", { id, handler: "ok" });
      }
      link.note("", id, "handled", link.isFixed);
      const { items, removed } = c.state;
      if (handler === "replace" && items.length > 0) removed.push(items.shift().id);
      items.push({ id, version, ...version === 2 && { extra: id } });
      if (handler === "reject") throw new troupe.Reject("the handler rejects it");
      if (handler === "throw" && !link.isFixed) throw new Error("a handler's bug");
    },
    show: (c) => c.state,
  };
  const code = {
    version,
    limit: { name: "service", max: program.limit },
    app: new troupe.App("generated",
      { version, shards: program.shards, workflowRetentionMs: lifetimeMs }),
    cart: troupe.actor("cart", { ...list, expiryMs: lifetimeMs }),
    ledger: troupe.actor("ledger", list),
    job: troupe.workflow("job", {
      input: payload.extend({ flow: z.string() }),
      signals: { go: payload },
      result: z.array(z.string()),
    }),
  };
  code.app.actor(code.cart, handlers).actor(code.ledger, handlers);
  code.app.workflow(code.job, async (w, { flow, id, extra = "" }) => {
    if (id) link.note(w.key, "input", "receives", { id, extra });
    const trace = await interpret(code, w, program.flows[flow]);
    link.note(w.key, "", "returns", trace);
    return trace;
  }, { cancellation: program.cancellation });
  return code;
}

async function interpret(code, w, flow) {
  const trace = [];
  const message = (s) =>
    [code.ledger, "ledger", "add", { id: `${w.key} ${s.id}`, handler: s.handler }];
  const steps = {
    effect: (s) => w.run(s.id, request(w.key, s.id),
      { ...optionsOf(s), ...s.limited && { limit: { ...code.limit, key: s.limit_key } } }),
    call: (s) => w.call(...message(s)),
    send: (s) => w.send(...message(s)),
    sleep: (s) => w.sleep(s.ms),
    signal: () => w.signal("go"),
    child: (s) => w.child(code.job, `${w.key}.${s.id}`, { flow: s.id }),
  };
  const others = {
    async try(s) {
      try {
        await block(s.body);
      } catch (error) {
        if (![troupe.StepFailed, troupe.StepUncertain].some((t) => error instanceof t)) throw error;
        await block(s.catch);
        if (s.rethrow) throw error;
      }
    },
    async parallel(s) {
      const failed = (await Promise.allSettled(s.body.map(statement))).find((end) => end.reason);
      if (failed) throw failed.reason;
    },
    async race(s) {
      const rivals = s.body.map(start);
      const winner = await w.race(rivals);
      await wait(s.body[winner], rivals[winner]);
    },
    shielded: (s) => w.shielded(() => block(s.body)),
    "if version 2": (s) => block(code.version === 2 && w.version === 2 ? s.body : []),
    fail() {
      throw new troupe.Reject("the program fails");
    },
    bug(s) {
      if (!link.isFixed) throw new Error("a planted bug");
      link.note(w.key, s.id, "reads the time", w.now.getTime());
    },
    restart(s) {
      link.note(w.key, s.id, "restarts");
      return w.restart({ flow: s.id });
    },
  };

  function record(s, outcome) {
    trace.push(`${s.id} ${outcome}`);
    link.note(w.key, s.id, outcome);
  }

  async function block(statements) {
    for (const s of statements) await statement(s);
  }

  async function statement(s) {
    if (s.do in others) return await others[s.do](s);
    const step = start(s);
    if (step && !s.no_wait) await wait(s, step);
  }

  function start(s) {
    const step = steps[s.do](s);
    if (s.undo?.handler) step.undo(...message({ ...s.undo, id: `undo ${s.id}` }));
    else if (s.undo) step.undo(request(w.key, `undo ${s.id}`), optionsOf(s.undo));
    record(s, "started");
    return step;
  }

  async function wait(s, step) {
    try {
      const value = await (s.within_ms ? step.within(s.within_ms) : step);
      if (s.within_ms && value === undefined) return;
      if (s.do === "signal") link.note(w.key, s.id, "receives", { extra: "", ...value });
      record(s, "ok");
    } catch (error) {
      const outcome = OUTCOMES.find(([type]) => error instanceof type);
      if (outcome) record(s, outcome[1]);
      throw error;
    }
  }

  await block(flow);
  return trace;
}
