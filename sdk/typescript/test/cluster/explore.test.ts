// The explorer. test/examples/measure.ts searches for all planted bugs, and with more seeds.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { actor, App, workflow } from "troupe";
import { explore, type Trial } from "troupe/testing";
import { plant, type Example } from "../examples/planted.js";
import * as shop from "../examples/shop.js";
import * as trips from "../examples/trips.js";

const directory = mkdtempSync(join(tmpdir(), "troupe-"));
after(() => rmSync(directory, { recursive: true }));

const small = { directory, nodes: 1, actions: 8, seeds: 100 };
const reportOf = (search: Promise<void>) => search.then(() => "passed", (error) => String(error));

/** Runs only these actions. */
async function repeat({ app, trial }: Example, ...actions: string[]): Promise<string> {
  const path = join(directory, "given.plan");
  await writeFile(path, `troupe-plan 1\nexploration given\nseed 1\n${actions.join("\n")}\n`);
  process.env.TROUPE_PLAN = path;
  return reportOf(explore("given", app, trial, small))
    .finally(() => delete process.env.TROUPE_PLAN);
}

test("a planted bug is found and shrunk, and its plan repeats it", async () => {
  const { app, trial } = await plant("an off-by-one limit");
  const report = await reportOf(explore("shop", app, trial, small));
  assert.match(report, /breaks "never negative"; shrunk from \d+ actions to [23]\./);
  assert.match(report, /place +called {"count":\d}; phase: "new" -> "placed"; .*requests take/);
  assert.match(report, /free: \d -> -1/);
  process.env.TROUPE_PLAN = /TROUPE_PLAN=(\S+)/.exec(report)?.[1];
  const repeated = await reportOf(explore("shop", app, trial, small));
  delete process.env.TROUPE_PLAN;
  assert.equal(repeated.split("\n").slice(1).join(), report.split("\n").slice(1).join());
});

test("the correct examples pass", async () => {
  for (const { app, trial } of [shop, trips]) {
    await explore("a", app, trial, { directory, seeds: 3 });
  }
});

test("a handler and a step run again after their I/O", async () => {
  const mailing = await repeat(await plant("a handler's I/O has no idempotency key"),
    "+0 effect-repeat Order.taken 50", '+0 call Order o1 place {"count":1}');
  assert.match(mailing, /breaks "one mail for each order".*its result is lost/s);
  const charging = await plant("each attempt makes a new key");
  for (const fault of ["lost charge 1", "repeat charge 50"]) {
    assert.match(await repeat(charging, `+0 effect-${fault}`,
      '+0 call Trip t1 start {"guest":"Ann","cents":1}', '+50 call Trip t1 approve {"ok":true}',
    ), /breaks "all or nothing".*completed: "booked".*t1 charge,t1 charge/s);
  }
});

test("a plain assertion fails a trial, which may set up state and wait afterwards", async () => {
  const trial = async (t: Trial) => {
    const run = t.client.workflow(trips.Trip, "t1");
    await run.start({ guest: "Ann", cents: 1 });
    t.mayCall(trips.Trip, ["t1"], "cancel");
    await t.run();
    await t.sleep(86_400_000);
    assert.ok(!t.results(trips.Trip, "cancel").some(({ ok }) => ok));
  };
  const report = await reportOf(explore("cancel", trips.app, trial, small));
  assert.match(report, /fails an assertion \(explore\.test\.ts:\d+\); shrunk from .* to 1\./);
  assert.match(report, /throws RunCancelled.*failed: the run was cancelled/s);
});

test("a run that does not fit the next version is stuck once its worker is gone", async () => {
  const Flow = workflow("Flow", {});
  const appOf = (version: number) => new App("a", { version }).workflow(Flow, async (w) => {
    await w.step(`step ${version}`, () => 1);
    await w.sleep(60_000);
  });
  const trial = async (t: Trial) => {
    t.mayCall(Flow, ["r"], "start");
    t.mayUpgrade(appOf(2));
    await t.run();
    assert.fail(await t.client.workflow(Flow, "r").status().then(({ phase }) => phase));
  };
  const actions = ["+0 call Flow r start {}", "+100 upgrade 10"];
  assert.match(await repeat({ app: appOf(1), trial }, ...actions), /failed: completed/);
  assert.match(await repeat({ app: appOf(1), trial }, ...actions, "+2000 kill-worker 10"),
    /leaves a run of Flow stuck.*is now effect step 2/s);
});

test("a step's retries stay on time while a plan waits for another run's sleep", async () => {
  const start = (key: string) => `+50 call Trip ${key} start {"guest":"Ann","cents":1}`;
  const actions = [start("t1"), "+50 effect-error hotel 8", start("t2"), "+50 wait 0 1"];
  assert.equal(await repeat(trips, ...actions, "+0 wait 1 1"), "passed");
});

test("a handler that still throws at the end fails the trial", async () => {
  const Job = actor("Job", { api: { plan: {} }, internal: { work: {} } });
  const reportAfter = (failures: number) => {
    const app = new App("jobs").actor(Job, {
      plan: (c) => c.send(Job, "other", "work"),
      work: (c) => (c.attempt > failures ? undefined : Promise.reject(new Error("no route"))),
    });
    const trial = (t: Trial) => (t.mayCall(Job, ["j"], "plan"), t.run());
    return repeat({ app, trial }, "+0 call Job j plan {}");
  };
  assert.match(await reportAfter(Infinity), /keeps retrying Job\.work.*no route/s);
  assert.equal(await reportAfter(5), "passed");
});

test("a mistake in the test ends the exploration", async () => {
  const cases: [(t: Trial) => Promise<void>, RegExp][] = [
    [() => Promise.resolve(), /must await t\.run/],
    [(t) => t.run().then(() => t.mayFail("a")), /mayFail: the plan has already begun/],
    [(t) => (t.mayCall(trips.Trip, ["a"], "cancel"), t.run()), /Trip, which the app does not/],
  ];
  for (const [trial, cause] of cases) {
    await assert.rejects(explore("a", shop.app, trial, small), cause);
  }
});
