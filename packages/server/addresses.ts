import { existsSync } from "node:fs";
import { isIPv6 } from "node:net";
import { hostname, networkInterfaces } from "node:os";
import { DndError, type DndErrorCode } from "@dnd/api";
import { parseHostPort } from "@dnd/gossip";

/** Leaves space for the port within the 64 bytes that gossip allows for a name. */
const MAX_HOSTNAME_LENGTH = 50;

/** Returns the name of a node that was not given one: `<hostname>:<port>`. */
export function defaultNodeName(port: number): string {
  return `${hostname().slice(0, MAX_HOSTNAME_LENGTH)}:${port}`;
}

/** Returns `127.0.0.1`, or `::1` on a machine that has only that loopback address. */
export function loopbackAddress(): string {
  try {
    const addresses = Object.values(networkInterfaces()).flatMap((entries) => entries ?? []);
    const loopbacks = addresses.filter(({ internal }) => internal);
    const isIpv6Only = loopbacks.length > 0 && loopbacks.every(({ family }) => family === "IPv6");
    return isIpv6Only ? "::1" : "127.0.0.1";
  } catch {
    // Some sandboxes forbid listing the interfaces, and nearly every machine has this address.
    return "127.0.0.1";
  }
}

/** Converts an IP address or `localhost` to the canonical address that the node binds. */
export function toBindAddress(text: string): string {
  if (text === "localhost") {
    return loopbackAddress();
  }

  const address = isIPv6(text) ? parseHostPort(text, 0).host : text;
  // `::` means every interface, even if the kernel was booted without IPv6.
  const lacksIpv6 = existsSync("/proc/net/dev") && !existsSync("/proc/net/if_inet6");
  return address === "::" && lacksIpv6 ? "0.0.0.0" : address;
}

/** Whether `parseHostPort` accepts a value. */
export function isHostPort(value: unknown, defaultPort?: number): value is string {
  try {
    return typeof value === "string" && parseHostPort(value, defaultPort).host !== "";
  } catch {
    return false;
  }
}

/** Puts an IPv6 address in brackets, as in a URL. Any other text is returned as it is. */
export function bracketIpv6(host: string): string {
  return isIPv6(host) ? `[${host}]` : host;
}

/**
 * Returns an address that clients can connect to. A wildcard host (`0.0.0.0` or `[::]`) is
 * replaced by the host that the node advertises for gossip. All addresses are `host:port`.
 */
export function reachableAddress(boundAddress: string, gossipAddress: string): string {
  const gossipHost = gossipAddress.replace(/:\d+$/, "");
  return boundAddress.replace(/^(0\.0\.0\.0|\[::\])(?=:)/, gossipHost);
}

/** Explains why a port cannot be bound, and keeps the system's error code. */
export function bindError(cause: NodeJS.ErrnoException, port: number, host: string): DndError {
  const reason = cause.code === "EADDRINUSE" ? "it is already in use" : cause.message;
  const message = `Cannot bind port ${port} on ${host}: ${reason}`;
  return new DndError(cause.code as DndErrorCode, message, { cause });
}
