// Validates values with their Zod schema, and converts them to and from JSON.

import * as z from "zod";
import { InvalidValue, messageOf } from "../errors.js";
import { copyLiteralDefaults } from "./defaults.js";
import { FormatBuilder, type Purpose, type WireFields } from "./formats.js";
import { inside, isPlainObject, parseJson } from "./json.js";
import { hasProtoKey, keepingProtoKey } from "./proto-key.js";
import { copyRetired, hidingRetired, type RetiredValues, withRetired } from "./retired.js";
import type { Format, WireType } from "./scalars.js";
import { droppedField, hasCodecs, withDefaults } from "./schemas.js";

/** The path to a part of `given` that a codec has changed. Instances of classes are trusted. */
function changedField(given: unknown, back: unknown): string[] | undefined {
  if (given instanceof Date) return +given === Number(back) ? undefined : [];
  if (given instanceof Map || given instanceof Set) {
    return changedField([...given], [...back as Iterable<unknown>]);
  }
  if (!Array.isArray(given) && !isPlainObject(given)) {
    return given instanceof Object || given === back || Object.is(given, back) ? undefined : [];
  }
  for (const [key, member] of Object.entries(given)) {
    const below = changedField(member, (back as Record<string, unknown> | undefined)?.[key]);
    if (below) return [key, ...below];
  }
  return undefined;
}

function valueOf(result: z.ZodSafeParseResult<unknown>): unknown {
  if (result.success) return result.data;
  const issue = result.error.issues[0];
  throw new InvalidValue(issue?.message ?? "is invalid", issue?.path);
}

/** Its methods throw InvalidValue, with a path that starts at `path`. */
export class Codec {
  readonly type: WireType;
  /** The structs in the type. If it is a struct itself, that is the last one. */
  readonly structs: readonly [name: string, fields: WireFields][];
  readonly jsonSchema: object | undefined;
  /** A field in it keeps null and absent apart. */
  readonly hasNullish: boolean;
  readonly hasRetired: boolean;
  /** A default in it is not constant. */
  readonly generates: boolean;
  /** For a client's request whose response has this type. */
  readonly headers: Readonly<Record<string, string>>;
  readonly #schema: z.ZodType;
  /** The format then works on Zod's input, and the user's code on its output. */
  readonly #hasCodecs: boolean;
  readonly #format: Format;
  readonly #others: Partial<Record<Purpose, Format>> = {};
  readonly #overwrites: boolean;
  readonly #mayDrop: boolean;
  readonly #hasUntyped: boolean;

  constructor(schema: z.ZodType, readonly path: string) {
    if (!(schema instanceof z.core.$ZodType)) {
      throw new TypeError(`${path} must be a Zod 4 schema, such as z.object({ ... })`);
    }
    const builder = new FormatBuilder();
    try {
      this.#format = builder.build(schema, path);
      this.#hasCodecs = hasCodecs(schema, path);
    } catch (error) {
      // The stack of a nested field's error is too deep to include the user's line.
      throw new TypeError(messageOf(error));
    }
    this.type = this.#format.type;
    this.structs = builder.structs;
    this.#overwrites = builder.overwrites;
    this.#mayDrop = builder.structs.length > 0 || builder.hasUntyped;
    this.#hasUntyped = builder.hasUntyped;
    this.jsonSchema = this.#format.jsonSchema;
    this.hasNullish = builder.hasNullish;
    this.hasRetired =
      builder.structs.some(([, fields]) => Object.values(fields).some((one) => one.retired));
    this.headers = builder.hasNullish || builder.hasDoubles ? { Prefer: "exact-json" } : {};
    this.#schema = schema;
    this.generates = builder.generates;
    if (!builder.generates) this.#others.recorded = this.#format;
  }

  get isStruct(): boolean {
    return typeof this.type === "object" && "struct" in this.type;
  }

  /** The JSON text of a value that was never set. */
  zero(): string {
    return this.#format.zero();
  }

  /** Validates a value, and returns its JSON text. */
  encode(value: unknown): string {
    if (this.type === "void") return "null";
    const valid = this.#check(this.#toInput(value), this.#parse);
    const dropped = this.#mayDrop && droppedField(value, valid);
    if (dropped) throw new InvalidValue("is not declared", [this.path, ...dropped]);
    const changed = this.#hasCodecs && !this.#overwrites && changedField(value, valid);
    if (changed) throw new InvalidValue("its codec would change it", [this.path, ...changed]);
    const text = this.write(valid);
    // A state is validated after every handler, and a message by its sender and its receiver.
    if (this.#overwrites && this.write(this.#check(this.#toInput(valid), this.#parse)) !== text) {
      throw new InvalidValue("an .overwrite() would change it again each time; transform the " +
        "value in the handler instead", [this.path]);
    }
    return text;
  }

  /** Converts and validates parsed JSON. */
  decode(json: unknown): unknown {
    return this.type === "void" ? null : this.#check(this.#readInput(json), this.#parse);
  }

  /** Also rejects an undeclared field where the nodes cannot, because they have no type for it. */
  decodeMessage(json: unknown): unknown {
    return this.#hasUntyped ? this.#checkWhole(this.#readInput(json)) : this.decode(json);
  }

  /** For a value in a journal, which must be the same in every replay. */
  decodeText(text: string): unknown {
    if (this.type === "void") return null;
    return this.#check(this.#readInput(parseJson(text), this.#formatFor("recorded")), this.#parse);
  }

  /** `decodeText` that rejects a field which the schema no longer has, instead of losing it. */
  decodeStrictly(text: string): unknown {
    if (this.type === "void") return null;
    const given = this.#readInput(parseJson(text), this.#formatFor("strict"));
    const valid = this.#hasUntyped ? this.#checkWhole(given) : this.#check(given, this.#parse);
    copyLiteralDefaults(given, valid);
    return valid;
  }

  /** The text from `encode` in a form that stays the same when a version adds fields. */
  essence(text: string): string {
    return this.#formatFor("essence").write(this.#readInput(parseJson(text)), 0);
  }

  /**
   * `decode` without validation, for stored values: a stricter rule must not lock them away. Zod
   * cannot run a codec that way.
   */
  read(json: unknown): unknown {
    return this.#hasCodecs ? this.decode(json) : this.#readInput(json);
  }

  /** `read` that also shows retired fields. */
  readWithRetired(json: unknown, values: RetiredValues): unknown {
    if (!this.hasRetired) return this.read(json);
    const input = withRetired(values, () => this.#readInput(json));
    if (!this.#hasCodecs) return input;
    const output = this.#check(input, this.#parse);
    copyRetired(input, output);
    return output;
  }

  /** `encode` without validation, for a value from `read`. */
  write(value: unknown): string {
    const input = this.#toInput(value);
    try {
      return this.#format.write(input, 0);
    } catch (error) {
      throw inside(this.path, error);
    }
  }

  /** Whether `text` is the same value as `stored`, whose version may have had other fields. */
  matches(stored: string, text: string): boolean {
    if (stored === text) return true;
    const format = this.#formatFor("compared");
    const [one, other] = [stored, text]
      .map((each) => format.write(this.#readInput(parseJson(each), format), 0));
    return one === other;
  }

  #checkWhole(given: unknown): unknown {
    const valid = this.#check(given, this.#parse);
    const dropped = droppedField(given, this.#toInput(valid));
    if (dropped) throw new InvalidValue("is not declared", [this.path, ...dropped]);
    return valid;
  }

  #formatFor(purpose: Purpose): Format {
    return (this.#others[purpose] ??=
      new FormatBuilder(purpose).build(this.#schema, this.path));
  }

  #readInput(json: unknown, format = this.#format): unknown {
    try {
      return format.read(json);
    } catch (error) {
      throw inside(this.path, error);
    }
  }

  #toInput(value: unknown): unknown {
    if (!this.#hasCodecs) return value;
    return this.#check(value, (output) => valueOf(
      z.safeEncode(this.#schema, withDefaults(this.#schema, output))));
  }

  #check(value: unknown, convert: (value: unknown) => unknown): unknown {
    try {
      const run = this.hasRetired ? (one: unknown) => hidingRetired(() => convert(one)) : convert;
      return hasProtoKey(value) ? keepingProtoKey(value, run) : run(value);
    } catch (error) {
      throw inside(this.path, error);
    }
  }

  readonly #parse = (value: unknown): unknown => valueOf(this.#schema.safeParse(value));
}
