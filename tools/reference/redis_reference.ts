// Renders the list of Redis commands, from the table that the server uses.
import { type CommandSpec, SUPPORTED_COMMANDS } from "@dnd/resp";
import { inlineCode, joinBlocks, table } from "./markdown.ts";
import { readNotes } from "./notes.ts";

const GROUP_TITLES: Record<CommandSpec["group"], string> = {
  string: "Strings and counters",
  hash: "Hashes",
  set: "Sets",
  "sorted-set": "Sorted sets",
  generic: "Keys and expiry",
  scripting: "Scripting",
  transactions: "Transactions",
  connection: "Connection",
  server: "Server",
  cluster: "Cluster, on the Redis Cluster port",
};

export function renderRedisCommands(): string {
  const sections = Object.entries(GROUP_TITLES).flatMap(([group, title]) => {
    const rows = SUPPORTED_COMMANDS.filter((command) => command.group === group).map(
      ({ name, summary }) => [inlineCode(name.replace("|", " ").toUpperCase()), summary],
    );
    return [`### ${title}`, table(["Command", "Description"], rows)];
  });

  return joinBlocks([
    "## Redis commands",
    "These have the arguments, replies and error texts of Redis 7, apart from the " +
      "[differences](#differences-from-redis).",
    ...sections,
    readNotes("redis"),
  ]);
}
