// The time of a client or worker. A simulation replaces it.

export interface Clock {
  /** In milliseconds, from any origin. */
  now(): number;
  /** Returns the function that cancels the timer. While `mayWait` is true, it may fire late. */
  after(ms: number, task: () => void, mayWait?: () => boolean): () => void;
  /** From 0 to 1. A simulation has none, so that a test can advance time by a known pause. */
  readonly jitter?: () => number;
}

export const realClock: Clock = {
  now: () => performance.now(),
  jitter: Math.random,
  after(ms, task) {
    const timer = setTimeout(task, ms);
    return () => clearTimeout(timer);
  },
};

export function pause(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      cancel();
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const cancel = clock.after(Math.max(0, ms), end);
    signal?.addEventListener("abort", end);
  });
}
