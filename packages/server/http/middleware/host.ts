// Checks on the address of a request: its target and its Host header.
import { isIP } from "node:net";
import { DndError, invalidArgument } from "@dnd/api";
import { isLoopback, type NodeSettings } from "../../options.ts";
import type { RequestContext } from "../request_context.ts";

/** A path with an optional query, but no authority or fragment (RFC 9112, section 3.2.1). */
const ORIGIN_FORM_TARGET = /^\/[^#]*$/;

const HOST_HEADER = /^(?:\[(?<ipv6>[\da-f:.]+)\]|(?<name>[\w.-]+))(?::\d*)?$/i;

/** Rejects ambiguous requests, which a proxy and this server might interpret differently. */
export function checkRequestTarget(ctx: RequestContext): void {
  // `rawHeaders` alternates between names and values, and preserves duplicates.
  const hostHeaders = ctx.req.rawHeaders.filter(
    (text, index) => index % 2 === 0 && text.toLowerCase() === "host",
  );
  if (hostHeaders.length > 1) {
    throw invalidArgument("The request has more than one Host header");
  }

  if (!ORIGIN_FORM_TARGET.test(ctx.originalUrl)) {
    const message = "Invalid request target: expected a path, without a host or a fragment";
    throw invalidArgument(message);
  }
}

/**
 * Protects a node that listens on a loopback address from DNS rebinding.
 *
 * A malicious web page can point its own domain at 127.0.0.1, and then reach the node with
 * same-origin requests. Those requests still carry the page's domain in the Host header, so the
 * node accepts only IP addresses, localhost and the names that it is configured with.
 */
export function checkHost({
  serverAddress,
  advertise = "",
  allowHost,
}: NodeSettings): (ctx: RequestContext) => void {
  const listensOnLoopback = isLoopback(serverAddress);
  const configuredNames = new Set([...allowHost, advertise].map(parseHostname));

  function isAllowed(hostname: string): boolean {
    return (
      !listensOnLoopback ||
      isIP(hostname) !== 0 ||
      hostname === "localhost" ||
      hostname.endsWith(".localhost") ||
      configuredNames.has(hostname)
    );
  }

  return (ctx) => {
    const hostname = parseHostname(ctx.get("host"));
    if (hostname === undefined) {
      throw new DndError("host-not-allowed", "The Host header is missing or malformed");
    }
    if (!isAllowed(hostname)) {
      const message = `The host "${hostname}" is not allowed; add it to --allow-host (allowHost)`;
      throw new DndError("host-not-allowed", message);
    }
  };
}

/** Returns the lower-case name or address in `host[:port]`, or `undefined` if it is malformed. */
function parseHostname(host: string): string | undefined {
  const groups = HOST_HEADER.exec(host)?.groups;
  return (groups?.ipv6 ?? groups?.name)?.toLowerCase();
}
