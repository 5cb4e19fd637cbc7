// A worker of the version in VERSION. With IS_SLOW, it is ready a second before its activation.

import { writeFileSync } from "node:fs";
import { actor, App } from "troupe";

const { VERSION, IS_SLOW, TROUPE_READY_FILE = "" } = process.env;
const version = Number(VERSION);
const app = new App("versions", { version, shards: 4 })
  .actor(actor("Counter", { api: { add: {} } }), { add() {} });

if (IS_SLOW) {
  writeFileSync(TROUPE_READY_FILE, JSON.stringify({ app: "versions", version }));
  delete process.env.TROUPE_READY_FILE;
}
setTimeout(() => void app.run(), IS_SLOW ? 1000 : 0);
