// Validates values with their Zod schema, and converts them to and from JSON.

import * as z from "zod";
import { InvalidValue, messageOf } from "../errors.js";
import { FormatBuilder, type WireFields } from "./formats.js";
import { inside, isPlainObject, parseJson } from "./json.js";
import { hasProtoKey, keepingProtoKey } from "./proto-key.js";
import type { Format, WireType } from "./scalars.js";

/** The path to a field of `given` that Zod has silently left out of `parsed`. */
function droppedField(given: unknown, parsed: unknown): string[] | undefined {
  if (given === parsed) return undefined;
  if (parsed instanceof Map || parsed instanceof Set) {
    return droppedField([...given as Iterable<unknown> ?? []], [...parsed]);
  }
  const hasFields = Array.isArray(parsed) || isPlainObject(parsed);
  if (!given || !hasFields) return undefined;
  const kept = parsed as Record<string, unknown>;
  for (const [key, member] of Object.entries(given as Record<string, unknown>)) {
    if (member !== undefined && !Object.hasOwn(kept, key)) return [key];
    const below = droppedField(member, kept[key]);
    if (below) return [key, ...below];
  }
  return undefined;
}

/** Its methods throw InvalidValue, with a path that starts at `path`. */
export class Codec {
  readonly type: WireType;
  /** The structs in the type. If it is a struct itself, that is the last one. */
  readonly structs: readonly [name: string, fields: WireFields][];
  readonly #schema: z.ZodType;
  readonly #format: Format;
  readonly #overwrites: boolean;
  readonly #mayDrop: boolean;

  constructor(schema: z.ZodType, readonly path: string) {
    if (!(schema instanceof z.core.$ZodType)) {
      throw new TypeError(`${path} must be a Zod 4 schema, such as z.object({ ... })`);
    }
    const builder = new FormatBuilder();
    try {
      this.#format = builder.build(schema, path);
    } catch (error) {
      // The stack of a nested field's error is too deep to include the user's line.
      throw new TypeError(messageOf(error));
    }
    this.type = this.#format.type;
    this.structs = builder.structs;
    this.#overwrites = builder.overwrites;
    this.#mayDrop = builder.structs.length > 0 || builder.hasTags;
    this.#schema = schema;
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
    const valid = this.#validate(value);
    const dropped = this.#mayDrop && droppedField(value, valid);
    if (dropped) throw new InvalidValue("is not declared", [this.path, ...dropped]);
    const text = this.write(valid);
    // A state is validated after every handler, and a message by its sender and its receiver.
    if (this.#overwrites && this.write(this.#validate(valid)) !== text) {
      throw new InvalidValue("an .overwrite() would change it again each time; transform the " +
        "value in the handler instead", [this.path]);
    }
    return text;
  }

  /** Converts and validates parsed JSON. */
  decode(json: unknown): unknown {
    return this.type === "void" ? null : this.#validate(this.read(json));
  }

  decodeText(text: string): unknown {
    return this.decode(parseJson(text));
  }

  /** `decode` without validation, for stored values: a stricter rule must not lock them away. */
  read(json: unknown): unknown {
    try {
      return this.#format.read(json);
    } catch (error) {
      throw inside(this.path, error);
    }
  }

  /** `encode` without validation, for a value from `read`. */
  write(value: unknown): string {
    try {
      return this.#format.write(value, 0);
    } catch (error) {
      throw inside(this.path, error);
    }
  }

  /** Whether `text` is the same value as `stored`, whose version may have had other fields. */
  matches(stored: string, text: string): boolean {
    return stored === text || this.write(this.read(parseJson(stored))) === text;
  }

  #validate(value: unknown): unknown {
    try {
      return hasProtoKey(value) ? keepingProtoKey(value, this.#parse) : this.#parse(value);
    } catch (error) {
      throw inside(this.path, error);
    }
  }

  readonly #parse = (value: unknown): unknown => {
    const parsed = this.#schema.safeParse(value);
    if (parsed.success) return parsed.data;
    const issue = parsed.error.issues[0];
    throw new InvalidValue(issue?.message ?? "is invalid", issue?.path);
  };
}
