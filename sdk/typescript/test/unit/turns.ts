// Runs an app's turns without a server. A test decides when each pending item is delivered.

import type { App, Logger } from "troupe";
import { realClock as clock } from "#lib/clock.js";
import type { Item, Turn } from "#lib/handler/protocol.js";
import type { Reader } from "#lib/handler/rows.js";
import { parseJson } from "#lib/values/json.js";
import { TurnRun } from "#lib/worker/turn.js";

interface Action {
  do: string;
  type: string;
  key: string;
  name: string;
  params: unknown;
  tag?: string;
  timer?: string;
  at_ms?: number;
  event?: unknown;
}

export interface Result {
  value?: unknown;
  state?: unknown;
  actions?: Action[];
  reject?: string;
  error?: string;
  retry_ms?: number;
}

export interface Pending {
  type: string;
  key: string;
  item: Item;
  timer?: string;
}

export function recorder(lines: string[]): Logger {
  const record = (line: string): void => void lines.push(line);
  return { info: record, warn: record, error: record };
}

let items = 0;

export function item(kind: Item["kind"], name: string, params: unknown = {}): Item {
  const idempotency_key = String(++items).padStart(32, "0");
  return { kind, name, params, idempotency_key, time_ms: 0, attempt: 1 };
}

export class Turns {
  readonly log: string[] = [];
  readonly events: unknown[] = [];
  readonly states = new Map<string, unknown>();
  messages: Pending[] = [];
  timers: Pending[] = [];
  nowMs = 1000;
  read: Reader | undefined;
  hasLiveRuns = false;
  /** By default a turn never counts as slow, however loaded the machine is. */
  began = Infinity;

  constructor(public app: App) {}

  run(type: string, key: string, items: Item[], more: Partial<Turn> = {}): Promise<Result[]> {
    const { types, version } = this.app.program();
    const code = types.get(type)!;
    const state = this.states.get(`${type}/${key}`) ?? parseJson(code.type.state.zero());
    const turn = { id: "", type, key, state, state_version: 0, now_ms: this.nowMs, items, ...more };
    return new Promise((resolve) => {
      const finish = (_: TurnRun, text: string) => resolve(parseJson(`[${text}]`) as Result[]);
      const [{ read, hasLiveRuns }, log] = [this, recorder(this.log)];
      new TurnRun(turn, code, { types, version, clock, read, hasLiveRuns, log, finish })
        .start(this.began);
    });
  }

  async deliver(pending: Pending): Promise<Result> {
    const { type, key, item: one } = pending;
    this.messages = this.messages.filter((other) => other !== pending);
    this.timers = this.timers.filter((other) => other !== pending);
    const [result = {}] = await this.run(type, key, [one]);
    if (result.state) this.states.set(`${type}/${key}`, result.state);
    for (const action of result.actions ?? []) this.#act(pending, action);
    const message = result.reject ?? result.error;
    if (result.retry_ms !== undefined) {
      this.messages.push({ ...pending, item: { ...one, attempt: one.attempt + 1 } });
    } else if (one.kind === "request") {
      const error = message === undefined ? undefined : { code: "refused", message };
      const response = { ...item("response", one.name), tag: one.tag, value: result.value, error };
      this.messages.push({ ...one.sender!, item: response });
    } else if (result.error) {
      throw new Error(result.error);
    }
    return result;
  }

  /** Delivers messages and due timers until none is left. */
  async drain(pick: (count: number) => number = () => 0): Promise<void> {
    for (;;) {
      const due = this.timers.filter((one) => one.item.time_ms <= this.nowMs);
      const all = [...this.messages, ...due];
      if (all.length === 0) return;
      await this.deliver(all[pick(all.length)]!);
    }
  }

  #act({ type, key }: Pending, action: Action): void {
    const { name, params, timer, tag } = action;
    if (timer) {
      this.timers = this.timers.filter((one) => one.key !== key || one.timer !== timer);
      const due = { ...item("timer", name, params), time_ms: action.at_ms ?? 0 };
      if (name) this.timers.push({ type, key, timer, item: due });
    } else if (action.do === "publish") {
      this.events.push(action.event);
    } else if (name) {
      const kind = tag ? "request" : "message";
      const sent = { ...item(kind, name, params), tag, sender: { type, key } };
      this.messages.push({ type: action.type, key: action.key, item: sent });
    }
  }
}
