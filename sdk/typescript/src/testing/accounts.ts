// Turns on authentication in a test cluster, and creates its accounts.

import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";

const AUTH = "/nacos/v1/auth";

const secret = (): string => randomBytes(24).toString("hex");

/** For the nodes. Unlike flags, variables are not in the process list. */
export function authVariables(): NodeJS.ProcessEnv {
  return {
    TROUPE_AUTH: "true",
    TROUPE_AUTH_CLIENTS: "true",
    TROUPE_AUTH_TOKEN_KEY: secret(),
    TROUPE_AUTH_IDENTITY_KEY: "Troupe-Server",
    TROUPE_AUTH_IDENTITY_VALUE: secret(),
  };
}

export class Accounts {
  /** The administrator's, once it exists. */
  token = "";

  constructor(readonly endpoints: readonly string[], readonly timeoutMs: number) {}

  async createAdministrator(): Promise<void> {
    const password = secret();
    await this.#post(`${AUTH}/users/admin`, { password });
    const signedIn = await this.#post(`${AUTH}/login`, { username: "nacos", password });
    this.token = (JSON.parse(signedIn) as { accessToken: string }).accessToken;
    this.token = await this.#tokenOf("nacos");
  }

  async create(name: string, permissions: Record<string, readonly string[]>): Promise<string> {
    if (!this.token) throw new Error("a service token needs a cluster with { auth: true }");
    await this.#post(`${AUTH}/users`, { username: name, password: secret() });
    await this.#post(`${AUTH}/roles`, { username: name, role: name });
    for (const [resource, actions] of Object.entries(permissions)) {
      for (const action of actions) {
        await this.#post(`${AUTH}/permissions`, { role: name, resource, action });
      }
    }
    return this.#tokenOf(name);
  }

  async #tokenOf(user: string): Promise<string> {
    const created = await this.#post("/admin/v1/tokens", { user, name: "test" });
    return (JSON.parse(created) as { token: string }).token;
  }

  /** Moves on from a node that is down or unavailable. */
  async #post(path: string, form: Record<string, string>): Promise<string> {
    const signal = AbortSignal.timeout(this.timeoutMs);
    const headers = this.token ? { Authorization: `Bearer ${this.token}` } : undefined;
    for (let attempt = 0; ; attempt++) {
      const url = `${this.endpoints[attempt % this.endpoints.length]}${path}`;
      const body = new URLSearchParams(form);
      const response = await fetch(url, { method: "POST", headers, body, signal }).catch(() => {});
      const text = await response?.text() ?? "no response";
      if (response?.ok) return text;
      if (signal.aborted || (response && response.status !== 503)) {
        throw new Error(`POST ${url}: ${text}`);
      }
      await sleep(25);
    }
  }
}
