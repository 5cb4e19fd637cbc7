// The counter of `bench/actors` and `bench/workers`, and the workflow of `bench/workflows`, served
// on the port in the first argument.
import { createServer } from "node:http2";
import { createRequire } from "node:module";
import process from "node:process";

// The SDK is installed in the working directory, not beside this file.
const restate = createRequire(`${process.cwd()}/`)("@restatedev/restate-sdk");

/**
 * @typedef {object} ObjectContext
 * @property {(name: string) => Promise<number | null>} get
 * @property {(name: string, value: number) => void} set
 */

/**
 * @param {ObjectContext} context
 * @param {{by: number}} message
 * @returns {Promise<number>}
 */
async function increment(context, message) {
  const total = ((await context.get("total")) ?? 0) + message.by;
  context.set("total", total);
  return total;
}

/**
 * @param {{run: (name: string, step: () => number) => Promise<number>}} context
 * @param {{value: number, steps: number}} input
 * @returns {Promise<number>}
 */
async function run(context, input) {
  let value = input.value;
  for (let i = 0; i < input.steps; ++i) value = await context.run("add_one", () => value + 1);
  return value;
}

const chain = restate.workflow({ name: "chain", handlers: { run } });
const counter = restate.object({ name: "counter", handlers: { increment } });
createServer(restate.createEndpointHandler({ services: [counter, chain] }))
  .listen(Number(process.argv[2]), "127.0.0.1");
