// Preserves what a text field loses: browsers normalize line endings and hide a byte order mark.
import { diff } from "./diff.js";

const LINE_END = /\r\n|\r|\n/;
const BYTE_ORDER_MARK = "\uFEFF";

/**
 * The text as a field shows it.
 * @param {string} text
 */
export const withoutMark = (text) => (text.startsWith(BYTE_ORDER_MARK) ? text.slice(1) : text);

/**
 * The edited text with its original line endings: an existing line keeps its own, and new lines
 * get the most common one. The byte order mark is kept too.
 * @param {string} before
 * @param {string} edited
 * @returns {string}
 */
export function withLineEndsOf(before, edited) {
  const old = withoutMark(before);
  const lines = old.split(LINE_END);
  const ends = old.match(new RegExp(LINE_END, "g")) ?? [];
  const commonest = 2 * ends.filter((end) => end === "\r\n").length > ends.length ? "\r\n" : "\n";
  let at = 0;
  let text = old === before ? "" : BYTE_ORDER_MARK;
  let end = "";
  for (const { kind, line } of diff(lines, withoutMark(edited).split(LINE_END))) {
    const own = kind === "added" ? undefined : ends[at++];
    if (kind === "removed") continue;
    text += end + line;
    end = own ?? commonest;
  }
  return text;
}
