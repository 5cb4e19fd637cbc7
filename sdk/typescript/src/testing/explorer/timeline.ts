// Writes the lines of a trial's timeline: what handlers, attempts and runs have done.

import { inspect } from "node:util";
import type { Actor } from "../../declarations/actor.js";
import { messageOf, Reject, Retry } from "../../errors.js";
import type { ItemContext } from "../../handler/context.js";
import { describe, splitDetails } from "../../handler/location.js";
import { parseJson, writeJson } from "../../values/json.js";
import { DEADLINE } from "../../workflow/code.js";
import type { Execution } from "../../workflow/live/execution.js";
import { describeRequest, type Delivery, type Request } from "../../workflow/live/journal.js";
import type { LiveStep } from "../../workflow/live/step.js";
import type { Observer, Outcome } from "../simulation/probe.js";
import type { Line } from "../simulation/simulator.js";

export interface TimelineHost {
  add(line: Line): void;
  /** A handler has returned with this state, as JSON text. */
  stored(type: Actor, key: string, state: string): void;
}

interface SentAction {
  do: string;
  type?: string;
  key?: string;
  name?: string;
  timer?: string;
  params?: unknown;
  event?: unknown;
  table?: string;
  row?: unknown;
  value?: unknown;
}

const VALUE_CHARACTERS_MAX = 80;

function cut(text: string): string {
  return text.length > VALUE_CHARACTERS_MAX ? `${text.slice(0, VALUE_CHARACTERS_MAX)}…` : text;
}

function shown(value: unknown): string {
  try {
    return cut(writeJson(value));
  } catch {
    return cut(inspect(value, { breakLength: Infinity }));
  }
}

/** After a space, unless it is empty. */
function argument(value: unknown): string {
  const text = shown(value);
  return text === "{}" || text === "null" ? "" : ` ${text}`;
}

/** The kind of an exception, and its description. */
function thrown(error: unknown): [string, string] {
  if (error instanceof Reject) return ["rejects", `rejects: ${error.message}`];
  if (error instanceof Retry) return ["retries", `asks to ${error.message}`];
  return ["throws", `throws ${describe(error)}`];
}

function describeAction(action: SentAction): string {
  const { do: kind, type, key, name, timer, params, event, table, row, value } = action;
  if (kind === "put") return `${table}[${shown(row)}] = ${shown(value)}`;
  if (table) return kind === "erase" ? `erases ${table}[${shown(row)}]` : `clears ${table}`;
  if (kind === "send") return `sends ${name}${argument(params)} to ${type}/${key}`;
  if (kind === "request") return `requests ${name}${argument(params)} of ${type}/${key}`;
  if (timer) return `${kind === "set_timer" ? "sets" : "cancels"} the timer ${timer}`;
  return kind === "publish" ? `publishes${argument(event)}` : "destroys itself";
}

/** The sleep before the undo steps, which the engine ends. */
function isStopping({ do: kind, name = "" }: Request): boolean {
  return kind === "sleep" && name !== "" && name !== DEADLINE;
}

function describeStart({ plan: { request, members } }: LiveStep): string {
  if (request.do === "signal") return `waits for ${request.name}`;
  if (isStopping(request)) return "waits until its steps and children have stopped";
  if (request.do === "sleep") return `sleeps ${request.check} ms`;
  if (request.do === "effect") return `starts ${request.name}`;
  const { params } = parseJson(`{"":0${members}}`) as { params?: unknown };
  return `starts ${describeRequest(request)}${argument(params)}`;
}

function describeDelivery({ run, steps }: Execution, delivery: Delivery): string | undefined {
  const { step: number = 0, notice, isVoid, isPeek } = delivery;
  const { request, outcome } = steps[number - 1]?.entry ?? {};
  if (notice?.kind === "cancel") {
    return run.journal.stops ? "is cancelled" : "throws RunCancelled";
  }
  if (!request || !outcome || isVoid || isPeek || isStopping(request)) return undefined;
  if (request.do === "signal") return `gets ${request.name} ${cut(outcome.text)}`;
  if (request.do === "sleep") return request.name ? "reaches its deadline" : "wakes";
  if (outcome.state !== "completed") {
    return `${request.name} is ${outcome.state}: ${splitDetails(outcome.text)[0]}`;
  }
  return request.do === "effect" ? undefined : `${request.name} gives ${cut(outcome.text)}`;
}

export class Timeline implements Observer {
  readonly #host: TimelineHost;
  /** By a run's seed: how much of it has been shown, by any worker. */
  readonly #shown = new Map<string, { steps: number; deliveries: number; throws: number }>();
  readonly #endings = new Map<string, string>();

  constructor(host: TimelineHost) {
    this.#host = host;
  }

  handler(type: Actor, name: string, c: ItemContext): (outcome: Outcome, remark: string) => void {
    const before = type.state.write(c.state);
    const earlierActions = c.actions.length;
    const { kind, params, value, error } = c.item;
    const verb = { call: "called", query: "called", timer: "fires" }[kind as string] ?? "gets";
    const cause = error ? `gets the error ${error.message}` : verb + argument(params ?? value);
    return (outcome, remark) => {
      const add = (short: string, ...parts: string[]): void => this.#host.add({
        actor: `${type.name}/${c.key}`, name, kind: kind === "query" ? undefined : "handler",
        outcome: short, detail: [cause, ...parts].join("; ") + (remark && `, ${remark}`),
      });
      if ("error" in outcome) return add(...thrown(outcome.error));
      const result = argument(outcome.value) && type.messages.get(name)?.result.type !== "void" &&
        kind !== "response" ? [`returns${argument(outcome.value)}`] : [];
      if (kind === "query") return add("", ...result);
      let after: string;
      try {
        after = c.isDestroyed ? type.state.zero() : type.state.encode(c.state);
      } catch (invalid) {
        return add("throws", `leaves an invalid state: ${messageOf(invalid)}`);
      }
      const [old = {}, now = {}] = [before, after].map(parseJson) as Record<string, unknown>[];
      const fields = Object.keys({ ...old, ...now })
        .filter((field) => writeJson(old[field]) !== writeJson(now[field]));
      const texts = [...c.rowActions, c.actions.slice(earlierActions).replace(/^,/, "")];
      const actions = parseJson(`[${texts.filter(Boolean).join()}]`) as SentAction[];
      add([...fields, ...actions.map((one) => one.name ?? one.do)].join(),
        ...fields.map((field) => `${field}: ${shown(old[field])} -> ${shown(now[field])}`),
        ...actions.map(describeAction), ...result);
      if (!c.isDestroyed && name !== "migrate") this.#host.stored(type, c.key, after);
    };
  }

  attempt(step: LiveStep, outcome: Outcome | undefined, remark: string): void {
    const { code, key } = step.execution.run;
    let [short, detail] = [remark, ""];
    if (outcome && "error" in outcome) [short, detail] = thrown(outcome.error);
    else if (outcome) [short, detail] = ["runs", argument(outcome.value).replace(" ", "returns ")];
    this.#host.add({
      actor: `${code.type.name}/${key}`, name: step.plan.request.name, kind: "step", outcome: short,
      detail: [outcome && (detail || "runs"), remark].filter(Boolean).join(", "),
    });
  }

  run(execution: Execution): void {
    const { run: { code, key, seed, journal }, steps, ending, cancellations } = execution;
    const before = this.#shown.get(seed) ?? { steps: 0, deliveries: 0, throws: 0 };
    const parts = [
      ...journal.deliveries.slice(before.deliveries).map((one) => describeDelivery(execution, one)),
      cancellations > before.throws && "throws RunCancelled",
      ...steps.slice(before.steps).map(describeStart),
    ].filter(Boolean);
    const end = ending && `${ending.kind}: ${ending.text.slice(0, 500)}`;
    if (end && this.#endings.get(seed) !== end) parts.push(end);
    if (end) this.#endings.set(seed, end);
    this.#shown.set(seed, {
      steps: Math.max(steps.length, before.steps),
      deliveries: Math.max(journal.deliveries.length, before.deliveries),
      throws: Math.max(cancellations, before.throws),
    });
    if (parts.length === 0) return;
    this.#host.add({ actor: `${code.type.name}/${key}`, name: "(run)", detail: parts.join("; ") });
  }
}
