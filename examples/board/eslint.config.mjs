import { defineConfig } from "eslint/config";
import tseslint from "typescript-eslint";

export default defineConfig(
  { ignores: ["build"] },
  tseslint.configs.recommended,
  { rules: { "max-len": ["error", 100], curly: ["error", "multi-line"], eqeqeq: "error" } },
);
