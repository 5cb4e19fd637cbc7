// Runs programs in the TypeScript SDK's explorer, and carries out the actions of ../users.py.
//
// The explorer has no operator or proxy, so this file uses internal members for them.

import { actor, TroupeError } from "../../../sdk/typescript/build/lib/index.js";
import { explore, Simulation } from "../../../sdk/typescript/build/lib/testing/index.js";
import * as z from "../../../sdk/typescript/node_modules/zod/index.js";
import { versionOf } from "./interpreter.mjs";
import * as link from "./link.mjs";

/** A plan can only call actors, so it orders the users' commands from this one. */
const Desk = actor("desk", { api: { order: { params: z.object({ command: z.string() }) } } });

class Stage {
  constructor({ program, keys }) {
    Object.assign(this, { program, keys });
    this.codes = program.versions.map((n) => versionOf(program, n));
    const order = (c, { command }) => this.order(c.idempotencyKey, command, c.key);
    for (const { app } of this.codes) app.actor(Desk, { order });
  }

  explore({ plan, actions, directory }) {
    process.env.TROUPE_PLAN = plan;
    return explore("generated", this.codes[0].app, (t) => this.test(t), {
      seeds: 1, firstSeed: this.program.seed, actions, directory,
      horizonMs: 3_600_000, allowDeadLetters: true, allowStuckWorkflows: true,
    });
  }

  async followScript() {
    const sim = await Simulation.start(this.codes[0].app, { nodes: 1 });
    const { world } = sim;
    Object.assign(this, { sim, world, forward: world.request.bind(world) });
    link.begin(() => world.timeMs, (ms) => sim.sleep(ms));
    await this.runTask("script").finally(() => sim.close());
  }

  async test(t) {
    const { simulation: sim, simulation: { world } } = t;
    // `pages` has the status for each call whose response is replaced.
    Object.assign(this, { sim, world, version: 1, pages: new Map() });
    [this.forward, world.request] = [world.request.bind(world), this.proxy.bind(this)];
    // A plan starts a worker only after it has killed or paused one.
    [this.launch, sim.launch] = [sim.launch.bind(sim), () => {
      link.ask("crash");
      this["start worker"](this);
    }];
    // A plan's faults of steps would bypass the mock service, so only handlers get theirs.
    const announce = sim.faults.announce.bind(sim.faults);
    sim.faults.announce = (name, fault) => name.includes(".") && announce(name, fault);
    link.begin(() => world.timeMs, (ms) => sim.sleep(ms));
    for (const command of this.program.commands) t.mayCall(Desk, this.keys, "order", { command });
    try {
      await this.runTask("opening");
      await t.run();
      await this.runTask("ending");
    } catch (error) {
      link.ask("error", { text: `${error.constructor.name}: ${error.message}` });
      throw error;
    }
    t.check("the rules", !link.ask("verdict"));
  }

  order(task, command, key) {
    const { world } = this;
    if (!link.ask("order", { task, command, key })) return;
    world.chores++;
    world.test.post(() => this.runTask(task).then(() => world.chores--, (e) => world.fail(e)));
  }

  /** Replaces responses by error pages, and notices the faults of nodes. */
  proxy(from, request, done) {
    const isWorker = request.target.startsWith("/workers");
    const [call, status] =
      [...this.pages].find(([id]) => !isWorker && request.body?.includes(`"${id}"`)) ?? [];
    this.pages.delete(call);
    const page = { kind: "response", status, headers: {}, body: "<html>" };
    return this.forward(from, request, (event) => {
      if (isWorker && (event.status ?? 500) >= 500) link.ask("crash");
      if (!status) done(event);
      else if (event.kind !== "part") done(page);
    });
  }

  async runTask(task) {
    for (let action, result = null; (action = link.ask("next", { task, result }));) {
      result = await this.resultOf(action);
    }
  }

  async resultOf(action) {
    try {
      return { value: await this[action.do](action) ?? null };
    } catch (error) {
      if (!(error instanceof TroupeError)) throw error;
      return { error: { ...error }, message: error.message };
    }
  }

  // The actions.

  all({ actions }) {
    return Promise.all(actions.map((each) => this.resultOf(each)));
  }

  call({ type, key, name, body, page, input, reuse }) {
    if (page) this.pages.set(body.id, page);
    const code = this.codes.at(body.extra || name === "show" ? -1 : 0);
    const [{ client }, options] = [this.sim, { timeoutMs: 10_000 }];
    if (reuse) Object.assign(options, { reuseKey: true, idempotencyKey: reuse });
    if (input) return client.workflow(code.job, key).startAndSignal(input, name, body, options);
    return client.ref(code[type], key).call(name, body, options);
  }

  async admin({ method, route, query }) {
    const target = `/admin/v1/apps/generated/${route}?${new URLSearchParams(query)}`;
    const event = await this.world.wait({}, () => new Promise((done) => {
      this.forward(this.world.test, { node: 1, method, target }, done);
    }));
    const body = JSON.parse(event.body || "{}");
    if (event.status !== 200) throw new TroupeError(body.code ?? "outcome_unknown", body.message);
    return body;
  }

  wait({ ms }) {
    return this.sim.advance(ms, { settle: false });
  }

  "kill workers"() {
    for (const worker of this.sim.workers) worker.kill();
  }

  "start worker"({ version }) {
    this.version = version;
    const hasSpare = version === 1 && this.program.removes_type;
    const actors = ["cart", "ledger", "desk", ...hasSpare ? ["spare"] : []];
    for (const types of this.program.splits_types ? [["job"], actors] : [undefined]) {
      this.launch(this.codes[version - 1].app, { keepRuns: this.program.keep_runs, types });
    }
  }

  fix() {
    link.fix();
  }
}

for (let job, stage; (job = link.read());) {
  const { further_types: types, flows } = job.program;
  // Defining the types is slow.
  if (types && types.length === stage?.program.further_types.length) stage.program.flows = flows;
  else stage = new Stage(job);
  const report = await (job.is_script ? stage.followScript() : stage.explore(job))
    .then(() => "", (error) => error.message);
  link.write("end", { report });
}
