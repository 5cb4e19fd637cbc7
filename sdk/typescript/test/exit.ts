// Loaded before each test file. Node.js 18 loops forever at a normal exit if a finalizer, such as
// one of fetch, is due (nodejs/node#47748). An explicit exit skips that cleanup.

if (process.versions.node.startsWith("18.")) {
  // Added this late, so that the other listeners run first.
  process.once("beforeExit", () => process.once("exit", () => process.exit()));
}
