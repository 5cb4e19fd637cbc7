import js from "@eslint/js";
import { defineConfig } from "eslint/config";
import tseslint from "typescript-eslint";

export default defineConfig(
  { ignores: ["build", "eslint.config.mjs", "embed-thread.mjs"] },
  js.configs.recommended,
  tseslint.configs.recommendedTypeChecked,
  {
    languageOptions: { parserOptions: { projectService: true } },
    rules: {
      "max-len": ["error", 100], curly: ["error", "multi-line"], eqeqeq: "error",
      // A message quotes the error that it replaces, so a cause would be shown twice.
      "preserve-caught-error": "off",
    },
  },
  {
    // These also run in browsers.
    files: ["src/*.ts", "src/client/**", "src/declarations/**", "src/values/**"],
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
