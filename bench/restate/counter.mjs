// The counter object that `bench/actors restate` calls, served on the port in the first argument.
import { createServer } from "node:http2";
import { createRequire } from "node:module";
import process from "node:process";

// The SDK needs this function of Node.js 22, which is newer than Debian's.
Promise.withResolvers ??= () => {
  const parts = {};
  parts.promise = new Promise((resolve, reject) => Object.assign(parts, { resolve, reject }));
  return parts;
};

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

const counter = restate.object({ name: "counter", handlers: { increment } });
createServer(restate.createEndpointHandler({ services: [counter] }))
  .listen(Number(process.argv[2]), "127.0.0.1");
