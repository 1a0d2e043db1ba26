/** The names and aliases in commands/key_value.ts. They run from a bundle: see bundle.mjs. */
export const KEY_COMMANDS: readonly string[] = [
  "get",
  "put",
  "set",
  "incr",
  "patch",
  "touch",
  "del",
  "delete",
  "rm",
  "transaction",
  "ls",
  "list",
  "watch",
];
