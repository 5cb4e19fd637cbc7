// The start of the driver. generated_clients.py appends the calls, so that the compiler checks them.
import createClient from "openapi-fetch";
import type { paths } from "./api.js";

declare const process: { argv: string[] };

type Some<T> = T extends object ? { [K in keyof T]?: Some<T[K]> } : T;
type Result<Operation> =
  Operation extends { responses: { 200: { content: { "application/json": infer T } } } }
    ? Some<T>
    : never;

const client = createClient<paths>({ baseUrl: process.argv[2] });

function expect<T>(_result: T): void {}

function print(outcome: { data?: unknown; error?: unknown; response: Response }): void {
  const result = outcome.error ?? outcome.data;
  console.log(JSON.stringify({ status: outcome.response.status, result }));
}

