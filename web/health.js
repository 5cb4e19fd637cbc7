// The server's health verdict, which the console shows and never computes. Independent of pages.
import { cluster } from "./api.js";
import { session } from "./session.js";

/**
 * @typedef {{kind: string, severity: string, node: number | null, group: string | null, app: string
 * | null, evidence: string, remedy: string, commands: {command: string}[], groups?: string[],
 * actor?: string}} Finding
 */
/** @typedef {{auth: boolean, auth_clients: boolean, tls_mode: string}} Protection */
/**
 * @typedef {{id: number, state: string, version: string | null, commit: string | null, zone?:
 * string, protection?: Protection | null}} Member
 */
/** @typedef {{status: string, findings: Finding[], nodes: Member[]}} Verdict */

const PAUSE_MS = 2000;
/** A node that hangs must not leave its last verdict on the screen. */
const TIMEOUT_MS = 10000;
/** @type {Verdict} */
const UNKNOWN = { status: "unknown", findings: [], nodes: [] };

let verdict = UNKNOWN;
let asked = 0;
let timer = 0;
let onChange = () => {};

export const health = {
  /** Unknown until the node responds, after a failure, and for users who may not read it. */
  get verdict() {
    return verdict;
  },
  /** @param {() => void} watcher called when the verdict changes */
  watch(watcher) {
    onChange = watcher;
  },
  /** Forgets the verdict and polls again, unless the tab is hidden. */
  restart() {
    keep(UNKNOWN);
    poll();
  },
};

/** @param {Verdict} next */
function keep(next) {
  if (JSON.stringify(next) === JSON.stringify(verdict)) return;
  verdict = next;
  onChange();
}

async function poll() {
  const turn = ++asked;
  clearTimeout(timer);
  if (!session.isAdministrator || document.hidden) return;
  const next = await cluster.health(AbortSignal.timeout(TIMEOUT_MS)).catch(() => null);
  if (turn !== asked) return;
  timer = window.setTimeout(poll, PAUSE_MS);
  keep(next ?? UNKNOWN);
}
