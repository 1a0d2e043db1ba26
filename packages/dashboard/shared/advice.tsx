import type { JSX } from "preact";
import { API_URL } from "./access.ts";

/** A command in backticks, or the path of a page of the manual. */
const COMMAND_OR_PAGE = /(`[^`]+`|\/docs\/\w+\.md(?:#[\w-]+)?)/;

/** These act on the node at `--url`, whose default may be another node or none. */
const NODE_COMMAND = /^dnd (forget|init|status|top)\b/;

/** Shows a text that is worded for a terminal, with commands to copy and links to follow. */
export function Advice({ text }: { text: string }): JSX.Element {
  const parts = text.split(COMMAND_OR_PAGE).map((part, index) => {
    if (index % 2 === 0) {
      return part;
    }
    // The link is relative, so that it also works when the API is mounted under a prefix.
    return part.startsWith("/") ? <a href={part.slice(1)}>{part}</a> : toCode(part.slice(1, -1));
  });
  return <>{parts}</>;
}

function toCode(code: string): JSX.Element {
  const url = API_URL.replace(/\/$/, "");
  // A shell would take the brackets of an IPv6 address for a pattern.
  const flag = `--url ${url.includes("[") ? `'${url}'` : url}`;
  const command = NODE_COMMAND.test(code) && !code.includes("--url") ? `${code} ${flag}` : code;
  const words = command.split(/( )/).map((word) => (word === " " ? word : <span>{word}</span>));
  return <code>{words}</code>;
}
