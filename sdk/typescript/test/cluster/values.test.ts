// Values pass through a message, state, result, event, signal and step on a real node.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import * as fc from "fast-check";
import OpenAI from "openai";
import { actor, App, type Client, double, workflow } from "troupe";
import { TestCluster } from "troupe/testing";
import * as z from "zod";

type Typed = [schema: z.ZodType, values: fc.Arbitrary<unknown>];

const dates = fc.date({ noInvalidDate: true });
const texts = fc.string({ unit: "binary" });
const IsoDate = z.codec(z.iso.datetime(), z.date(), {
  decode: (text) => new Date(text),
  encode: (date) => date.toISOString(),
});
const LEAVES: Typed[] = [
  [z.string(), texts], [z.int(), fc.maxSafeInteger()], [z.boolean(), fc.boolean()],
  [z.bigint(), fc.bigInt(-(2n ** 64n), 2n ** 64n)], [double(), fc.double()], [z.date(), dates],
  [z.instanceof(Uint8Array), fc.uint8Array()], [IsoDate, dates],
  [z.enum(["a", "b"]), fc.constantFrom("a", "b")], [z.literal([1, "a"]), fc.constantFrom(1, "a")],
];
const few = { maxLength: 3 };
const CONTAINERS: ((a: Typed, b: Typed) => Typed)[] = [
  ([a, x]) => [z.array(a), fc.array(x, few)],
  ([a, x]) => [a.nullable(), fc.option(x)],
  ([a, x]) => [z.set(a), fc.array(x, few).map((all) => new Set(all))],
  ([a, x]) => [z.record(z.string(), a), fc.dictionary(texts, x, { noNullPrototype: true })],
  ([a, x], [b, y]) => [z.map(a, b), fc.array(fc.tuple(x, y), few).map((all) => new Map(all))],
  ([a, x], [b, y]) => [z.tuple([a, b]), fc.tuple(x, y)],
  ([a, x], [b, y]) => [z.union([a, b]), fc.oneof(x, y)],
  ([a, x], [b, y]) => [z.object({ a, b: b.nullable() }).partial(),
    fc.record({ a: x, b: fc.option(y) }, { requiredKeys: [], noNullPrototype: true })],
];

function types(depth: number): fc.Arbitrary<Typed> {
  if (depth === 0) return fc.constantFrom(...LEAVES);
  return fc.tuple(fc.constantFrom(...CONTAINERS), types(depth - 1), types(depth - 1))
    .map(([make, a, b]) => make(a, b));
}

type Check = (client: Client, value: unknown) => Promise<void>;

/** `inStep` replaces the step that returns the run's input. Its result has no schema. */
function declare(app: App, name: string, schema: z.ZodType, inStep?: () => unknown): Check {
  const params = z.object({ value: schema });
  const all = z.array(schema);
  const Keeper = actor(name, {
    state: z.object({ all }),
    event: schema,
    api: { put: { params, result: schema } },
    queries: { get: { result: all } },
  });
  const Flow = workflow(`${name}Flow`, { input: params, result: all, signals: { go: params } });
  app.actor(Keeper, {
    put(c, { value }) {
      c.state.all = [value];
      c.publish(value);
      return value;
    },
    get: (c) => c.state.all,
  });
  app.workflow(Flow, async (w, { value }) => [
    value,
    await w.options({ result: schema }).step("typed", () => value),
    await w.step("untyped", inStep ?? (() => value)),
    (await w.signal("go")).value,
    await w.call(Keeper, w.key, "put", { value }),
  ]);
  let count = 0;
  return async (client, value) => {
    const key = String(count++);
    const [keeper, run] = [client.ref(Keeper, key), client.workflow(Flow, key)];
    const { cursor } = await keeper.read("get");
    assert.deepEqual(await keeper.call("put", { value }), value, "result");
    assert.deepEqual(await keeper.call("get"), [value], "state");
    assert.deepEqual((await keeper.watch({ cursor }).next()).value?.value, value, "event");
    await run.start({ value });
    await run.signal("go", { value });
    assert.deepEqual(await run.result({ timeoutMs: 30_000 }), Array(5).fill(value));
  };
}

const COMPLETION = {
  id: "c1", object: "chat.completion", created: 1767225600, model: "mock",
  usage: { prompt_tokens: 3, completion_tokens: 2, total_tokens: 5, cost: 0.25 },
  choices: [{ index: 0, finish_reason: "stop", message: { content: "$5", refusal: null } }],
};

test("values on a node", async (t) => {
  const cluster = await TestCluster.start({ nodes: 1 });
  t.after(() => cluster.stop());
  const { endpoints } = cluster;
  const serve = async (app: App, use: (client: Client) => Promise<void>): Promise<void> => {
    const worker = await app.start({ endpoints });
    await use(cluster.client(app.name, { timeoutMs: 30_000 })).finally(() => worker.stop());
  };

  await t.test("generated ones come back equal, or are rejected by name", async () => {
    const app = new App("generated");
    const sampled =
      await Promise.all([1, 2].map((depth) => fc.sample(types(depth), { seed: 1, numRuns: 30 })));
    const checks = [...LEAVES, ...sampled.flat()]
      .map(([schema, values], index) => [declare(app, `T${index}`, schema), values] as const);
    let equal = 0;
    await serve(app, async (client) => {
      await Promise.all(checks.map(([check, values]) => fc.assert(fc.asyncProperty(values,
        (value) => check(client, value).then(() => void equal++, (error: Error) => {
          if (!(error instanceof TypeError && /^T\d+\.put\.value/.test(error.message))) throw error;
        })), { seed: 1, numRuns: 5, endOnFailure: true })));
    });
    assert.ok(equal > 3 * checks.length, `only ${equal} values were accepted`);
  });

  await t.test("a default from the clock is generated", async () => {
    let ticks = 1;
    const clock = () => Math.min(Date.now(), ticks);
    const expect = async (name: string, at: z.ZodType, expected: number) => {
      const Note = actor("Note", { state: z.object({ at }), queries: { get: { result: at } } });
      await serve(new App(name).actor(Note, { get: (c) => c.state.at }), async (client) => {
        ticks = 2;
        assert.equal(await client.ref(Note, "n").call("get"), expected);
        ticks = 1;
      });
    };
    await expect("plain", z.int().default(clock), 2);
    await expect("nullable", z.int().nullable().default(clock), 2);
    await expect("literal", z.int().default(1), 1);
    await assert.rejects(expect("literal", z.int().default(clock), 1),
      { code: "invalid_argument", message: /version/ });
  });

  await t.test("a partial update keeps absent and null apart, also over HTTP", async () => {
    const app = new App("patches");
    const Patch = z.object({ title: z.string(), due: z.date().nullable() }).partial();
    const check = declare(app, "Card", Patch);
    await serve(app, async (client) => {
      for (const patch of [{}, { due: null }, { title: "a" }]) await check(client, patch);
      const put = async (headers: Record<string, string>): Promise<unknown> => {
        const url = `${endpoints[0]}/actors/v1/patches/Card/plain/put`;
        return (await fetch(url, { method: "POST", body: '{"value":{}}', headers })).json();
      };
      assert.deepEqual(await put({}), { title: null, due: null });
      assert.deepEqual(await put({ Prefer: "exact-json" }),
        { title: null, due: null, $unset: ["due"] });
    });
  });

  await t.test("an untyped field takes a whole number beyond 64 bits over HTTP", async () => {
    const app = new App("large");
    declare(app, "Note", z.unknown());
    await serve(app, async () => {
      const response = await fetch(`${endpoints[0]}/actors/v1/large/Note/n/put`,
        { method: "POST", body: JSON.stringify({ value: 1e20 }) });
      assert.equal(await response.json(), 1e20);
    });
  });

  await t.test("a response of openai comes back unchanged, and OpenAPI has its type", async (t) => {
    const mock = createServer((_, response) => response
      .setHeader("Content-Type", "application/json").end(JSON.stringify(COMPLETION)));
    await once(mock.listen(0, "127.0.0.1"), "listening");
    t.after(() => {
      mock.close();
      mock.closeAllConnections();
    });
    const baseURL = `http://127.0.0.1:${(mock.address() as AddressInfo).port}`;
    const complete = () => new OpenAI({ apiKey: "none", baseURL }).chat.completions
      .create({ model: "mock", messages: [] });
    const app = new App("agent");
    const check = declare(app, "Chat", z.looseObject({ id: z.string() }), complete);
    const checkCustom = declare(app, "Custom", z.custom<OpenAI.ChatCompletion>(), complete);
    await serve(app, async (client) => {
      await check(client, await complete());
      await checkCustom(client, await complete());
      const response = await fetch(`${endpoints[0]}/actors/v1/agent/openapi.json`);
      const { components } = (await response.json()) as
        { components: { schemas: Record<string, { properties: { value: object } }> } };
      assert.deepEqual(components.schemas["Chat.put"]?.properties.value, {
        type: "object", required: ["id"], properties: { id: { type: "string" } },
        additionalProperties: {},
      });
    });
  });
});
