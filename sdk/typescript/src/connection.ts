// Where the nodes are and how to sign in, for clients and workers.

import { type Fetch, fetchTrusting } from "./authority.js";
import { messageOf, TroupeError } from "./errors.js";
import { builtIn, type Files, firstLine, plain, variable, WatchedFile } from "./saved-text.js";

export interface ConnectionOptions {
  /** HTTP addresses or URLs of nodes. Default: TROUPE_ENDPOINTS, or the nodes of ./run. */
  endpoints?: string | readonly string[];
  /**
   * Default: TROUPE_TOKEN. A function is called again when its token is rejected. If it throws, it
   * is called again after 0.5 s, and that pause doubles up to 8 s. At the timeout, the request
   * fails with `unreachable`. To fail at once, throw a TroupeError with the code `forbidden`.
   */
  token?: string | (() => string | Promise<string>);
  /** A file with the token, which may be replaced at any time. Default: TROUPE_TOKEN_FILE. */
  tokenFile?: string;
  /**
   * Signs in, also again when its token expires. Default: TROUPE_USER, with TROUPE_PASSWORD or
   * TROUPE_PASSWORD_FILE.
   */
  account?: { username: string; password: string } | { username: string; passwordFile: string };
  /** A file with the CAs to trust, which may be replaced too. Default: TROUPE_TLS_AUTHORITY. */
  tlsAuthority?: string;
}

type Account = NonNullable<ConnectionOptions["account"]>;

export const CONNECTION_OPTIONS = ["endpoints", "token", "tokenFile", "account", "tlsAuthority"];
/** Deno has that property too, but without a value. */
export const isInBrowser = (): boolean => Reflect.get(globalThis, "location") !== undefined;
/** A browser does not let a page know that its origin was rejected. */
export const CHECK_NODES = isInBrowser()
  ? "check that the nodes run, and that their --http-origins has this page's origin"
  : "check that the nodes run, and the option endpoints or TROUPE_ENDPOINTS";

const LOCAL_NODES = "127.0.0.1:8101,127.0.0.1:8102,127.0.0.1:8103";
const SIGN_IN_TIMEOUT_MS = 5000;

/** The user's token function has thrown something that a later call may not. */
export class TokenFunctionFailed extends Error {}

async function ask(token: () => string | Promise<string>): Promise<string> {
  try {
    return plain(await token());
  } catch (cause) {
    if (cause instanceof TroupeError) throw cause;
    throw new TokenFunctionFailed("the token function failed",
      { cause: cause instanceof Error ? cause : new Error(String(cause)) });
  }
}

/** The path of the CA file, if there is one. */
export function authorityOf(options: ConnectionOptions): string | undefined {
  const given = options.tlsAuthority ?? variable("TROUPE_TLS_AUTHORITY");
  const path = given && plain(given);
  if (path === "") throw new TypeError("the TLS authority is empty; name a CA file, or unset it");
  return path;
}

/** Base URLs without a final slash. */
export function endpointsOf(options: ConnectionOptions): string[] {
  const given = options.endpoints ?? (variable("TROUPE_ENDPOINTS") || LOCAL_NODES);
  const all = plain(typeof given === "string" ? given : given.join()).match(/[^, ;\t\r\n]+/g);
  if (!all) throw new TypeError("the list of endpoints is empty");
  const scheme = authorityOf(options) ? "https" : "http";
  return all.map((one) => baseUrl(one, scheme));
}

function baseUrl(endpoint: string, defaultScheme: string): string {
  const [, scheme, address = "", path = ""] =
    /^(?:(https?):\/\/)?([^/@?#\\]+)(?:(\/[^?#]*).*)?$/i.exec(endpoint) ?? [];
  // An IPv6 address without brackets is split at its last colon.
  const [, host = "", port] = /^(.+):(\d+)$/.exec(address) ?? [];
  const mayOmitPort = address.endsWith("]") || !address.includes(":");
  const node = /^[^[].*:|^:/.test(host) ? `[${host}]:${port}` : address;
  const prefix = path.replace(/\/(console(\/.*)?|index\.html)$/, "");
  try {
    if (port ?? mayOmitPort) {
      return new URL(`${scheme ?? defaultScheme}://${node}${prefix}`).href.replace(/\/+$/, "");
    }
  } catch {
    // Reported below.
  }
  throw new TypeError(`the endpoint "${endpoint}" must be HOST:PORT or an HTTP URL, as in ` +
    "127.0.0.1:8101 or [::1]:8101");
}

/**
 * A response that is not a node's. A proxy may have forwarded the request before it, so the code
 * says how to go on, and not what has run.
 */
export class ForeignError extends TroupeError {}

/** Undefined unless the error is from a node. */
export function isRetriable(body: string): boolean | undefined {
  try {
    const { code, message, retriable } = JSON.parse(body) as Record<string, unknown>;
    const hasTexts = typeof code === "string" && typeof message === "string";
    return hasTexts && typeof retriable === "boolean" ? retriable : undefined;
  } catch {
    return undefined;
  }
}

/** An HTTP error response, from a node or a proxy. */
export function responseError(status: number, body: string, token: string): TroupeError {
  if (isRetriable(body) === undefined) return foreignError(status, body);
  return errorOf(status, body, token);
}

/** An error that is known to be a node's, such as one in a batch's results. */
export function errorOf(status: number, body: string, token: string): TroupeError {
  try {
    const { code, message, cursor, reason } = JSON.parse(body) as Record<string, unknown>;
    if (typeof code === "string" && typeof message === "string") {
      const advice = code === "forbidden" && !token ? "; give a token or an account" : "";
      const error = new TroupeError(code, message + advice);
      if (typeof cursor === "string") error.cursor = cursor;
      if (typeof reason === "string") error.reason = reason;
      return error;
    }
  } catch {
    // Not JSON.
  }
  return foreignError(status, body);
}

export function foreignError(status: number, body: string): ForeignError {
  const codes: Record<number, string> = {
    401: "forbidden", 403: "forbidden", 404: "not_found", 413: "too_large", 429: "overloaded",
  };
  const isLost = status >= 500 || (status >= 200 && status < 300);
  const code = codes[status] ?? (isLost ? "outcome_unknown" : "internal");
  const text = /<title>([^<]*)/i.exec(body)?.[1] ?? body.slice(0, 2000).replace(/<[^<>]*>/g, " ");
  const line = text.replace(/\s+/g, " ").trim();
  return new ForeignError(code, `HTTP ${status}: ${line.slice(0, 200)}`);
}

function checkedToken(text: string): string {
  const token = text.replace(/^[ \t]+|[ \t]+$/g, "");
  if (/^[!-~]*$/.test(token)) return token;
  throw new TypeError("a token must be one word of printable ASCII characters");
}

function tokenIn(bytes: Uint8Array): string {
  const token = checkedToken(firstLine(bytes));
  if (!token) throw new TypeError("the first line is empty");
  return token;
}

/** The value of a variable and the path in its _FILE variable, of which at least one is empty. */
function secretVariables(name: string): [string, string] {
  const [value, path] = [variable(name) ?? "", plain(variable(`${name}_FILE`) ?? "")];
  if (plain(value) && path) throw new TypeError(`set ${name} or ${name}_FILE, not both`);
  return [value, path];
}

function accountInVariables(hasToken: boolean): Account | undefined {
  const username = plain(variable("TROUPE_USER") ?? "");
  if (!username) return undefined;
  const [password, passwordFile] = secretVariables("TROUPE_PASSWORD");
  if (passwordFile) return { username, passwordFile };
  if (password) return { username, password };
  if (hasToken) return undefined;
  throw new TypeError(`the user "${username}" has no password; set TROUPE_PASSWORD`);
}

async function watchSecret(
  path: string, parse: (bytes: Uint8Array) => string,
): Promise<WatchedFile<string>> {
  try {
    return new WatchedFile(await builtIn<Files>("node:fs"), path, parse);
  } catch (error) {
    throw new TroupeError("forbidden", `cannot read the credentials: ${messageOf(error)}`);
  }
}

/**
 * Holds the access token. Concurrent requests share one sign-in. An option overrides all variables.
 * If the variables have both a token and an account, it signs in when the token is rejected.
 */
export class Credentials {
  readonly #source: ((endpoint: string) => string | Promise<string>) | undefined;
  readonly #given: string;
  readonly #path: string;
  #file: WatchedFile<string> | undefined;
  #passwordFile: WatchedFile<string> | undefined;
  #usesSource: boolean;
  #fromSource: string | undefined;
  #pending: Promise<string> | undefined;

  constructor(options: ConnectionOptions) {
    const { token, tokenFile } = options;
    const given = [token, tokenFile, options.account].filter((one) => one !== undefined).length;
    if (given > 1) throw new TypeError("give only one of a token, a token file and an account");
    if (tokenFile === "") throw new TypeError("tokenFile is empty; name a file, or omit it");
    const [text, path] = given === 0
      ? secretVariables("TROUPE_TOKEN")
      : [typeof token === "string" ? token : "", tokenFile ?? ""];
    this.#given = checkedToken(plain(text));
    this.#path = path;
    const account = given === 0 ? accountInVariables(this.#hasToken) : options.account;
    const send = fetchTrusting(authorityOf(options));
    if (account) this.#source = (endpoint) => this.#signIn(send, endpoint, account);
    else if (typeof token === "function") this.#source = () => ask(token);
    this.#usesSource = this.#source !== undefined && !this.#hasToken;
  }

  /** Undefined until `obtain` has succeeded; empty without accounts. */
  get token(): string | undefined {
    if (this.#usesSource) return this.#fromSource;
    return this.#path ? this.#file?.current() : this.#given;
  }

  async obtain(endpoint: string): Promise<string> {
    return this.token ??
      (this.#pending ??= this.#load(endpoint).finally(() => (this.#pending = undefined)));
  }

  /** Forgets a rejected token. Returns whether there can be another. */
  discard(token: string): boolean {
    if (!this.#usesSource) this.#file?.reread();
    if (this.token !== token) return true;
    this.#usesSource = this.#source !== undefined;
    this.#fromSource = undefined;
    return this.#usesSource;
  }

  get #hasToken(): boolean {
    return this.#given !== "" || this.#path !== "";
  }

  async #load(endpoint: string): Promise<string> {
    if (!this.#usesSource) return (this.#file = await watchSecret(this.#path, tokenIn)).current();
    try {
      return (this.#fromSource = (await this.#source?.(endpoint)) ?? "");
    } catch (error) {
      this.#usesSource = !this.#hasToken;
      throw error;
    }
  }

  async #password(account: Account): Promise<string> {
    if ("password" in account) return plain(account.password);
    this.#passwordFile ??= await watchSecret(account.passwordFile, firstLine);
    return this.#passwordFile.reread();
  }

  async #signIn(send: Fetch, endpoint: string, account: Account): Promise<string> {
    const { username } = account;
    const password = await this.#password(account);
    const response = await send(`${endpoint}/nacos/v1/auth/login`, {
      method: "POST",
      headers: { "Content-Type": "application/x-www-form-urlencoded" },
      body: new URLSearchParams({ username, password }).toString(),
      signal: AbortSignal.timeout(SIGN_IN_TIMEOUT_MS),
    });
    const body = await response.text();
    if (response.ok) return (JSON.parse(body) as { accessToken: string }).accessToken;
    // Any other status is from a node that cannot tell yet, or from a proxy.
    const isRejected = [400, 401, 403].includes(response.status);
    throw new TroupeError(isRejected ? "forbidden" : "unreachable",
      `cannot sign in as ${username}: ${body.slice(0, 200)}`);
  }
}
