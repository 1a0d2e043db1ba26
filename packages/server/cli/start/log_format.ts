import { escapeControls, escapeJson, escapeLines } from "../output/escape.ts";

/** Returns what turns a JSON line of pino into output: text for a terminal, and otherwise JSON. */
export async function createLogFormat(isTerminal: boolean): Promise<(line: string) => string> {
  if (!isTerminal) {
    return escapeJson;
  }

  const { prettyFactory } = await import("pino-pretty");
  const prettify = prettyFactory({ translateTime: "SYS:HH:MM:ss.l" });
  // Escape the fields first. Afterwards, their controls could not be told from the colours.
  return (line) => prettify(JSON.parse(line, escapeField));
}

function escapeField(name: string, value: unknown): unknown {
  if (typeof value !== "string") {
    return value;
  }
  return name === "stack" ? escapeLines(value) : escapeControls(value);
}
