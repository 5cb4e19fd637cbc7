// What a worker receives, as docs/specification/worker-protocol.md defines it.

export interface Item {
  kind: "call" | "query" | "message" | "request" | "response" | "timer" | "check";
  name: string;
  params?: unknown;
  caller?: string;
  /** A client's `send`, for which no caller waits. */
  async?: boolean;
  sender?: { type: string; key: string };
  tag?: string;
  value?: unknown;
  error?: { code: string; message: string };
  idempotency_key?: string;
  time_ms: number;
  attempt: number;
  traceparent?: string;
  wants_span?: boolean;
}

/** A response's own `name` is that of the request, which another actor has handled. */
export function handlerName({ kind, name, tag = "" }: Item): string {
  return kind === "response" ? tag.split(":", 1)[0] ?? "" : name;
}

export interface Turn {
  id: string;
  type: string;
  key: string;
  state: unknown;
  state_with_retired?: unknown;
  state_version: number;
  stamp?: string;
  lists_changes?: boolean;
  /** A result with `retry_ms` may have an `error`. */
  retry_errors?: boolean;
  now_ms: number;
  items: Item[];
  alone?: boolean;
}

/** The members that a record has depend on its kind. */
export interface RunRecord {
  number: number;
  kind: string;
  time_ms: number;
  step?: number;
  record?: number;
  do?: string;
  name?: string;
  limit?: boolean;
  state?: "completed" | "failed" | "uncertain" | "abandoned";
  input?: unknown;
  value?: unknown;
  text?: string;
  error?: string;
  unreadable?: string;
  peek?: boolean;
  threw?: boolean;
  new_key?: boolean;
  retry_ms?: number;
  level?: number;
  has_ended?: boolean;
  cause?: FailureCause;
  may_have_run?: boolean;
  undoes?: boolean;
  demanded?: boolean;
  strict?: boolean;
  rules?: number;
  undone?: boolean;
  held?: boolean;
  left_work?: boolean;
}

/** The feature level of the records that this SDK writes, which the cluster must have reached. */
export const SDK_LEVEL = 7;

export type FailureCause = "error" | "timeout" | "lost" | "not_begun";

export interface RunTurn {
  id: string;
  type: string;
  key: string;
  now_ms: number;
  alone?: boolean;
  run: {
    owner: string;
    appends: number;
    records?: RunRecord[];
    more?: boolean;
    position: string;
    seed: string;
    version: number;
    earlier_version?: number;
    traceparent?: string;
  };
}

export interface ExchangeResponse {
  turns: (Turn | RunTurn)[];
  cancel?: string[];
  problems?: string[];
  superseded_by?: number;
  active_version?: number;
}

export interface Page {
  count: number;
  rows: [key: string | number, value: unknown][];
  more: boolean;
}

export type ReadResult =
  | Page
  | { stale: true }
  | { again: true }
  | { error: string };
