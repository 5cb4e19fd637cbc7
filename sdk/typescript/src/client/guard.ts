// Lets a worker reject the client calls that its own code must not make. Independent of Node.js.

/** The actor whose command a call waits for. */
export interface Awaited {
  endpoints: readonly string[];
  /** Of its app. */
  base: string;
  type: string;
  key: string;
}

export const guard: {
  /** Reports code that should not use a client. */
  checkUse?: () => void;
  /** If it returns a promise, the call awaits that first. */
  checkCommand?: (actor: Awaited) => Promise<void> | undefined;
} = {};
