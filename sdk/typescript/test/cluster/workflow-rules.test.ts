// Each wrong workflow fails as docs/concepts/replay.md says, and each right one works.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { App, workflow } from "troupe";
import { Simulation } from "troupe/testing";
import * as z from "zod";
import * as rules from "../examples/workflows/rules.js";

const { DAY_MS, requests } = rules;
const HOUR_MS = 3_600_000;
const Example = workflow("Example", { input: z.object({}), result: z.string() });

type Body = (w: rules.Workflow) => PromiseLike<unknown>;

function deployed(body: Body, version = 1): App {
  const app = new App("rules", { version });
  app.workflow(Example, async (w) => String(await body(w)));
  return app;
}

async function simulate(t: TestContext, body: Body) {
  requests.length = 0;
  const sim = await Simulation.start(deployed(body));
  t.after(() => sim.close());
  return { sim, run: sim.client.workflow(Example, "r1") };
}

async function resultOf(t: TestContext, body: Body, repeatedStep?: string): Promise<string> {
  const { sim, run } = await simulate(t, body);
  if (repeatedStep) sim.repeatStep(repeatedStep);
  await run.start({});
  return run.result();
}

test("I/O outside a step repeats unreported", async (t) => {
  await resultOf(t, rules.welcomeWrong);
  assert.ok(requests.length > 1);
  await resultOf(t, rules.welcomeRight);
  assert.deepEqual(requests, ["welcome"]);
});

test("the simulation reports a random number unless it is the run's", async (t) => {
  await assert.rejects(resultOf(t, rules.raffleWrong), /Math\.random/);
  await resultOf(t, rules.raffleRight);
  assert.equal(requests.length, 1);
});

test("the simulation reports an assigned variable that is used at once", async (t) => {
  await assert.rejects(resultOf(t, (w) => rules.quoteWrong(w, 0)), /differs from its replay/);
  assert.equal(await resultOf(t, (w) => rules.quoteRight(w, 0)), "500");
});

test("only a returned value survives a sleep", async (t) => {
  assert.equal(await resultOf(t, (w) => rules.quoteWrong(w, 1)), "0");
  assert.equal(await resultOf(t, (w) => rules.quoteRight(w, 1)), "500");
});

test("a repeated attempt charges twice without its key", async (t) => {
  for (const [charge, repeated, charges] of [
    [rules.chargeWrong, "", 1], [rules.chargeWrong, "charge", 2], [rules.chargeRight, "charge", 1],
  ] as const) {
    await resultOf(t, (w) => w.step("charge", charge, 500), repeated);
    assert.equal(requests.length, charges);
  }
});

test("a cancelled run starts its cleanup but no step in finally", async (t) => {
  for (const [body, expected] of [
    [rules.holdWrong, ["reserve"]], [rules.holdRight, ["reserve", "release"]],
  ] as const) {
    const { sim, run } = await simulate(t, body);
    await run.start({});
    await sim.advance(HOUR_MS);
    await run.cancel();
    await sim.advance(HOUR_MS);
    assert.deepEqual([(await run.status()).phase, requests], ["failed", expected]);
  }
});

test("an old run needs its old steps", async (t) => {
  for (const [body, expected] of [
    [rules.bookingV2Wrong, "stuck"], [rules.bookingV2Right, "completed"],
  ] as const) {
    const { sim, run } = await simulate(t, rules.bookingV1);
    await run.start({});
    await sim.advance(HOUR_MS);
    await sim.startWorker(deployed(body, 2));
    await sim.advance(DAY_MS);
    const { phase, error } = await run.status();
    assert.deepEqual([phase, requests], [expected, ["reserve"]]);
    assert.equal(error.includes("the code differs from the journal"), phase === "stuck", error);
    const newRun = sim.client.workflow(Example, "r2");
    await newRun.start({});
    await newRun.result();
    assert.deepEqual(requests, ["reserve", "check fraud", "reserve"]);
  }
});
