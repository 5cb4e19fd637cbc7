// Form fields for a value that an OpenAPI schema describes. Independent of pages and requests.
import { formatExact } from "./exact_json.js";
import { t } from "./language.js";
import { h } from "./page.js";

/**
 * @typedef {object} Editor
 * @property {import("./page.js").Child} element
 * @property {() => string | undefined} read the value as JSON, or undefined for the field's
 *   default; throws an error that names the field
 */
/** @typedef {Record<string, any>} Structs the document's schemas, by name */

const SAMPLE_LEVELS = 3;
const SAMPLE_ELEMENTS_MAX = 32;

/**
 * @param {any} schema
 * @returns {string | undefined}
 */
const structName = (schema) => (schema.allOf?.[0] ?? schema).$ref?.split("/").pop();

/**
 * @param {any} schema
 * @returns {string}
 */
function typeName(schema) {
  if (schema.uniqueItems) return `set<${typeName(schema.items)}>`;
  if (schema.type === "array") return `${typeName(schema.items)}[${schema.maxItems ?? ""}]`;
  if (schema.additionalProperties) return `map<${typeName(schema.additionalProperties)}>`;
  if (schema.properties) return Object.keys(schema.properties).join(" | ");
  if (schema.enum) return "enum";
  return structName(schema) ?? (schema.format === "byte" ? "Base64" : (schema.type ?? "JSON"));
}

/**
 * A value that shows the schema's shape.
 * @param {any} schema
 * @param {Structs} structs
 * @param {number} levels limits recursive structs
 * @returns {any}
 */
function sampleOf(schema, structs, levels) {
  /** @param {any} inner */
  const sample = (inner) => sampleOf(inner, structs, levels - 1);
  if (schema.type === "array") {
    const length = levels > 0 ? Math.min(schema.minItems ?? 1, SAMPLE_ELEMENTS_MAX) : 0;
    return Array.from({ length }, () => sample(schema.items));
  }
  const values = schema.additionalProperties;
  const keys = schema["x-troupe-keys"];
  if (values) return levels > 0 ? { [keys ? (keys.enum?.[0] ?? 0) : "key"]: sample(values) } : {};
  if (schema.properties) {
    const [[alternative, inner]] = Object.entries(schema.properties);
    return { [alternative]: sample(inner) };
  }
  if (schema.enum) return schema.default ?? schema.enum[0];
  const name = structName(schema);
  if (!name) return schema.default ?? { string: "", boolean: false }[String(schema.type)] ?? 0;
  const fields = levels > 0 ? Object.entries(structs[name].properties) : [];
  return Object.fromEntries(fields.map(([field, inner]) => [field, sample(inner)]));
}

/**
 * @param {any} schema
 * @param {Structs} structs
 * @param {string} path of the field, such as "owner.name"
 * @returns {Editor}
 */
function valueEditor(schema, structs, path) {
  if (structName(schema)) return structEditor(schema, structs, path);
  const named = { name: path, "aria-label": path, autocomplete: "off", spellcheck: "false" };
  if (schema.properties) return variantEditor(schema, structs, path);
  if (schema.enum) {
    /** @type {string[]} */
    const names = schema.enum.filter((/** @type {unknown} */ name) => name !== null);
    const options = names.map((name) => h("option", { value: name }, name));
    const element = h("select", named, options);
    element.value = schema.default ?? names[0];
    return { element, read: () => JSON.stringify(element.value) };
  }
  if (schema.type === "boolean") {
    const element = h("input", { ...named, type: "checkbox", checked: schema.default });
    return { element, read: () => String(element.checked) };
  }
  if (schema.type === "string") {
    const element = h("textarea", { ...named, rows: 1, value: schema.default ?? "" });
    return { element, read: () => JSON.stringify(element.value) };
  }
  if (schema.type === "integer" || schema.type === "number") {
    // A field of type "number" would round 64-bit integers.
    const element = h("input", { ...named, value: String(schema.default ?? 0) });
    const read = () => {
      const text = element.value.trim();
      if (schema.type === "integer") {
        if (/^-?\d+$/.test(text)) return String(BigInt(text));
        throw new Error(t("form.notInteger", { field: path }));
      }
      if (text !== "" && Number.isFinite(Number(text))) return String(Number(text));
      throw new Error(t("form.notNumber", { field: path }));
    };
    return { element, read };
  }
  const sample = formatExact(sampleOf(schema, structs, SAMPLE_LEVELS));
  const element = h("textarea", { ...named, rows: 2, value: sample });
  const read = () => {
    try {
      JSON.parse(element.value);
    } catch {
      throw new Error(t("form.notJson", { field: path }));
    }
    return element.value;
  };
  return { element, read };
}

/**
 * @param {any} schema an object that has exactly one of its properties
 * @param {Structs} structs
 * @param {string} path
 * @returns {Editor}
 */
function variantEditor(schema, structs, path) {
  /** @type {Editor} */
  let editor;
  const region = h("div");
  const choose = () => {
    editor = valueEditor(schema.properties[choice.value], structs, `${path}.${choice.value}`);
    region.replaceChildren(h("div", {}, editor.element));
  };
  const choice = h(
    "select",
    { name: path, "aria-label": path, onchange: choose },
    Object.keys(schema.properties).map((name) => h("option", { value: name }, name)),
  );
  choose();
  return {
    element: [choice, region],
    read: () => `{${JSON.stringify(choice.value)}:${editor.read()}}`,
  };
}

/**
 * A field that may be null, or has a default that the document does not give, has a choice first.
 * @param {any} schema
 * @param {Structs} structs
 * @param {string} path
 * @param {boolean} isRequired
 * @returns {Editor}
 */
function fieldEditor(schema, structs, path, isRequired) {
  const mayOmit = !isRequired && !("default" in schema);
  if (!mayOmit && !schema.nullable) return valueEditor(schema, structs, path);
  /** @type {Editor | undefined} created on demand, because a struct may contain itself */
  let editor;
  const region = h("div");
  const choose = () => {
    region.hidden = choice.value !== "value";
    if (region.hidden || editor) return;
    editor = valueEditor(schema, structs, path);
    region.append(h("div", {}, editor.element));
  };
  const choice = h(
    "select",
    { "aria-label": t("form.choice", { field: path }), "data-field": path, onchange: choose },
    mayOmit && h("option", { value: "default" }, t("form.default")),
    h("option", { value: "value" }, t("form.value")),
    schema.nullable && h("option", { value: "null" }, "null"),
  );
  if (isRequired) choice.value = "null";
  choose();
  const read = () => {
    if (choice.value === "default") return undefined;
    return choice.value === "null" ? "null" : editor?.read();
  };
  return { element: [choice, region], read };
}

/**
 * @param {any} schema a reference to a struct
 * @param {Structs} structs
 * @param {string} [path]
 * @returns {Editor}
 */
export function structEditor(schema, structs, path = "") {
  const { properties, required = [] } = structs[structName(schema) ?? ""];
  const fields = Object.entries(properties).map(([name, inner]) => ({
    name,
    hint: [typeName(inner), inner.description].filter(Boolean).join(" · "),
    ...fieldEditor(inner, structs, path ? `${path}.${name}` : name, required.includes(name)),
  }));
  const rows = fields.map(({ name, hint, element }) => [
    h("div", {}, h("span", { class: "mono" }, name), h("div", { class: "dim" }, hint)),
    h("div", {}, element),
  ]);
  const read = () => {
    const members = fields.flatMap((field) => {
      const text = field.read();
      return text === undefined ? [] : [`${JSON.stringify(field.name)}:${text}`];
    });
    return `{${members.join(",")}}`;
  };
  const element =
    rows.length > 0
      ? h("div", { class: "fields" }, rows)
      : h("p", { class: "dim" }, t("form.none"));
  return { element, read };
}
