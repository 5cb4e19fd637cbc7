import tseslint from "typescript-eslint";

export default tseslint.config(
  { ignores: ["build"] },
  tseslint.configs.recommended,
  { rules: { "max-len": ["error", 100], curly: ["error", "multi-line"], eqeqeq: "error" } },
);
