import { launch } from "./launch.js";

let isInterrupted = false;
const interrupted = new Promise((resolve) => {
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, resolve);
}).then(() => (isInterrupted = true));
const { url, stop } = await launch(Number(process.env.PORT ?? 3000)).catch((error) => {
  if (isInterrupted) process.exit(); // Ctrl-C has also ended the nodes that were starting.
  throw error;
});
console.log(`Open ${url} in two tabs. Ctrl-C stops everything and deletes the data.`);
console.log(`To list the nodes and workers: pgrep -a -P ${process.pid}`);
await interrupted;
await stop();
process.exit(); // The backend may still be retrying a call.
