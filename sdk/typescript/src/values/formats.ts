// Derives wire types and JSON formats from Zod schemas.

import * as z from "zod";
import { InvalidValue } from "../errors.js";
import { isGenerated, literalDefaults } from "./defaults.js";
import { deeper, inside, isPlainObject, parseJson, writeArray, writeMembers } from "./json.js";
import { addRetired } from "./retired.js";
import * as scalars from "./scalars.js";
import type { Format, WireType } from "./scalars.js";
import {
  checkStorable, definitionOf, droppedField, hasCodecs, isCodec, type Schema, schemasIn, storedSide,
  unstorable,
} from "./schemas.js";
import { tagged } from "./tagged.js";

export interface WireField {
  type: WireType;
  /** JSON text. */
  default?: string;
  required: boolean;
  retired: boolean;
  jsonSchema?: object;
}

export type WireFields = Record<string, WireField>;

export const NAME = /^[A-Za-z_]\w{0,63}$/;

const retiredSchemas = new WeakMap<Schema, Schema>();
const doubles = new WeakSet<object>();

/**
 * Marks a field that a new version no longer stores. Fields cannot be removed. `migrate` can still
 * read its value.
 */
export function retired<S extends z.ZodType>(
  former: S,
): z.ZodOptional<z.ZodType<z.output<S>, undefined>> {
  const marker = z.undefined().optional();
  retiredSchemas.set(marker, former);
  return marker as unknown as z.ZodOptional<z.ZodType<z.output<S>, undefined>>;
}

/** A number that may also be NaN or infinite, which `z.number()` rejects. */
export function double(): z.ZodCustom<number, number> {
  const isNumber = (value: unknown): boolean => typeof value === "number";
  doubles.add(isNumber);
  return z.custom<number>(isNumber, "expected a number");
}

/** A name of at most 64 characters that depends only on the place of a struct. */
function structName(path: string): string {
  // An actor type's own name is taken.
  const name = path.includes(".") ? path.replaceAll(".", "_") : `${path}_value`;
  if (name.length <= 64) return name;
  let hash = 0;
  for (const character of name) hash = (Math.imul(hash, 31) + character.charCodeAt(0)) >>> 0;
  return `${name.slice(0, 55)}_${hash.toString(16)}`;
}

function formatName(schema: Schema): string | undefined {
  const def = schema._zod.def;
  const formats = [def, ...(def.checks ?? []).map((check) => check._zod.def)];
  return formats.map((one) => (one as { format?: string }).format).filter(Boolean).at(-1);
}

function choiceOf(values: unknown[], isEnum: boolean): Format {
  if (values.every((value) => typeof value === "string")) {
    const hasNames = isEnum && values.every((value) => NAME.test(value));
    return hasNames ? scalars.enumeration(values) : scalars.STRING;
  }
  return values.every(Number.isInteger) ? scalars.integer("int64") : scalars.JSON_VALUE;
}

function readMember(key: PropertyKey, format: Format, json: unknown): unknown {
  try {
    return format.read(json);
  } catch (error) {
    throw inside(key, error);
  }
}

function orNull(schema?: { $defs?: unknown }): object | undefined {
  return schema && { anyOf: [schema, { type: "null" }], $defs: schema.$defs };
}

function optionalOf(inner: Format, absent: null | undefined): Format {
  const isOptional = typeof inner.type === "object" && "optional" in inner.type;
  return {
    type: isOptional || inner.type === "json" ? inner.type : { optional: inner.type },
    zero: () => "null",
    jsonSchema: inner.type === "json" ? orNull(inner.jsonSchema) : inner.jsonSchema,
    read: (json) => (json === null ? absent : inner.read(json)),
    write: (value, depth) =>
      value === null || value === undefined ? "null" : inner.write(value, depth),
  };
}

function listOf(element: Format): Format {
  return {
    type: { list: element.type },
    zero: () => "[]",
    jsonSchema: element.jsonSchema,
    read: (json) =>
      Array.isArray(json) ? json.map((one, index) => readMember(index, element, one)) : json,
    write: (value, depth) => writeArray(value as unknown[], depth, element.write),
  };
}

function mapOf(element: Format): Format {
  return {
    type: { map: element.type },
    zero: () => "{}",
    jsonSchema: element.jsonSchema,
    read: (json) => {
      if (!isPlainObject(json)) return json;
      const entries = Object.entries(json);
      return Object.fromEntries(entries.map(([key, one]) => [key, readMember(key, element, one)]));
    },
    write: (value, depth) => writeMembers(value as object, depth, element.write),
  };
}

interface Member {
  name: string;
  format: Format;
  default?: string;
  /** Null and absent are different values of it. */
  isNullish?: boolean;
  /** Makes the default of such a member, if that is not constant. */
  generate?: () => unknown;
}

function hasDefault({ format, default: text }: Member, value: unknown): boolean {
  try {
    return text !== undefined && format.write(value, 0) === text;
  } catch {
    return false;  // The code has assigned a value of another type.
  }
}

/** Takes undefined for a field that has no stored value. */
type RetiredReader = (json: unknown) => unknown;

function retiredReader(member: Member, former: Schema, path: string): RetiredReader {
  return (json) => {
    if (json === undefined && member.isNullish) return undefined;
    const { format } = member;
    const stored = json === undefined ? parseJson(member.default ?? format.zero()) : json;
    const input = format.read(stored);
    return hasCodecs(former, path) ? z.parse(former, input) : input;
  };
}

/** With `known`, reading rejects a value in any other field. */
function structOf(
  name: string, members: readonly Member[], retired: ReadonlyMap<string, RetiredReader>,
  known?: object,
): Format {
  const isDefault = (key: string, value: unknown): boolean =>
    members.some((one) => one.name === key && hasDefault(one, value));
  return {
    type: { struct: name },
    zero: () => `{${members.filter((one) => !one.generate)
      .map((one) => `"${one.name}":${one.default ?? one.format.zero()}`).join()}}`,
    read: (json) => {
      if (!isPlainObject(json)) return json;
      const lost = known && Object.keys(json)
        .find((key) => json[key] !== null && key !== "$unset" && !Object.hasOwn(known, key));
      if (lost) throw new InvalidValue("was recorded, but is no longer declared", [lost]);
      const value: Record<string, unknown> = {};
      const unset: unknown[] = Array.isArray(json.$unset) ? json.$unset : [];
      for (const { name, format, default: text, isNullish, generate } of members) {
        const isAbsent = json[name] === undefined || (json[name] === null && unset.includes(name));
        if (generate && isAbsent) value[name] = generate();
        if (isNullish && isAbsent) continue;
        // Zod's own default would share its nested objects with every other value.
        const given = json[name] === undefined && text ? parseJson(text) : json[name];
        const member = readMember(name, format, given);
        if (member !== undefined) value[name] = member;
      }
      for (const [name, read] of retired) addRetired(value, name, () => read(json[name]));
      if (known) literalDefaults.set(value, isDefault);
      return value;
    },
    write: (value, depth) => {
      const below = deeper(depth);
      let text = "";
      for (const { name, format, isNullish } of members) {
        const member = (value as Record<string, unknown>)[name];
        if (isNullish && member === undefined) continue;
        try {
          text += `${text && ","}"${name}":${format.write(member, below)}`;
        } catch (error) {
          throw inside(name, error);
        }
      }
      return `{${text}}`;
    },
  };
}

/** Writes only the members that differ from their defaults, sorted by name. */
function essenceOf(struct: Format, members: readonly Member[]): Format {
  const write = (value: unknown, depth: number): string => {
    const written = members.flatMap(({ name, format, default: usual }) => {
      const text = format.write((value as Record<string, unknown>)[name], deeper(depth));
      return text === usual ? [] : [`"${name}":${text}`];
    });
    return `{${written.sort().join()}}`;
  };
  return { ...struct, write };
}

/**
 * What a format is for. Reading a `recorded` value makes no default that is not constant, and a
 * `strict` one also loses no field. A `compared` one has null for such a default, and for an absent
 * field. An `essence` is written without these, and without any other field at its default.
 */
export type Purpose = "usual" | "recorded" | "strict" | "compared" | "essence";

/** Converts one schema, and collects the structs in it. */
export class FormatBuilder {
  readonly structs: [name: string, fields: WireFields][] = [];
  /** A rule in the schema, such as `.trim()`, may change a value. */
  overwrites = false;
  hasUntyped = false;
  /** A default in the schema is not constant. */
  generates = false;
  /** A field in it keeps null and absent apart. */
  hasNullish = false;
  hasDoubles = false;
  /** The objects around the current schema, which it may refer to. */
  readonly #open = new Map<Schema, Format>();

  constructor(readonly purpose: Purpose = "usual") {}

  /** `path` says where the schema is, such as "Seat.hold.guest". */
  build(schema: Schema, path: string): Format {
    const def = definitionOf(schema);
    this.overwrites ||= def.checks?.some((one) => one._zod.def.check === "overwrite") ?? false;
    switch (def.type) {
      case "void":
        return scalars.NOTHING;
      case "boolean":
        return scalars.BOOLEAN;
      case "string":
      case "template_literal":
        return scalars.STRING;
      case "number": {
        const format = formatName(schema);
        if (format === "int32" || format === "uint32") return scalars.integer(format);
        return format === "safeint" ? scalars.integer("int64") : scalars.DOUBLE;
      }
      case "bigint":
        return scalars.bigInteger(formatName(schema) === "uint64" ? "uint64" : "int64");
      case "date":
        return scalars.TIME;
      case "enum":
      case "literal":
        return choiceOf([...(schema._zod.values ?? [])], def.type === "enum");
      case "optional":
      case "nullable": {
        const absent = z.safeParse(schema, null).success ? null : undefined;
        return optionalOf(this.build(def.innerType, path), absent);
      }
      case "default":
      case "prefault":
      case "nonoptional":
      case "readonly":
      case "catch":
        return this.build(def.innerType, path);
      case "pipe":
        this.overwrites ||= !isCodec(schema);
        return this.build(storedSide(schema), path);
      case "lazy":
        return this.build((schema as z.core.$ZodLazy)._zod.innerType, path);
      case "array":
        return listOf(this.build(def.element, path));
      case "record":
        return mapOf(this.build(def.valueType, path));
      case "object":
        // Members beyond the shape would be lost in a struct.
        if (def.catchall && definitionOf(def.catchall).type !== "never") {
          return this.#untyped(schema, path);
        }
        return this.#open.get(schema) ?? this.#struct(schema, def.shape, path);
      case "union":
      case "intersection":
      case "tuple":
      case "unknown":
      case "any":
      case "null":
        return this.#untyped(schema, path);
      case "set":
        return this.#untyped(schema, path, () => new Set());
      case "map":
        return this.#untyped(schema, path, () => new Map());
      case "custom":
        if (schema._zod.bag.Class === Uint8Array) return scalars.BYTES;
        if (!doubles.has(def.fn)) return this.#untyped(schema, path);
        this.hasDoubles = true;
        return scalars.DOUBLE;
    }
    throw unstorable(schema, path);
  }

  /** For a schema that the cluster has no type for: plain JSON if that can hold all its values. */
  #untyped(schema: Schema, path: string, empty?: () => unknown): Format {
    const io = hasCodecs(schema, path) ? "input" : "output";
    this.hasUntyped = true;
    let format: Format;
    try {
      const jsonSchema = z.toJSONSchema(schema, { io });
      const isAnything = Object.keys(jsonSchema).every((name) => name === "$schema");
      format = { ...scalars.JSON_VALUE, jsonSchema: isAnything ? undefined : jsonSchema };
    } catch {
      checkStorable(schema, path);
      format = tagged(this.purpose === "compared" || this.purpose === "essence", empty);
    }
    const hasDefaults = schemasIn(schema, true).some((part) => part._zod.def.type === "default");
    if (!hasDefaults || io === "input" || this.purpose === "compared") return format;
    // A later version may have added them. A value that no longer fits stays, for `migrate`.
    const read = (json: unknown): unknown => {
      const stored = format.read(json);
      const { success, data } = z.safeParse(schema, stored);
      return success && !droppedField(stored, data) ? data : stored;
    };
    return { ...format, read };
  }

  #struct(schema: Schema, shape: z.core.$ZodShape, path: string): Format {
    const name = z.globalRegistry.get(schema)?.id ?? structName(path);
    const members: Member[] = [];
    const fields: WireFields = {};
    const retired = new Map<string, RetiredReader>();
    const plain = structOf(name, members, retired, this.purpose === "strict" ? shape : undefined);
    const struct = this.purpose === "essence" ? essenceOf(plain, members) : plain;
    const defaults: (() => void)[] = [];
    this.#open.set(schema, struct);
    for (const [key, declared] of Object.entries(shape)) {
      if (!NAME.test(key) || key in Object.prototype) {
        throw new TypeError(`${path}: "${key}" cannot name a field; use letters, digits and _, ` +
          "and no member of Object.prototype");
      }
      const former = retiredSchemas.get(declared);
      const place = `${path}.${key}`;
      const member: Member = { name: key, format: this.build(former ?? declared, place) };
      if (former) retired.set(key, retiredReader(member, former, place));
      else members.push(member);
      defaults.push(() => {
        const { format } = member;
        settleDefault(member, former ?? declared, place, this.purpose);
        this.hasNullish ||= member.isNullish ?? false;
        this.generates ||= member.format !== format;
        const { default: text, format: { type, jsonSchema } } = member;
        const required = text === undefined;
        fields[key] = { type, default: text, required, retired: !!former, jsonSchema };
      });
    }
    // A default may contain this struct, so all members must be known first.
    for (const settle of defaults) settle();
    this.#open.delete(schema);
    this.structs.push([name, fields]);
    return struct;
  }
}

/** The cluster has null in place of a default that is not constant, and reading replaces it. */
function settleDefault(member: Member, schema: Schema, path: string, purpose: Purpose): void {
  const parsed = z.safeParse(schema, undefined);
  if (!parsed.success) return;
  const { format } = member;
  const isEncoded = hasCodecs(schema, path);
  const generate = (): unknown => {
    const value = z.parse(schema, undefined);
    return isEncoded ? z.encode(schema, value) : value;
  };
  const allowsNull = z.safeParse(schema, null).data === null;
  member.isNullish = purpose !== "compared" && allowsNull && parsed.data === undefined &&
    schema._zod.optin === "optional";
  member.default = format.write(generate(), 0);
  if (!isGenerated(() => format.write(generate(), 0))) return;
  const read = (json: unknown): unknown => {
    if (purpose === "compared") return null;
    if (json !== null) return format.read(json);
    if (purpose === "usual") return generate();
    throw new InvalidValue("was not recorded, and its default is not constant");
  };
  member.format = { ...optionalOf(format, null), read };
  if (allowsNull && purpose !== "compared") {
    // Null is one of its values, so only an absent field gets the default.
    Object.assign(member, { format: { ...format }, isNullish: true, generate: () => read(null) });
  }
  if (purpose === "essence") member.format = { ...member.format, write: () => "null" };
  member.default = "null";
}
