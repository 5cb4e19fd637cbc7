// Where the nodes are and how to sign in, for clients and workers.

import { TroupeError } from "./errors.js";

export interface ConnectionOptions {
  /** HTTP addresses or URLs of nodes. Default: TROUPE_ENDPOINTS, or the nodes of ./run. */
  endpoints?: string | readonly string[];
  /** Default: TROUPE_TOKEN. A function is called again when its token is rejected. */
  token?: string | (() => string | Promise<string>);
  /** Signs in, also again when its token expires. Default: TROUPE_USER and TROUPE_PASSWORD. */
  account?: { username: string; password: string };
}

export const CONNECTION_OPTIONS = ["endpoints", "token", "account"];
/** A browser does not let a page know that its origin was rejected. */
export const CHECK_NODES = "location" in globalThis
  ? "check that the nodes run, and that their --http-origins has this page's origin"
  : "check that the nodes run, and the option endpoints or TROUPE_ENDPOINTS";

const LOCAL_NODES = "127.0.0.1:8101,127.0.0.1:8102,127.0.0.1:8103";
const SIGN_IN_TIMEOUT_MS = 5000;

function variable(name: string): string | undefined {
  const { process } = globalThis as { process?: { env: Record<string, string | undefined> } };
  return process?.env[name] || undefined;
}

/** Base URLs without a final slash. */
export function endpointsOf(options: ConnectionOptions): string[] {
  const given = options.endpoints ?? variable("TROUPE_ENDPOINTS") ?? LOCAL_NODES;
  const all = typeof given === "string" ? given.split(",") : given;
  if (all.length === 0) throw new TypeError("the list of endpoints is empty");
  const scheme = variable("TROUPE_TLS_AUTHORITY") ? "https" : "http";
  return all.map((one) => {
    const url = one.includes("://") ? one.trim() : `${scheme}://${one.trim()}`;
    try {
      const { protocol, origin, pathname, username, search } = new URL(url);
      if (/^https?:$/.test(protocol) && !username && !search && !one.startsWith("/")) {
        return origin + pathname.replace(/\/+$/, "");
      }
    } catch {
      // Reported below.
    }
    throw new TypeError(`the endpoint "${one}" is neither HOST:PORT nor a plain HTTP URL`);
  });
}

/** An error response. One that is not from a node, such as a proxy's, is judged by its status. */
export function errorOf(status: number, body: string, token: string): TroupeError {
  try {
    const { code, message, cursor } = JSON.parse(body) as Record<string, unknown>;
    if (typeof code === "string" && typeof message === "string") {
      const advice = code === "forbidden" && !token ? "; give a token or an account" : "";
      const error = new TroupeError(code, message + advice);
      if (typeof cursor === "string") error.cursor = cursor;
      return error;
    }
  } catch {
    // Not JSON.
  }
  const codes: Record<number, string> = {
    401: "forbidden", 403: "forbidden", 404: "not_found", 413: "too_large", 429: "overloaded",
  };
  const code = codes[status] ?? (status >= 500 ? "outcome_unknown" : "internal");
  return new TroupeError(code, `HTTP ${status}: ${body.slice(0, 200)}`);
}

/** Holds the access token. Concurrent requests share one sign-in. */
export class Credentials {
  /** Undefined until `obtain` has succeeded; empty without accounts. */
  token: string | undefined;
  readonly #source: ((endpoint: string) => string | Promise<string>) | undefined;
  #pending: Promise<string> | undefined;

  constructor({ token, account }: ConnectionOptions) {
    if (account && token !== undefined) throw new TypeError("give a token or an account, not both");
    const username = token === undefined ? variable("TROUPE_USER") : undefined;
    if (username) account ??= { username, password: variable("TROUPE_PASSWORD") ?? "" };
    if (account) this.#source = (endpoint) => signIn(endpoint, account);
    else if (typeof token === "function") this.#source = () => token();
    else this.token = token ?? variable("TROUPE_TOKEN") ?? "";
  }

  async obtain(endpoint: string): Promise<string> {
    if (this.token !== undefined) return this.token;
    this.#pending ??= Promise.resolve(this.#source?.(endpoint) ?? "")
      .then((token) => (this.token = token))
      .finally(() => (this.#pending = undefined));
    return this.#pending;
  }

  /** Forgets a rejected token. Returns whether there can be another. */
  discard(token: string): boolean {
    if (this.#source && this.token === token) this.token = undefined;
    return this.#source !== undefined;
  }
}

async function signIn(endpoint: string, account: Record<string, string>): Promise<string> {
  const response = await fetch(`${endpoint}/nacos/v1/auth/login`, {
    method: "POST",
    body: new URLSearchParams(account),
    signal: AbortSignal.timeout(SIGN_IN_TIMEOUT_MS),
  });
  const body = await response.text();
  if (response.ok) return (JSON.parse(body) as { accessToken: string }).accessToken;
  const code = response.status >= 500 || response.status === 429 ? "unreachable" : "forbidden";
  throw new TroupeError(code, `cannot sign in as ${account.username}: ${body.slice(0, 200)}`);
}
