// payloads [ADDRESS]: the TypeScript worker and caller of bench/interfaces, like payloads.py.

import { randomBytes } from "node:crypto";
import { createInterface } from "node:readline";
import { actor, App, Client } from "troupe";
import * as z from "zod";

const Box = actor("Box", {
  state: z.object({ calls: z.int() }),
  api: { measure: { params: z.object({ value: z.instanceof(Uint8Array) }), result: z.int() } },
});

async function takeTurns(endpoints: string): Promise<void> {
  const client = new Client("bench", { endpoints });
  let visits = 0;
  for await (const line of createInterface(process.stdin)) {
    const [size, keys, inFlight, count] = line.split(" ").slice(1).map(Number);
    const value = new Uint8Array(randomBytes(size));
    const end = visits + count;
    await Promise.all(Array.from({ length: inFlight }, async () => {
      while (visits < end) {
        const received = await client.ref(Box, String(visits++ % keys)).call("measure", { value });
        if (received !== size) throw new Error("the worker has received another value");
      }
    }));
    console.log(String(count));
  }
}

if (process.argv[2]) {
  await takeTurns(process.argv[2]);
} else {
  await new App("bench").actor(Box, {
    measure({ state }, { value }) {
      state.calls++;
      return value.length;
    },
  }).run();
}
