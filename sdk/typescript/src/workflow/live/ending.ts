// How a workflow's function or its run has ended.

import { RunCancelled } from "../../errors.js";

/** Members of a stuck or failed `end`. */
export interface Repair {
  steps: number[];
  caught?: boolean;
  can_undo?: boolean;
}

export interface Ending {
  kind: "completed" | "failed" | "stuck" | "restart";
  /** The result, the error or the next input. */
  text: string;
  repair?: Repair;
}

export function cancelledEnding(): Ending {
  return { kind: "failed", text: new RunCancelled().message };
}
