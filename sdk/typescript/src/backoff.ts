// The pause before a retry.

import type { Clock } from "./clock.js";

/**
 * Doubles with each attempt. Jitter changes it by up to half, within the same bounds, so that work
 * that has failed together does not return together.
 */
export function backoffMs(attempts: number, leastMs: number, mostMs: number, clock: Clock): number {
  const nominalMs = Math.min(mostMs, leastMs * 2 ** Math.min(attempts - 1, 40));
  if (!clock.jitter || leastMs >= mostMs) return nominalMs;
  const fromMs = Math.max(leastMs, nominalMs / 2);
  return Math.round(fromMs + clock.jitter() * (Math.min(mostMs, 1.5 * nominalMs) - fromMs));
}
