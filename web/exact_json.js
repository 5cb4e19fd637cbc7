// JSON that keeps 64-bit integers exact: those that a double cannot hold are BigInts.

/** A string, with its colon if it is a member's name; or a number. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"(\s*:)?|-?\d[\d.eE+-]*/g;

/** Text that `formatExact` writes without quotes. */
export class Literal {
  /** @param {string} text */
  constructor(text) {
    this.text = text;
  }
}

/**
 * Large integers pass through JSON.parse as strings, so every string value gets a first character
 * that says which it is.
 * @param {string} text
 * @returns {any}
 */
export function parseExact(text) {
  const marked = text.replace(TOKEN, (token, colon) => {
    if (token.startsWith('"')) return colon ? token : `"s${token.slice(1)}`;
    return /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token)) ? `"n${token}"` : token;
  });
  return JSON.parse(marked, (_, value) => {
    if (typeof value !== "string") return value;
    return value.startsWith("n") ? BigInt(value.slice(1)) : value.slice(1);
  });
}

/**
 * @param {any} value
 * @param {string} [indent] of one level; without it, the result is one line
 * @param {string} [outer] the indent of the enclosing level
 * @returns {string}
 */
export function formatExact(value, indent = "", outer = "") {
  if (value instanceof Literal) return value.text;
  if (typeof value === "bigint") return String(value);
  if (value === null || typeof value !== "object") return JSON.stringify(value) ?? "null";
  const inner = outer + indent;
  const isList = Array.isArray(value);
  const [open, close] = isList ? "[]" : "{}";
  const members = Object.entries(value).map(
    ([name, member]) =>
      (isList ? "" : `${JSON.stringify(name)}: `) + formatExact(member, indent, inner),
  );
  if (!indent || members.length === 0) return open + members.join(", ") + close;
  return `${open}\n${inner}${members.join(`,\n${inner}`)}\n${outer}${close}`;
}
