// An app with spans of its own, and a query that returns what its process has exported.

import { subscribe } from "node:diagnostics_channel";
import { fileURLToPath } from "node:url";
import { context, propagation, SpanStatusCode, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { W3CTraceContextPropagator } from "@opentelemetry/core";
import {
  InMemorySpanExporter, SimpleSpanProcessor, TracerProvider,
} from "@opentelemetry/sdk-trace";
import { actor, App, attempt, Retry, workflow } from "troupe";
import * as z from "zod";

export const exporter = new InMemorySpanExporter();
trace.setGlobalTracerProvider(
  new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }));
context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
propagation.setGlobalPropagator(new W3CTraceContextPropagator());
export const tracer = trace.getTracer("user");

// Like automatic instrumentation, this leaves it to the tracer to notice a suppression.
for (const channel of ["http.client.request.start", "undici:request:create"]) {
  subscribe(channel, (message) => {
    const { method } = (message as { request: { method: string } }).request;
    tracer.startSpan(`HTTP ${method}`).end();
  });
}

const Exported = z.object({
  name: z.string(), trace: z.string(), id: z.string(), parent: z.string(), details: z.string(),
});
export type Exported = z.infer<typeof Exported>;

export function exported(): Exported[] {
  return exporter.getFinishedSpans().map((span) => ({
    name: span.name + (span.status.code === SpanStatusCode.ERROR
      ? ` !${String(span.attributes["error.type"])}` : ""),
    trace: span.spanContext().traceId,
    id: span.spanContext().spanId,
    parent: span.parentSpanContext?.spanId ?? "",
    details: JSON.stringify([span.attributes, span.events, span.status]),
  }));
}

const params = z.object({ text: z.string() });
export const Desk = actor("Desk", {
  api: { open: { params, result: z.string() }, fail: { params }, fetch: { params } },
  internal: { check: { result: z.int() }, ring: {}, begin: {} },
  responses: { checked: z.int() },
  queries: { spans: { result: z.array(Exported) } },
});
export const Pack = workflow("Pack", {});
export const Order = workflow("Order", { signals: { go: z.object({}) } });

export const app = new App("traced").actor(Desk, {
  async open(c) {
    await Promise.resolve();
    tracer.startSpan("in handler").end();
    c.request(Desk, "other", "check", {}, { respondTo: "checked" });
    return c.traceparent ?? "";
  },
  check: () => 1,
  checked: (c) => c.setTimer("soon", { afterMs: 0 }, "ring"),
  ring: (c) => c.send(Desk, c.key, "begin"),
  begin: (c) => c.send(Order, c.key, "start", {}),
  fail(_, { text }) {
    throw new RangeError(text);
  },
  async fetch(_, { text }) {
    await (await fetch(text, { method: "OPTIONS" })).text();
  },
  spans: exported,
}).workflow(Pack, async (w) => {
  await Promise.all([w.step("wrap", () => 1), w.step("label", () => 2)]);
}).workflow(Order, async (w) => {
  await w.step("charge", async () => {
    if (attempt().number === 1) throw new Retry(0);
    await Promise.resolve();
    tracer.startSpan("in step").end();
    return "secret";
  });
  await w.child(Pack, w.key, {});
  await w.signal("go");
  await w.options({ timeoutMs: 100 })
    .step("ship", () => attempt().number === 1 ? new Promise<number>(() => undefined) : 1);
});

export const path = fileURLToPath(import.meta.url);
if (process.argv[1] === path) await tracer.startActiveSpan("start-up", () => app.run());
