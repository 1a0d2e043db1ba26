// Renders the reference page of @dnd/docs from the definitions that the server itself uses, so that
// the page cannot drift from the implementation.
import { STATUS_CODES } from "node:http";
import { HTTP_STATUS_BY_CODE } from "@dnd/api";
import { createNode } from "../node/create_node.ts";
import { describeOptions, type OptionInfo } from "../options_schema.ts";
import { renderCommands } from "./cli_reference.ts";
import { type OpenApiDocument, renderHttpApi } from "./http_reference.ts";
import { inlineCode, joinBlocks, table } from "./markdown.ts";

/** The location of the generated page. */
export const REFERENCE_PAGE_URL = new URL("../reference.md", import.meta.resolve("@dnd/docs"));

/**
 * Captures the name, the help text and the type of a metric in the Prometheus text format. The
 * default metrics of prom-client are left out, because they differ between operating systems.
 */
const METRIC_PATTERN = /^# HELP (dnd_\S+) (.*)\n# TYPE \S+ (.*)$/gm;

/** Returns the reference page as Markdown. Starts a temporary node to do so. */
export async function renderReference(): Promise<string> {
  const { openApi, metricsText } = await inspectNode();

  const page = joinBlocks([
    "# Reference",
    "This page is generated from the server's source code by `npx nx run server:reference`.",
    renderOptions(),
    await renderCommands(),
    renderHttpApi(openApi),
    renderErrorCodes(),
    renderMetrics(metricsText),
  ]);
  return `${page}\n`;
}

async function inspectNode(): Promise<{ openApi: OpenApiDocument; metricsText: string }> {
  await using node = await createNode({ http: {} });

  const response = await fetch(`http://${node.httpAddress}/openapi.json`);
  const openApi = (await response.json()) as OpenApiDocument;
  return { openApi, metricsText: await node.metrics() };
}

function renderOptions(): string {
  const rows = Object.entries(describeOptions()).map(([name, option]) => [
    name === "seeds" ? "arguments of `dnd join`" : inlineCode(formatFlag(name, option)),
    formatDefault(option),
    option.description,
  ]);

  return joinBlocks([
    "## Options",
    "These options configure a node. Each flag has a corresponding environment variable: " +
      "`--data-dir` is `DND_DATA_DIR`, and the seeds are `DND_SEEDS`, separated by commas. " +
      "Flags take precedence over the environment. `createNode()` takes the options in camel " +
      "case, such as `dataDir`, and has [different defaults](embedding.md#long-running-services).",
    table(["Option", "Default", "Description"], rows),
  ]);
}

/** Formats an option as it is typed, such as `-p, --port <port>`. */
function formatFlag(name: string, option: OptionInfo): string {
  const shortFlag = option.shortFlag === undefined ? "" : `-${option.shortFlag}, `;
  const longFlag = `--${name.replace(/[A-Z]/g, "-$&").toLowerCase()}`;
  const placeholder = option.enum?.join("|") ?? option.placeholder;

  return shortFlag + longFlag + (placeholder === undefined ? "" : ` <${placeholder}>`);
}

function formatDefault(option: OptionInfo): string {
  const text = option.defaultDescription ?? String(option.default ?? "");
  return text === "" ? "" : inlineCode(text);
}

function renderErrorCodes(): string {
  const entries = Object.entries(HTTP_STATUS_BY_CODE);
  const statuses = new Set(entries.map(([, status]) => status));

  const rows = [...statuses].map((status) => {
    const codes = entries.filter((entry) => entry[1] === status).map(([code]) => inlineCode(code));
    return [`${status} ${STATUS_CODES[status]}`, codes.join(", ")];
  });

  return joinBlocks([
    "## Errors",
    "An error response is an RFC 9457 problem document with one of the following codes. Codes " +
      "are stable, and messages are not. `@dnd/client` adds `unreachable` (no node could be " +
      "reached) and `invalid-response` (the response did not come from a dnd node).",
    table(["Status", "Codes"], rows),
  ]);
}

function renderMetrics(metricsText: string): string {
  const rows = [...metricsText.matchAll(METRIC_PATTERN)].map(
    ([, name = "", help = "", type = ""]) => [inlineCode(name), type, help],
  );

  return joinBlocks([
    "## Metrics",
    "Every node serves these metrics at `/metrics`, in the Prometheus text format, together " +
      "with the default `process_*` and `nodejs_*` metrics of prom-client.",
    table(["Metric", "Type", "Description"], rows),
  ]);
}
