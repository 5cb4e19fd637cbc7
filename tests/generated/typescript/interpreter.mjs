// Turns a program into an app of the TypeScript SDK. Uses only its public API.

import assert from "node:assert/strict";
import * as troupe from "../../../sdk/typescript/build/lib/index.js";
import * as z from "../../../sdk/typescript/node_modules/zod/index.js";
import * as link from "./link.mjs";

/** Only the option `rejects` makes it final. */
export class Declined extends Error {}

const isCaught = (error) =>
  [troupe.StepFailed, troupe.StepUncertain, Declined].some((type) => error instanceof type);
const OUTCOMES = [[troupe.RunCancelled, "cancelled"], [troupe.Cancelled, "cancelled"],
  [troupe.StepUncertain, "uncertain"], [troupe.StepFailed, "failed"], [Declined, "failed"]];
/** An input's struct, before and after it is renamed. */
const FLOWS = ["flow", "route"].map((id) => z.object({ name: z.string() }).meta({ id }));
const ROWS = 3;
const OPTIONS = {
  retries: "retries", retry_delay_min: "retryDelayMinMs", retry_delay_max: "retryDelayMaxMs",
  retry_period: "retryPeriodMs", timeout: "timeoutMs", at_most_once: "atMostOnce",
};

/** Like a blocking call, it ignores its abort signal. */
export async function request(run, step, declines = false, { key = "", undoneKey } = {}) {
  const { reply, ms } = link.ask("attempt", { run, step, key, undone_key: undoneKey });
  await link.sleep(ms);
  if (reply === "reject") throw new (declines ? Declined : troupe.Reject)("the service rejects it");
  if (reply === "error" || reply === "lost") throw new Error("no response");
  return reply === "unstorable" ? request : step;
}

const keyedRequest = (run, step, declines) => request(run, step, declines, troupe.attempt());

function optionsOf({ options = {} }) {
  const named = Object.entries(options).map(([name, value]) => [OPTIONS[name], value]);
  return { atMostOnce: false, ...Object.fromEntries(named) };
}

/** The rows repeat the IDs in the fields, which no worker caches. */
async function checkedRows({ key, state, tables }) {
  const ids = [...state.removed, ...state.items.map(({ id }) => id)];
  const rows = [];
  for (let row = 0; row < ROWS; row++) rows.push(await tables.ids.get(row));
  const isRight = rows.every((stored = [], row) =>
    stored.join() === ids.filter((_, index) => index % ROWS === row).join());
  if (!isRight) link.note("", key, "wrong rows", `${JSON.stringify(rows)} beside ${ids}`);
  return rows;
}

/** The app and its types. Version 2 adds the field `extra` to items, signals and inputs. */
export function versionOf(program, version) {
  const lifetimeMs = program.lifetimes_ms[version - 1];
  const retryExceptions = program.retries_exceptions;
  const text = z.string().default("");
  const payload = z.object({ id: text, ...version === 2 && { extra: text } });
  const items = z.array(payload.extend({ version: z.int() }));
  const state = z.object({ items, removed: z.array(z.string()) });
  const list = {
    state,
    tables: { ids: { key: "int", value: z.array(z.string()) } },
    api: { add: { params: z.object({ id: z.string(), handler: z.string() }) } },
    queries: { show: { result: state } },
  };
  const handlers = {
    async add(c, { id, handler }) {
      if (handler === "later") {
        const message = { id, handler: retryExceptions ? "flaky" : "ok" };
        return c.setTimer(id, { afterMs: program.timer_ms }, "add", message);
      }
      link.note("", id, "handled", link.isFixed);
      const { items, removed } = c.state;
      const row = (removed.length + items.length) % ROWS;
      const stored = (await checkedRows(c))[row];
      if (stored) stored.push(id);
      else c.tables.ids.put(row, [id]);
      if (handler === "replace" && items.length > 0) removed.push(items.shift().id);
      items.push({ id, version, ...version === 2 && { extra: id } });
      if (handler === "reject") throw new troupe.Reject("the handler rejects it");
      if (handler === "throw" && !link.isFixed) throw new Error("a handler's bug");
      if (handler === "flaky" && link.ask("is_down", { message: id })) throw new Error("no reply");
    },
    show: (c) => checkedRows(c).then(() => c.state),
  };
  const code = {
    version,
    limit: { name: "service", max: program.limit, perMs: program.period_ms || undefined },
    request: keyedRequest,
    app: new troupe.App("generated", {
      version, shards: program.shards, workflowRetentionMs: lifetimeMs,
      cancellation: program.cancellation,
    }),
    cart: troupe.actor("cart", { ...list, expiryMs: lifetimeMs }),
    ledger: troupe.actor("ledger", list),
    spare: troupe.actor("spare", list),
    job: troupe.workflow("job", {
      input: payload.extend({ flow: FLOWS[version === 2 && program.renames ? 1 : 0] }),
      signals: { go: payload },
      result: z.array(z.string()),
      progress: z.string(),
    }),
  };
  for (const type of [code.cart, code.ledger]) code.app.actor(type, handlers, { retryExceptions });
  if (version === 1 && program.removes_type) code.app.actor(code.spare, handlers);
  code.app.workflow(code.job, async (w, { flow, id, extra = "" }) => {
    if (id) link.note(w.key, "input", "receives", { id, extra });
    return await interpret(code, w, program.flows[flow.name]);
  });
  return code;
}

export async function interpret(code, w, flow) {
  const trace = [];
  const message = (s) =>
    [code.ledger, "ledger", "add", { id: `${w.key} ${s.id}`, handler: s.handler }];
  const steps = {
    effect(s) {
      const options =
        { ...optionsOf(s), ...s.limited && { limit: { ...code.limit, key: s.limit_key } } };
      return w.options({ ...options, rejects: [Declined] })
        .step(s.id, code.request, w.key, s.id, "rejects" in s);
    },
    call: (s) => w.call(...message(s)),
    send: (s) => w.send(...message(s)),
    sleep: (s) => w.sleep(s.ms),
    signal: () => w.signal("go"),
    child: (s) => w.child(code.job, `${w.key}.${s.id}`, { flow: { name: s.id } }),
    query: () => w.call(code.ledger, "ledger", "show"),
    "signal run": (s) => w.workflow(code.job, w.key).signal("go", { id: `${w.key} ${s.id}` }),
    "await run": (s) => w.workflow(code.job, s.run ?? `${w.key}.${s.child}`).result(),
    "cancel run": (s) => w.workflow(code.job, s.run).cancel(),
  };
  const others = {
    async try(s) {
      try {
        await block(s.body);
      } catch (error) {
        if (!isCaught(error) && !s.blanket) throw error;
        await block(s.catch);
        if (s.rethrow) throw error;
      }
    },
    async parallel(s) {
      const failed = (await Promise.allSettled(s.body.map(statement))).find((end) => end.reason);
      if (failed && !s.blanket) throw failed.reason;
    },
    async race(s) {
      const rivals = s.body.map(start);
      const winner = await (s.named ? namedRace(rivals) : w.race(rivals));
      await wait(s.body[winner], rivals[winner]);
    },
    progress(s) {
      w.setProgress(s.id);
      record(s, "progress");
    },
    shielded: (s) => w.shielded(() => block(s.body)),
    "if version 2": (s) => block(code.version === 2 && w.version === 2 ? s.body : []),
    fail(s) {
      link.note(w.key, s.id, "fails");
      throw new troupe.Reject("the program fails");
    },
    bug(s) {
      if (!link.isFixed) throw new Error("a planted bug");
      link.note(w.key, s.id, "reads the time", w.now.getTime());
    },
    restart(s) {
      link.note(w.key, s.id, "restarts");
      return w.restart({ flow: { name: s.id } });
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

  /** It throws its winner's error, and the other form then shows whose that is. */
  async function namedRace(rivals) {
    try {
      const { name, value } = await w.race({ ...rivals });
      assert.deepEqual(value, await rivals[name]);
      return name;
    } catch (error) {
      if (!isCaught(error) || error instanceof troupe.Cancelled) throw error;
      return await w.race(rivals);
    }
  }

  function addUndo(step, undo, id) {
    const method = undo.cleanup ? "cleanup" : "undo";
    if (undo.handler) step[method](...message({ ...undo, id }));
    else step.undoOptions(optionsOf(undo))[method](code.request, w.key, id);
  }

  function start(s) {
    const step = steps[s.do](s);
    if (s.undo) addUndo(step, s.undo, `undo ${s.id}`);
    record(s, "started");
    return step;
  }

  async function wait(s, step) {
    try {
      let value = await (s.within_ms ? step.within(s.within_ms) : step);
      if (s.within_ms && value === undefined) {
        if (!s.give_up) return;
        step.cancel();
        record(s, "withdrawn");
        if (s.give_up !== "read") return;
        value = await step;
      }
      if (s.do === "effect") assert.equal(value, s.id);
      if (s.do === "signal") link.note(w.key, s.id, "receives", { extra: "", ...value });
      record(s, "ok");
    } catch (error) {
      const outcome = OUTCOMES.find(([type]) => error instanceof type);
      if (outcome) record(s, outcome[1]);
      throw error;
    }
  }

  await block(flow);
  link.note(w.key, "", "returns", trace);
  return trace;
}
