// Renders the list of commands on the page for Redis clients, from the table that the server uses.
import { readFile } from "node:fs/promises";
import { type CommandSpec, SUPPORTED_COMMANDS } from "@dnd/resp";
import { inlineCode, joinBlocks, replaceGenerated, table } from "./markdown.ts";

export const REDIS_PAGE_URL: URL = new URL("../redis.md", import.meta.resolve("@dnd/docs"));

const GROUP_TITLES: Record<CommandSpec["group"], string> = {
  string: "Strings and counters",
  hash: "Hashes",
  generic: "Keys and expiry",
  scripting: "Scripting",
  transactions: "Transactions",
  connection: "Connection",
  server: "Server",
};

/** Returns the page with a current list of commands. */
export async function renderRedisPage(): Promise<string> {
  const sections = Object.entries(GROUP_TITLES).flatMap(([group, title]) => {
    const rows = SUPPORTED_COMMANDS.filter((command) => command.group === group).map(
      ({ name, summary }) => [inlineCode(name.replace("|", " ").toUpperCase()), summary],
    );
    return [`### ${title}`, table(["Command", "Description"], rows)];
  });

  const page = await readFile(REDIS_PAGE_URL, "utf8");
  return replaceGenerated(page, { subject: "commands", markdown: joinBlocks(sections) });
}
