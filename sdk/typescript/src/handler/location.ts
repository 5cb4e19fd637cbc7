// Describes errors for people: with the user's lines in a stack trace, and with their causes.

import { basename } from "node:path";
import { inspect } from "node:util";

/** As frames spell it, which depends on source maps. Undefined in a bundle without them. */
export const OWN_FOLDER =
  /^ +at (?:.*? \()?(.+)handler[\\/]location\.[jt]s:\d/m.exec(new Error().stack ?? "")?.[1];

const FRAME = /^ +at (?:(.*?) ?\(|async )?(.+):(\d+):\d+\)?$/gm;
const LIBRARY = /^(node|ext|internal):|^(<anonymous>|native)$|node_modules/;
const DETAILS = "\n\nDetails:\n";
const CAUSES_MAX = 10;

/** A location is without the folder, because callers see it. */
function userFrames(stack = "", ownFolder = OWN_FOLDER): { name?: string; location: string }[] {
  return [...stack.matchAll(FRAME)].flatMap(([, name, file = "", line]) =>
    (LIBRARY.test(file) || (ownFolder && file.startsWith(ownFolder))
      ? [] : { name, location: `${basename(file)}:${line}` }));
}

/** Such as "shop.ts:12". */
export function locationIn(stack?: string, ownFolder?: string): string | undefined {
  return userFrames(stack, ownFolder)[0]?.location;
}

function headline(error: unknown): string {
  return error instanceof Error ? `${error.name}: ${error.message}` : inspect(error);
}

/** One line about an exception. `fallback` is the place to name if the stack has no user code. */
export function describe(error: unknown, fallback?: string): string {
  const text = headline(error);
  const location = locationIn(error instanceof Error ? error.stack : "") ?? fallback;
  return location ? `${text} (${location})` : text;
}

/** The error, those that it aggregates, and their causes. */
export function causesOf(error: unknown): unknown[] {
  const all = new Set([error]);
  for (const one of all) {
    if (one instanceof Error && one.cause !== undefined) all.add(one.cause);
    if (one instanceof AggregateError) for (const part of one.errors) all.add(part);
  }
  return [...all];
}

/** What follows that line for an operator: the user's frames, and each cause with its own. */
export function detailsOf(error: unknown): string {
  const lines = causesOf(error).slice(0, 1 + CAUSES_MAX).flatMap((one, index) => [
    ...index > 0 ? [`caused by: ${headline(one)}`] : [],
    ...userFrames(one instanceof Error ? one.stack : "")
      .map(({ name, location }) => `  at ${name ? `${name} (${location})` : location}`),
  ]);
  return lines.length > 0 ? DETAILS + lines.join("\n") : "";
}

/** The message ends at the last separator, even if it or a cause has one of its own. */
export function withDetails(message: string, error: unknown): string {
  const lines = detailsOf(error).slice(DETAILS.length).split("\n").filter(Boolean);
  const isNeeded = lines.length > 1 || causesOf(error).length > 1 || message.includes(DETAILS);
  return isNeeded ? message + DETAILS + lines.join("\n") : message;
}

export function withoutDetails(text: string): string {
  return text.includes(DETAILS) ? text.slice(0, text.lastIndexOf(DETAILS)) : text;
}

export function splitDetails(text = ""): [summary: string, details: string] {
  const at = text.indexOf(DETAILS);
  return at < 0 ? [text, ""] : [text.slice(0, at), text.slice(at)];
}
