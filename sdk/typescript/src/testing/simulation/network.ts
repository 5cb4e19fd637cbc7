// The network of a simulation's client.

import { AsyncLocalStorage } from "node:async_hooks";
import type { Fetch } from "../../authority.js";
import type { Network } from "../../client/network.js";
import { hash, randomOf } from "../../workflow/code.js";
import type { SimulatorEvent } from "./simulator.js";
import type { Wait, World } from "./world.js";

/** The wait to which a request or timer belongs. Once that is over, they wake nothing. */
const waits = new AsyncLocalStorage<Wait>();

export function endpointOf(node: number): string {
  return `http://node-${node}`;
}

/** Splits a URL that starts with such an endpoint. */
export function destinationOf(url: string): { node: number; target: string } {
  const [, node, target = ""] = /^http:\/\/node-(\d)(.*)$/s.exec(url) ?? [];
  return { node: Number(node), target };
}

export function connectionError({ kind }: SimulatorEvent): Error {
  return kind === "unreachable"
    ? Object.assign(new Error("the node is down"), { code: "ECONNREFUSED" })
    : new Error("the node has stopped");
}

/** With only the members that the client uses, because a real one needs streams. */
function responseOf({ status, headers, body }: SimulatorEvent): Response {
  const get = (wanted: string): string | null => Object.entries(headers)
    .find(([name]) => name.toLowerCase() === wanted.toLowerCase())?.[1] ?? null;
  const ok = status >= 200 && status < 300;
  return { ok, status, headers: { get }, text: () => Promise.resolve(body) } as Response;
}

export function networkOf(world: World, seed: number): Network {
  let [randoms, keys] = [0, 0];
  const fetch: Fetch = (url, { signal, ...options }) => new Promise((resolve, reject) => {
    const wait = waits.getStore();
    const request = { ...destinationOf(url), ...options };
    const cancel = world.request(world.current, request, (event) => {
      if (wait?.isOver) return;
      if (event.kind === "response") resolve(responseOf(event));
      else reject(new TypeError("fetch failed", { cause: connectionError(event) }));
    });
    signal.addEventListener("abort", () => {
      cancel();
      reject(signal.reason as Error);
    });
  });
  return {
    clock: {
      // So that a timeout of days ends after days.
      now: () => world.timeMs,
      after(ms, task) {
        const wait = waits.getStore();
        return world.current.after(ms, () => void (wait?.isOver || task()));
      },
    },
    fetch,
    random: () => randomOf(`client ${seed}`, randoms++),
    newKey: () => hash(`${seed}:${keys++}`),
    wait: (body, goal) => (waits.getStore()?.isOver === false
      ? body()
      : world.wait({ goal }, (wait) => waits.run(wait, body))),
  };
}
