import js from "@eslint/js";
import globals from "globals";

export default [
  js.configs.recommended,
  // The console shows only the message of an error.
  { files: ["web/**"], rules: { "preserve-caught-error": "off" } },
  { files: ["web/**"], languageOptions: { sourceType: "module", globals: globals.browser } },
  { files: ["**/*.js"], ignores: ["web/**"],
    languageOptions: { sourceType: "commonjs", globals: globals.node } },
  { files: ["**/*.mjs"], languageOptions: { sourceType: "module", globals: globals.node } },
];
