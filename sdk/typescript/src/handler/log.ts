// Log records quote users' text, which must not pass for another record or control a terminal.

export type Logger = Pick<Console, "info" | "warn" | "error">;

/** As in a node's log: control characters, line separators, and overrides of text direction. */
const CONTROL = /[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu;

/** Line breaks are marked instead of escaped, so that a stack stays readable. */
function escaped(character: string): string {
  if (character === "\n") return "\n  | ";
  const code = character.charCodeAt(0).toString(16).padStart(2, "0");
  return code.length === 2 ? `\\x${code}` : `\\u${code}`;
}

/** Passes each record on to `target`, with its control characters escaped. */
export function escapingLogger(target?: Logger): Logger {
  const logAs = (level: keyof Logger) => (text: string): void =>
    (target ?? console)[level](text.replace(CONTROL, escaped));
  return { info: logAs("info"), warn: logAs("warn"), error: logAs("error") };
}
