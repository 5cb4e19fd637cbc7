// What a worker receives, as docs/specification/workers.md defines it.

export interface Item {
  kind: "call" | "query" | "message" | "request" | "response" | "timer";
  name: string;
  params?: unknown;
  caller?: string;
  sender?: { type: string; key: string };
  tag?: string;
  value?: unknown;
  error?: { code: string; message: string };
  idempotency_key?: string;
  time_ms: number;
  attempt: number;
  traceparent?: string;
}

export interface Turn {
  id: string;
  type: string;
  key: string;
  state: unknown;
  state_version: number;
  now_ms: number;
  items: Item[];
  alone?: boolean;
}

export interface ExchangeResponse {
  turns: Turn[];
  cancel?: string[];
  problems?: string[];
  superseded_by?: number;
  active_version?: number;
}
