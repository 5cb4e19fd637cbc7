import assert from "node:assert/strict";
import { test } from "node:test";
import { actor, App, double, retired } from "troupe";
import * as z from "zod";
import { Codec } from "#lib/values/codec.js";
import { parseJson, shorten } from "#lib/values/json.js";
import { readUntyped, writeEssence, writeResult } from "#lib/values/tagged.js";

const codec = (schema: z.ZodType): Codec => new Codec(schema, "v");

test("each schema has its wire type, and its values survive", () => {
  const cases: [z.ZodType, unknown, unknown, string][] = [
    [z.boolean(), "bool", true, "true"],
    [z.int(), "int64", -(2 ** 53) + 1, "-9007199254740991"],
    [z.number().int().min(0), "int64", 3, "3"],
    [z.int32(), "int32", 3, "3"],
    [z.int64(), "int64", -(2n ** 63n), "-9223372036854775808"],
    [z.uint64(), "uint64", 2n ** 64n - 1n, "18446744073709551615"],
    [z.bigint(), "int64", 1n, "1"],
    [z.number(), "double", 2 ** 64, "1.8446744073709552e+19"],
    [z.number(), "double", -0, "-0.0"],
    [double().describe("any"), "double", NaN, '"NaN"'],
    [z.email(), "string", "a@example.com", '"a@example.com"'],
    [z.date(), "time_ms", new Date(5), "5"],
    [z.instanceof(Uint8Array), "bytes", Uint8Array.of(0, 255), '"AP8="'],
    [z.enum(["a", "b"]), { enum: ["a", "b"] }, "b", '"b"'],
    [z.enum(["in-progress"]), "string", "in-progress", '"in-progress"'],
    [z.string().optional(), { optional: "string" }, undefined, "null"],
    [z.string().nullish(), { optional: "string" }, null, "null"],
    [z.array(z.int64()), { list: "int64" }, [1n, 2n ** 60n], "[1,1152921504606846976]"],
    [z.record(z.string(), z.date()), { map: "time_ms" }, { a: new Date(1) }, '{"a":1}'],
    [z.union([z.string(), z.tuple([z.int()])]), "json", [1], "[1]"],
    [z.looseObject({ a: z.int() }), "json", { b: 2, a: 1 }, '{"a":1,"b":2}'],
    [z.json(), "json", { a: [null] }, '{"a":[null]}'],
  ];
  for (const [schema, type, value, text] of cases) {
    assert.deepEqual(codec(schema).type, type);
    assert.equal(codec(schema).encode(value), text);
    assert.deepEqual(codec(schema).decodeText(text), value);
  }
});

test("maps, sets and unions with dates come back equal", () => {
  const cases: [z.ZodType, unknown][] = [
    [z.set(z.date()), new Set([new Date(2), new Date(1)])],
    [z.map(z.bigint(), z.set(z.string())), new Map([[2n ** 80n, new Set(["a"])]])],
    [z.union([z.string(), z.date()]), new Date(5)],
    [z.union([z.string(), z.date()]), "1970-01-01T00:00:00.005Z"],
    [z.union([z.date(), z.record(z.string(), z.string())]), { $date: "text" }],
    [z.union([z.date(), z.record(z.string(), z.int())]), { $$: 1, $: 2, a$: 3 }],
    [z.tuple([z.undefined(), double(), z.instanceof(Uint8Array)]),
      [undefined, -Infinity, Uint8Array.of(1)]],
  ];
  for (const [schema, value] of cases) {
    assert.equal(codec(schema).type, "json");
    assert.deepEqual(codec(schema).decodeText(codec(schema).encode(value)), value);
  }
  const byId = codec(z.map(z.int(), z.object({ a: z.int() })));
  assert.deepEqual(byId.decodeText("null"), new Map());
  assert.throws(() => byId.encode(new Map([[1, { a: 1, b: 2 }]])), /v\.0\.1\.b: is not declared/);
  assert.throws(() => byId.decodeText('{"$tagged":{"$map":1}}'), /v\.\$map: is malformed/);
});

test("plain JSON keeps its meaning when its schema gains a date", () => {
  const value = { update: { $set: { a: 1 } }, $$id: 1 };
  const later = codec(z.looseObject({ at: z.date().optional() }));
  assert.deepEqual(later.decodeText(codec(z.looseObject({})).encode(value)), value);
  assert.equal(later.encode({ a: 1 }), '{"a":1}');
});

test("a 64-bit integer is never rounded", () => {
  for (const text of ['{"n":9007199254740993}', '{"n":"9007199254740993"}']) {
    assert.deepEqual(codec(z.object({ n: z.int64() })).decodeText(text), { n: 2n ** 53n + 1n });
    assert.throws(() => codec(z.object({ n: z.int() })).decodeText(text), /v\.n: .*z\.int64/);
  }
  assert.throws(() => codec(z.int()).encode(2 ** 53), /v: /);
  assert.throws(() => codec(z.bigint()).encode(2n ** 63n), /range of int64/);
  assert.deepEqual(
    parseJson('["\\" 12345678901234567890", 1234567890123456, 1.2345678901234567e3]'),
    ['" 12345678901234567890', 1234567890123456, 1234.5678901234567]);
});

test("a value that JSON would alter is an error that names its field", () => {
  const cycle: Record<string, unknown> = {};
  cycle.a = cycle;
  const any = codec(z.object({ a: z.unknown() }));
  assert.throws(() => any.encode({ a: [new Date()] }), /v\.a\.0: a Date is not/);
  assert.throws(() => any.encode({ a: NaN }), /v\.a: NaN/);
  assert.throws(() => any.encode({ a: "\ud800" }), /v\.a: .*surrogate/);
  assert.throws(() => any.encode({ a: cycle }), /32 levels/);
  assert.throws(() => any.encode({ a: 1, b: 1 }), /v\.b: is not declared/);
  assert.equal(any.encode({ a: "\\ud800😀" }), '{"a":"\\\\ud800😀"}');
});

test("the key __proto__ is kept and checked like any other", () => {
  const counts = codec(z.array(z.record(z.string(), z.int().min(0))));
  assert.equal(counts.encode(counts.decodeText('[{"__proto__":1}]')), '[{"__proto__":1}]');
  assert.throws(() => counts.decodeText('[{"__proto__":-1}]'), /v\.0\.__proto__/);
});

test("a field that an older version did not store gets its own copy of the default", () => {
  const input = codec(z.object({ a: z.object({ all: z.array(z.int()) }).default({ all: [] }) }));
  (input.decodeText("{}") as { a: { all: number[] } }).a.all.push(1);
  assert.deepEqual(input.decodeText("{}"), { a: { all: [] } });
});

test("a default that is not constant is made when a value without it is read", () => {
  const stamped = codec(z.object({
    id: z.number().default(Math.random),
    at: z.date().default(() => new Date()),
  }));
  assert.equal(stamped.zero(), '{"id":null,"at":null}');
  const made = stamped.read(parseJson(stamped.zero())) as { id: number; at: Date };
  assert.ok(made.id > 0 && made.at.getTime() > 0);
  assert.deepEqual(stamped.decodeText(stamped.encode(made)), made);
  // A replay encodes a step's arguments again, and must not invent a part of a recorded value.
  assert.ok(stamped.matches(stamped.encode({}), stamped.encode({})));
  assert.throws(() => stamped.decodeText('{"at":0}'), /v\.id: was not recorded/);
});

test("a value's essence has no field at its default, and no order of fields", () => {
  const essence = (shape: z.ZodRawShape, value: object): string => {
    const inner = codec(z.object({ list: z.array(z.object(shape)) }));
    return inner.essence(inner.encode({ list: [value] }));
  };
  const added = {
    note: z.string().default(""), tag: z.int().nullish(), id: z.number().default(Math.random),
  };
  const before = essence({ a: z.int(), b: z.int() }, { a: 1, b: 2 });
  assert.equal(essence({ b: z.int(), a: z.int(), ...added }, { a: 1, b: 2 }), before);
  assert.notEqual(essence({ a: z.int(), b: z.int(), ...added }, { a: 1, b: 2, note: "x" }), before);
});

test("a strict reading rejects a lost field, unless it is retired", () => {
  const text = '{"inner":{"old":1}}';
  const read = (inner: z.ZodType) => codec(z.object({ inner })).decodeStrictly(text);
  const renamed = z.object({ fresh: z.int().default(0) });
  assert.throws(() => read(renamed), /v\.inner\.old: was recorded/);
  assert.throws(() => read(z.union([renamed, z.string()])), /v\.inner\.old: is not declared/);
  assert.deepEqual(read(renamed.extend({ old: retired(z.int()) })), { inner: { fresh: 0 } });
});

test("a codec is stored as its input, and code has its output", () => {
  const Link = z.codec(z.url(), z.instanceof(URL), { decode: (t) => new URL(t), encode: String });
  const Hex = z.codec(z.hex(), z.string(), {
    decode: (digits) => Buffer.from(digits, "hex").toString(),
    encode: (text) => Buffer.from(text).toString("hex"),
  });
  const both = codec(z.object({ link: Link, text: Hex.default("b"), on: z.stringbool() }));
  const value = { link: new URL("https://example.com/"), text: "ab", on: true };
  const text = '{"link":"https://example.com/","text":"6162","on":"true"}';
  assert.equal(both.encode(value), text);
  assert.equal(both.write(both.read(parseJson(text))), text);
  assert.equal(both.structs[0]?.[1].text?.default, '"62"');
  assert.throws(() => both.encode({ ...value, link: "a" }), /v\.link: /);
  assert.throws(() => both.encode({ ...value, more: 1 }), /v\.more: is not declared/);
});

test("a recorded null matches an absent field, which earlier releases wrote that way", () => {
  const patch = codec(z.object({ a: z.int().nullish() }));
  assert.equal(patch.encode({}), "{}");
  assert.ok(patch.matches('{"a":null}', "{}"));
  assert.ok(!patch.matches('{"a":1}', "{}"));
  assert.ok(!codec(z.record(z.string(), z.null())).matches('{"a":null}', "{}"));
});

test("a pipe that is no codec is a rule, and its output is stored", () => {
  const piped = codec(z.object({
    mail: z.string().trim().pipe(z.email()),
    more: z.looseObject({ n: z.preprocess(Number, z.number()) }),
    count: z.preprocess(Number, z.int()).default(3),
  }));
  assert.equal(piped.encode({ mail: " a@b.co", more: { n: "1" } }),
    '{"mail":"a@b.co","more":{"n":1},"count":3}');
});

test("defaults apply beside a codec, and to a stored value in a Map", () => {
  const items = codec(z.array(z.object({ on: z.stringbool(), n: z.int().default(1) })));
  assert.equal(items.encode([{ on: true }]), '[{"on":"true","n":1}]');
  const stored = codec(z.map(z.int(), z.object({}))).encode(new Map([[1, {}]]));
  const later = codec(z.map(z.int(), z.object({ n: z.int().default(2) })));
  assert.deepEqual(later.read(parseJson(stored)), new Map([[1, { n: 2 }]]));
});

test("a message with an unknown field in a union is rejected", () => {
  const story = z.object({ points: z.int().default(1) });
  const params = codec(z.object({ kind: z.union([z.string(), story]) }));
  assert.deepEqual(params.decodeMessage({ kind: {} }), { kind: { points: 1 } });
  assert.throws(() => params.decodeMessage({ kind: { pionts: 5 } }), /v\.kind\.pionts: is not/);
});

test("a value that its codec would change is rejected", () => {
  const at = z.codec(z.int(), z.date(),
    { decode: (seconds) => new Date(1000 * seconds), encode: (date) => Math.floor(+date / 1000) });
  assert.equal(codec(z.array(at)).encode([new Date(1000)]), "[1]");
  assert.throws(() => codec(z.array(at)).encode([new Date(1500)]), /v\.0: its codec would change/);
});

test("a rule that would change a value each time it is stored is an error", () => {
  const cents = codec(z.object({ a: z.array(z.int().overwrite((n) => n * 100)) }));
  assert.throws(() => cents.encode({ a: [1] }), /overwrite.* in the handler/);
  assert.equal(codec(z.string().trim().toLowerCase()).encode(" A "), '"a"');
});

test("an undeclared field is an error at any depth", () => {
  const nested = codec(z.object({ all: z.array(z.object({ a: z.int() })) }));
  assert.throws(() => nested.encode({ all: [{ a: 1, b: 2 }] }), /v\.all\.0\.b: is not declared/);
  assert.equal(nested.encode({ all: [{ a: 1, b: undefined }] }), '{"all":[{"a":1}]}');
});

test("a message is cut at a whole character", () => {
  assert.equal(shorten("€".repeat(2000)), "€".repeat(1365));
});

test("a declaration that cannot be stored fails at once", () => {
  const fields: [z.ZodType, RegExp][] = [
    [z.string().pipe(z.string().transform(Number)), /use z\.codec/],
    [z.array(z.array(z.array(z.object({ s: z.map(z.int(), z.symbol()) })))), /A\.f\.s: /],
    [z.string().transform(Number), /in the handler/],
    [z.union([z.date(), z.object({ n: z.string().transform(Number) })]), /A\.f: .*the handler/],
    [z.set(z.instanceof(URL)), /A\.f: .*"custom"/],
  ];
  for (const [f, cause] of fields) {
    assert.throws(() => actor("A", { state: z.object({ f }) }),
      { message: cause, stack: /values\.test\.ts/ });
  }
  assert.throws(() => actor("A", { api: { a: {} }, queries: { a: {} } }), /twice/);
  // @ts-expect-error: JavaScript has no compiler to find this
  assert.throws(() => actor("A", { api: { a: { parms: z.object({}) } } }), /"parms"/);
  assert.throws(() => actor("a-b", {}), /cannot name/);
  const Strict = actor("A", { state: z.object({ mail: z.email() }) });
  assert.throws(() => new App("a").actor(Strict, {}), /add a default to A\.mail/);
});

test("the registration describes fields, defaults and recursive structs", () => {
  const Tree = z.object({
    name: z.string(),
    get children(): z.ZodDefault<z.ZodArray<typeof Tree>> {
      return z.array(Tree).default([]);
    },
  });
  const A = actor("A", {
    state: z.object({ n: z.int64().default(2n ** 60n), tree: Tree, old: retired(z.string()) }),
    api: { put: { params: z.object({ a: z.string(), b: z.int().optional() }), result: z.int() } },
  });
  const rooted = new App("a").actor(actor("B", { state: Tree }), {}).program().schema;
  assert.match(rooted, /"structs":\{"B_value":/);
  const { schema } = new App("a", { shards: 2 }).actor(A, { put: () => 1 }).program();
  assert.deepEqual(parseJson(schema), {
    version: 1,
    shards: 2,
    starts: [],
    structs: {
      A_tree: {
        name: { type: "string", required: true },
        children: { type: { list: { struct: "A_tree" } }, default: [] },
      },
    },
    actors: {
      A: {
        event: "void",
        is_workflow: false,
        fields: {
          n: { type: "int64", default: 2n ** 60n },
          tree: { type: { struct: "A_tree" } },
          old: { type: "string", retired: true },
        },
        handlers: {
          put: {
            kind: "api",
            result: "int64",
            params: {
              a: { type: "string", required: true },
              b: { type: { optional: "int64" }, default: null },
            },
          },
        },
      },
    },
  });
});

test("a default that reads the clock is made for each value, also if it may be null", () => {
  const stamped = codec(z.object({
    year: z.int().default(() => new Date().getFullYear()),
    at: z.int().nullable().default(() => Math.floor(Date.now() / 1000)),
  }));
  assert.equal(stamped.zero(), '{"year":null}');
  assert.match(stamped.write(stamped.read({ year: null })), /^\{"year":\d{4},"at":\d{10}\}$/);
  assert.deepEqual(stamped.read({ year: 1, at: null }), { year: 1, at: null });
});

test("a Buffer and an array's properties come back", () => {
  const value = [Buffer.from("a"), Uint8Array.of(1), Object.assign([], { count: 0 })];
  assert.deepEqual(readUntyped(parseJson(writeResult(value))), value);
  const bytes = codec(z.instanceof(Buffer));
  assert.deepEqual(bytes.decodeText(bytes.encode(value[0])), value[0]);
  assert.equal(bytes.essence(bytes.encode(value[0])), '{"$tagged":{"$bytes":"YQ=="}}');
});

test("a step's arguments are compared without literal defaults and empty collections", () => {
  const essence = (shape: z.ZodRawShape, text: string): string =>
    writeEssence(codec(z.array(z.object({ a: z.int(), ...shape }))).decodeStrictly(`[${text}]`));
  const added = { count: z.int().default(1), tags: z.array(z.int()) };
  assert.equal(essence(added, '{"a":0,"tags":[]}'), essence({}, '{"a":0}'));
  assert.equal(essence(added, '{"a":0,"count":0,"tags":[]}'), '[{"a":0,"count":0}]');
});

test("the smallest integers that a number would round are exact wherever they appear", () => {
  for (const n of [2n ** 53n + 1n, -(2n ** 53n) - 1n]) {
    assert.deepEqual([`${n}`, `[${n}]`, `[0,${n}]`, `{"a":${n}}`, `\n${n}`].map(parseJson),
      [n, [n], [0, n], { a: n }, n]);
  }
});
