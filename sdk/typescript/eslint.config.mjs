import js from "@eslint/js";
import tseslint from "typescript-eslint";

export default tseslint.config(
  { ignores: ["build", "eslint.config.mjs", "embed-thread.mjs"] },
  js.configs.recommended,
  tseslint.configs.recommendedTypeChecked,
  {
    languageOptions: { parserOptions: { projectService: true } },
    rules: { "max-len": ["error", 100], curly: ["error", "multi-line"], eqeqeq: "error" },
  },
  {
    // These also run in browsers.
    files: ["src/*.ts", "src/client/**", "src/values/**"],
    rules: {
      "no-restricted-imports": ["error", { patterns: ["node:*"] }],
      "no-restricted-globals": ["error", "Buffer", "process", "setImmediate"],
    },
  },
  {
    // The test runner awaits its tests.
    files: ["test/**"],
    rules: {
      "@typescript-eslint/no-floating-promises": ["error", {
        allowForKnownSafeCalls: [{ from: "package", name: "test", package: "node:test" }],
      }],
    },
  },
);
