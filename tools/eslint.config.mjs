// The lint rules of the whole workspace. Rules for TypeScript use type information.
import stylistic from "@stylistic/eslint-plugin";
import tseslint from "typescript-eslint";
import { PROTOCOL_FILES } from "./protocol_files.mjs";

const PRINT_WIDTH = 100;

const TIMER_GLOBALS = [
  "setTimeout",
  "clearTimeout",
  "setInterval",
  "clearInterval",
  "setImmediate",
  "performance",
];

export default tseslint.config(
  { ignores: ["**/dist/**", "**/testdata/**", "**/*.d.ts", "packages/protocol/generated/**"] },
  {
    files: ["**/*.{ts,tsx,js,mjs,cjs}"],
    plugins: { "@stylistic": stylistic },
    rules: {
      curly: ["error", "all"],
      eqeqeq: ["error", "always", { null: "ignore" }],
      // Prettier wraps code but not comments, so only comments need a limit here.
      "@stylistic/max-len": ["error", { code: 1000, comments: PRINT_WIDTH, ignoreUrls: true }],
    },
  },
  {
    files: ["**/*.{ts,tsx}"],
    extends: [tseslint.configs.recommendedTypeChecked],
    languageOptions: { parserOptions: { projectService: true } },
    rules: {
      "@typescript-eslint/no-floating-promises": "error",
      "@typescript-eslint/no-non-null-assertion": "error",
      "@typescript-eslint/no-explicit-any": "error",
      "@typescript-eslint/switch-exhaustiveness-check": [
        "error",
        { considerDefaultExhaustiveForUnions: true },
      ],
      "@typescript-eslint/consistent-type-imports": "error",
      "@typescript-eslint/no-unused-vars": [
        "error",
        { argsIgnorePattern: "^_", ignoreUsingDeclarations: true },
      ],
      "@typescript-eslint/require-await": "off",
      "@typescript-eslint/restrict-template-expressions": "off",
      "no-restricted-syntax": [
        "error",
        {
          selector: "PropertyDefinition[accessibility='private']",
          message: "Use a #private field instead of the private modifier.",
        },
      ],
    },
  },
  {
    // This code runs inside applications, whose tests may replace the global timers.
    files: ["packages/{async,client,locking,replication,resp,server,store}/**/*.ts"],
    ignores: ["**/*_test*", "packages/server/cli/**"],
    rules: {
      "no-restricted-globals": [
        "error",
        ...TIMER_GLOBALS.map((name) => ({ name, message: "Import it from @dnd/async." })),
      ],
    },
  },
  {
    files: PROTOCOL_FILES,
    rules: {
      // Each step of the protocol fits on a screen.
      "max-lines-per-function": ["error", { max: 45 }],
      "no-restricted-syntax": [
        "error",
        {
          selector: "Identifier[name=/level|consistency|queue|pause|context/i]",
          message: "That is policy. Put it behind `Replicas` or the ticket.",
        },
      ],
    },
  },
  {
    // Chai assertions such as `expect(value).to.be.true` are expressions.
    files: ["**/*_test.ts", "**/*contract.ts", "**/testing/**/*.ts", "**/_test_*.ts"],
    rules: { "@typescript-eslint/no-unused-expressions": "off" },
  },
  {
    files: ["**/*.mjs"],
    extends: [tseslint.configs.recommended],
  },
);
