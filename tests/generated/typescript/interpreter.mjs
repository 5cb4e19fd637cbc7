// Turns a program into an app of the TypeScript SDK. Uses only its public API.

import assert from "node:assert/strict";
import * as troupe from "../../../sdk/typescript/build/lib/index.js";
import * as z from "../../../sdk/typescript/node_modules/zod/index.js";
import * as link from "./link.mjs";

/** Only the option `rejects` makes it final. */
class Declined extends Error {}

const isCaught = (error) =>
  [troupe.StepFailed, troupe.StepUncertain, Declined].some((type) => error instanceof type);
const OUTCOMES = [[troupe.RunCancelled, "cancelled"], [troupe.StepTimeout, "timeout"],
  [troupe.StepUncertain, "uncertain"], [troupe.StepFailed, "failed"], [Declined, "failed"],
  [troupe.Reject, "failed"]];
const outcomeOf = (error) => OUTCOMES.find(([type]) => error instanceof type)?.[1] ?? "bug";
/** An input's struct, before and after it is renamed. */
const FLOWS = ["flow", "route"].map((id) => z.object({ name: z.string() }).meta({ id }));
const ROWS = 3;
const OPTIONS = {
  retries: "retries", retry_delay_min: "retryDelayMinMs", retry_delay_max: "retryDelayMaxMs",
  retry_period: "retryPeriodMs", timeout: "timeoutMs", at_most_once: "atMostOnce",
};

/** Like a blocking call, it ignores its abort signal. */
async function request(run, step, declines = false) {
  const { key, undoneKey } = troupe.attempt();
  const { reply, ms } = link.ask("attempt", { run, step, key, undone_key: undoneKey });
  await link.sleep(ms);
  if (reply === "reject") throw new (declines ? Declined : troupe.Reject)("the service rejects it");
  if (reply === "error" || reply === "lost") throw new Error("no response");
  return reply === "unstorable" ? request : step;
}

function optionsOf({ options = {} }) {
  const named = Object.entries(options).map(([name, value]) => [OPTIONS[name], value]);
  return { atMostOnce: false, ...Object.fromEntries(named) };
}

/** The mock service decides how the handler ends, and keeps its ledger. */
function askService(message) {
  const reply = link.ask("handle", { message });
  if (reply !== "ok") throw new (reply === "reject" ? troupe.Reject : Error)(reply);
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
  const retries = program.retries_exceptions ? { retryExceptions: true } : {};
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
      if (handler === "ask") return askService(id);
      if (handler === "later") {
        return c.setTimer(id, { afterMs: program.timer_ms }, "add", { id, handler: "flaky" });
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
    app: new troupe.App("generated", {
      version, shards: program.shards, workflowRetentionMs: lifetimeMs,
      cancellation: "strict", // Only 0.6.0 needs it, when the enumerator is tried on that.
    }),
    cart: troupe.actor("cart", { ...list, expiryMs: lifetimeMs }),
    ledger: troupe.actor("ledger", list),
    spare: troupe.actor("spare", list),
  };
  const job = {
    input: payload.extend({ flow: FLOWS[version === 2 && program.renames ? 1 : 0] }),
    signals: { go: payload },
    result: z.array(z.string()),
    progress: z.string(),
  };
  for (const type of [code.cart, code.ledger]) code.app.actor(type, handlers, retries);
  if (version === 1 && program.removes_type) code.app.actor(code.spare, handlers);
  for (const name of ["job", ...program.further_types ?? []]) {
    code[name] = troupe.workflow(name, job);
    code.app.workflow(code[name], async (w, { flow, id, extra = "" }) => {
      if (id) link.note(w.key, "input", "receives", { id, extra });
      return await interpret(code, w, program.flows[flow.name]);
    });
  }
  return code;
}

async function interpret(code, w, flow) {
  const trace = [];
  const message = (s) =>
    [code.ledger, s.actor ?? "ledger", "add", { id: `${w.key} ${s.id}`, handler: s.handler }];
  const steps = {
    effect(s) {
      const options =
        { ...optionsOf(s), ...s.limited && { limit: { ...code.limit, key: s.limit_key } } };
      return w.options({ ...options, rejects: [Declined] })
        .step(s.id, request, w.key, s.id, "rejects" in s);
    },
    call: (s) => w.call(...message(s)),
    send: (s) => w.send(...message(s)),
    sleep: (s) => w.sleep(s.ms),
    signal: () => w.signal("go"),
    child: (s) => w.child(code[s.type ?? "job"], `${w.key}.${s.id}`, { flow: { name: s.id } }),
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
        link.note(w.key, s.id, "catches", outcomeOf(error));
        await block(s.catch);
        if (s.rethrow) throw error;
      }
    },
    async parallel(s) {
      const failed = (await Promise.allSettled(s.body.map(statement))).find((end) => end.reason);
      if (failed) throw failed.reason;
    },
    async "in order"(s) {
      for (const [at, step] of s.body.map(start).entries()) await wait(s.body[at], step);
    },
    async gather(s) {
      await Promise.all(startAwaited(s.body));
      for (const each of s.body) record(each, "ok");
    },
    async race(s) {
      const rivals = startAwaited(s.body);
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
      if (!isCaught(error)) throw error;
      return await w.race(rivals);
    }
  }

  function addUndo(step, undo, id) {
    const method = undo.cleanup ? "cleanup" : "undo";
    if (undo.handler) step[method](...message({ ...undo, id }));
    else step.undoOptions(optionsOf(undo))[method](request, w.key, id);
  }

  function start(s) {
    const step = steps[s.do](s);
    if (s.undo) addUndo(step, s.undo, `undo ${s.id}`);
    record(s, "started");
    return step;
  }

  function startAwaited(statements) {
    const started = statements.map(start);
    for (const { id } of statements) link.note(w.key, id, "waits");
    return started;
  }

  async function wait(s, step) {
    link.note(w.key, s.id, "waits");
    try {
      const value = await (s.within_ms ? step.within(s.within_ms) : step);
      if (s.do === "effect") assert.equal(value, s.id);
      if (s.do === "signal") link.note(w.key, s.id, "receives", { extra: "", ...value });
      record(s, "ok");
    } catch (error) {
      const outcome = outcomeOf(error);
      if (outcome === "timeout" && !s.throws_timeout) return s.give_up && await giveUp(s, step);
      if (outcome !== "bug") record(s, outcome);
      throw error;
    }
  }

  async function giveUp(s, step) {
    step.cancel();
    record(s, "withdrawn");
    if (s.give_up === "read") await wait({ id: s.id, do: "effect" }, step);
  }

  try {
    await block(flow);
  } catch (error) {
    link.note(w.key, "", "throws", outcomeOf(error));
    throw error;
  }
  link.note(w.key, "", "returns", trace);
  return trace;
}
