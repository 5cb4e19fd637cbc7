// Trusts the CAs of a file, which may be replaced. Only Node.js can do that.

import { messageOf, TroupeError } from "./errors.js";
import { builtIn, decode, type Files, WatchedFile } from "./saved-text.js";
import { untraced } from "./tracing.js";

type Https = typeof import("node:https");

/** Options of a TLS connection. An agent keeps the connections of each `ca` apart. */
export interface Trust {
  ca: string;
  /** An intermediate CA can be trusted without its root. */
  allowPartialTrustChain: true;
}

export interface FetchOptions {
  method: string;
  headers: Record<string, string>;
  body: string | undefined;
  signal: AbortSignal;
  redirect?: "manual";
  /** Reuses no connection. */
  keepalive?: false;
}
export type Fetch = (url: string, options: FetchOptions) => Promise<Response>;

export function trusting(bytes: Uint8Array): Trust {
  const blocks = decode(bytes)
    .match(/-----BEGIN CERTIFICATE-----[\s\w+/=]*-----END CERTIFICATE-----/g);
  if (!blocks) throw new TypeError("contains no PEM certificate");
  return { ca: blocks.join("\n").replace(/\r\n?/g, "\n"), allowPartialTrustChain: true };
}

/** The global `fetch` has no option for a CA. */
export function fetchTrusting(path: string | undefined): Fetch {
  let agent: InstanceType<Https["Agent"]> | undefined;
  let file: WatchedFile<Trust> | undefined;
  return (url, options) => untraced(async () => {
    if (path === undefined || !url.startsWith("https:")) return fetch(url, options);
    const https = await builtIn<Https>("node:https");
    try {
      file ??= new WatchedFile(await builtIn<Files>("node:fs"), path, trusting);
    } catch (error) {
      throw new TroupeError("invalid_argument", `the TLS authority ${messageOf(error)}`);
    }
    agent ??= new https.Agent({ keepAlive: true });
    const { body, ...head } = options;
    const all = { ...head, ...file.current(), agent: options.keepalive ?? agent };
    return new Promise((resolve, reject) => {
      const fail = (cause: Error): void => reject(new TypeError("fetch failed", { cause }));
      https.request(url, all, (response) => {
        const parts = new ReadableStream<Uint8Array>({
          start(controller) {
            response.on("data", (part: Uint8Array) => controller.enqueue(part));
            response.on("end", () => controller.close());
            response.on("error", (error) => controller.error(error));
          },
        });
        const status = response.statusCode ?? 0;
        resolve(new Response([204, 205, 304].includes(status) ? null : parts,
          { status, headers: response.headers as Record<string, string> }));
      }).on("error", fail).end(body);
    });
  });
}
