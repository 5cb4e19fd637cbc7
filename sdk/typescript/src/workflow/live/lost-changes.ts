// Finds an action that changes a variable of its run. A replay calls no action, and so loses that
// change. An assignment in the action's own text makes the run stuck. One in a function that it
// calls, or to `this`, may only fill a cache, and so is only suspected.

import { driver } from "./driver.js";
import { Execution, type RunView } from "./execution.js";
import { suspect } from "./leftovers.js";
import type { Action, Effect } from "./step.js";
import { changes, isData, Uses, type Seen } from "./uses.js";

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

export function lostChange(path: string): string {
  return `has changed ${path}, which a replay would lose; return the value from the action, and ` +
    `change ${path} outside it`;
}

/**
 * Call it before an attempt, and its result afterwards. That reports a variable that the action
 * itself has changed, if there is one. Returns undefined if the action needs no watching.
 */
export function watchChanges(
  run: RunView, effect: Effect, action: Action, label: () => string,
): ((report: (path?: string) => void) => void) | undefined {
  const { probe } = run.code;
  const uses = Uses.of(run.code.run, action);
  const watchesOwn = uses.paths.write.size > 0 && uses.checksLeft.writes > 0;
  const watchesOthers = uses.checksLeft.indirect-- > 0;
  if (!watchesOwn && !watchesOthers) return undefined;
  const direct = new Set<string>();
  const look = (copy: Action): Map<string, Seen> => {
    const all = watchesOthers
      ? uses.lookIndirectly(copy, (target) => probe?.receiverOf(target)) : new Map<string, Seen>();
    for (const path of uses.settled) all.delete(path);
    for (const [path, seen] of watchesOwn ? uses.look(copy, "write") : []) {
      direct.add(path);
      all.set(path, seen);
    }
    return all;
  };
  const before = look(action);
  if (!watchesOwn && before.size === 0) return undefined;
  return (report) => {
    // A client that an action makes on demand can be made again.
    const changed = changes(before, look(action))
      .filter(({ now: { value } }) => !(value instanceof Object) || isData(value))
      .map(({ path }) => path);
    const compareWith = (twin?: Action): void => {
      if (!twin) return report();
      const [mine, others] = [look(action), look(twin)];
      // What both executions see belongs to neither.
      const own = changed.filter((path) => (direct.has(path) || others.has(path)) &&
        !Object.is(mine.get(path)?.value, others.get(path)?.value));
      const certain = own.find((path) => direct.has(path));
      if (certain) uses.checksLeft.writes = Infinity;
      else if (own[0]) suspect(run, `has an action, in ${label()}, that ${lostChange(own[0])}`);
      if (probe && own[0]) uses.checksLeft.indirect = Infinity;
      for (const path of certain || (probe && own[0]) ? [] : changed) {
        if (direct.has(path)) uses.paths.write.delete(path);
        else uses.settled.add(path);
      }
      report(certain);
    };
    uses.checksLeft.writes--;
    if (changed.length === 0) report();
    else if (action !== effect.action) compareWith(effect.action);
    else copyAction(run, effect.index, compareWith);
  };
}
