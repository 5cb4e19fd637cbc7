// The network of a simulation's client.

import { AsyncLocalStorage } from "node:async_hooks";
import type { Fetch } from "../../authority.js";
import type { Channel, Network } from "../../client/network.js";
import { hash, never, randomOf } from "../../workflow/code.js";
import type { SimulatorEvent } from "./simulator.js";
import type { Process, Wait, World } from "./world.js";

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

function fetchError(event: SimulatorEvent): Error {
  return new TypeError("fetch failed", { cause: connectionError(event) });
}

/** With only the members that the client uses, because a real one needs streams. */
function responseOf({ status, headers, body }: SimulatorEvent): Response {
  const get = (wanted: string): string | null => Object.entries(headers)
    .find(([name]) => name.toLowerCase() === wanted.toLowerCase())?.[1] ?? null;
  const ok = status >= 200 && status < 300;
  return { ok, status, headers: { get }, text: () => Promise.resolve(body) } as Response;
}

function channelOf(process: Process): Channel {
  return {
    soon: (task) => process.post(task),
    after: (ms, task) => process.after(ms, task),
    stream: (url, { signal, ...options }, receive) => new Promise((resolve, reject) => {
      const request = { ...destinationOf(url), ...options };
      const cancel = process.world.request(process, request, (event) => {
        if (event.kind === "part") receive(event.body);
        else if (event.kind !== "response") reject(fetchError(event));
        else resolve(event.status < 300 ? void receive(event.body) : event);
      });
      signal.addEventListener("abort", () => {
        cancel();
        reject(signal.reason as Error);
      });
    }),
  };
}

export function networkOf(world: World, seed: number): Network {
  let [randoms, keys] = [0, 0];
  const channels = new WeakMap<Process, Channel>();
  const fetch: Fetch = (url, { signal, ...options }) => new Promise((resolve, reject) => {
    const wait = waits.getStore();
    const request = { ...destinationOf(url), ...options };
    const cancel = world.request(world.current, request, (event) => {
      if (wait?.isOver) return;
      if (event.kind === "response") resolve(responseOf(event));
      else reject(fetchError(event));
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
    timeOfDay: () => world.timeMs,
    channel() {
      const channel = channels.get(world.current) ?? channelOf(world.current);
      channels.set(world.current, channel);
      return channel;
    },
    follow(outcome) {
      const wait = waits.getStore();
      return outcome.finally(() => (wait?.isOver ? never() : undefined));
    },
    wait: (body, goal) => (waits.getStore()?.isOver === false
      ? body()
      : world.wait({ goal }, (wait) => waits.run(wait, body))),
  };
}
