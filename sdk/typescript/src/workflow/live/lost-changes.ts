// Finds an action that changes a variable of its run. A replay calls no action, and so loses that
// change. This sees only the assignments in the action's own text; the simulation sees any change.

import { driver } from "./driver.js";
import { Execution, type RunView } from "./execution.js";
import type { Action, Effect } from "./step.js";
import { changes, isData, Uses } from "./uses.js";

/** Replays up to an action, and calls `found` there with a new copy of it, or without one. */
export function copyAction(run: RunView, index: number, found: (copy?: Action) => void): void {
  let isFound = false;
  const execution = new Execution(run, (at, _, action) => {
    if (at !== index) return;
    isFound = true;
    found(action);
  });
  const next = (): boolean => {
    if (!isFound && execution.next()) return true;
    execution.drop();
    if (!isFound) found();
    return false;
  };
  driver.add({ turnId: "", isSimulated: run.code.probe !== undefined, next }, () => undefined);
}

/**
 * Call it before an attempt, and its result afterwards. That reports the variable, if there is one.
 * Returns undefined if the action needs no watching.
 */
export function watchChanges(
  run: RunView, effect: Effect, action: Action,
): ((report: (path?: string) => void) => void) | undefined {
  const uses = Uses.of(run.code.run, action);
  if (uses.paths.write.size === 0 || uses.checksLeft.writes <= 0) return undefined;
  const before = uses.look(action, "write");
  return (report) => {
    // A client that an action makes on demand can be made again.
    const changed = changes(before, uses.look(action, "write"))
      .filter(({ now: { value } }) => !(value instanceof Object) || isData(value));
    const compareWith = (twin?: Action): void => {
      if (!twin) return report();
      const [mine, others] = [uses.look(action, "write"), uses.look(twin, "write")];
      // What both executions see belongs to neither.
      const own =
        changed.find(({ path }) => !Object.is(mine.get(path)?.value, others.get(path)?.value));
      if (own) uses.checksLeft.writes = Infinity;
      else for (const { path } of changed) uses.paths.write.delete(path);
      report(own?.path);
    };
    uses.checksLeft.writes--;
    if (changed.length === 0) report();
    else if (action !== effect.action) compareWith(effect.action);
    else copyAction(run, effect.index, compareWith);
  };
}
