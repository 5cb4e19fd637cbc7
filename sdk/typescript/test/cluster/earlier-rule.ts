// Lets a test begin runs as the SDK of 0.6.0 did, so that it can follow a stored run to its end.

import type { TestContext } from "node:test";
import { Journal, type Cancellation } from "#lib/workflow/live/journal.js";

export function useEarlierRule(
  t: TestContext, rule: Cancellation, ...types: { messages: ReadonlyMap<string, unknown> }[]
): void {
  for (const type of types) {
    const messages = type.messages as Map<string, unknown>;
    const marker = messages.get("troupe_rules_8");
    if (messages.delete("troupe_rules_8")) t.after(() => messages.set("troupe_rules_8", marker));
  }
  // eslint-disable-next-line @typescript-eslint/unbound-method -- it is called with its `this`
  const { fix } = Journal.prototype;
  t.mock.method(Journal.prototype, "fix", function (this: Journal, ...[options]: Parameters<Fix>) {
    if (!options.cancellation || this.isStrict) fix.call(this, options);
    else if (rule !== "interrupt") fix.call(this, { cancellation: rule });
  });
}

type Fix = Journal["fix"];
