import { isIP, SocketAddress } from "node:net";

/** A parsed network address. */
export interface HostPort {
  /** A lowercase DNS name or an IP address. An IPv6 address is canonical, without brackets. */
  readonly host: string;
  readonly port: number;
}

export const MAX_PORT = 65_535;

/** The prefix under which an IPv6 socket represents IPv4 addresses (RFC 4291, section 2.5.5.2). */
export const IPV4_MAPPED_PREFIX = "::ffff:";

const HOST_PORT_PATTERN = /^(?:\[(?<bracketed>.*)\]|(?<plain>[^:[\]]+))(?::(?<port>\d+))?$/;
const DNS_NAME_PATTERN = /^[a-z0-9_]([a-z0-9_.-]*[a-z0-9_])?\.?$/;
const MAX_DNS_NAME_LENGTH = 253;

/**
 * Parses `host:port`. An IPv6 address is written in brackets, as in `[::1]:5000`.
 *
 * @param defaultPort used if the text has no port. An IPv6 address then needs no brackets.
 *   Without a default, the port is required.
 * @throws {TypeError} if the text is not a valid address
 * @example
 * ```ts
 * import { parseHostPort } from "@dnd/gossip";
 *
 * console.log(parseHostPort("[::1]:5000")); // { host: "::1", port: 5000 }
 * ```
 */
export function parseHostPort(text: string, defaultPort?: number): HostPort {
  if (defaultPort !== undefined && isIP(text) === 6) {
    return { host: canonicalIpv6(text), port: defaultPort };
  }

  const { bracketed, plain, port: portText } = HOST_PORT_PATTERN.exec(text)?.groups ?? {};
  const host = (bracketed ?? plain ?? "").toLowerCase();
  const port = portText === undefined ? defaultPort : Number(portText);

  const isValidHost = bracketed === undefined ? isIpv4OrDnsName(host) : isIP(host) === 6;
  if (!isValidHost) {
    throw invalidAddress(text, "expected host:port, or [::1]:5000 for IPv6");
  }
  if (port === undefined) {
    throw invalidAddress(text, "the port is missing");
  }
  if (port > MAX_PORT) {
    throw invalidAddress(text, `the port is above ${MAX_PORT}`);
  }

  return { host: bracketed === undefined ? host : canonicalIpv6(host), port };
}

/** Formats an address for {@linkcode parseHostPort}. An IPv4-mapped address becomes plain IPv4. */
export function formatHostPort(host: string, port: number): string {
  const unmapped = host.slice(IPV4_MAPPED_PREFIX.length);
  if (host.startsWith(IPV4_MAPPED_PREFIX) && isIP(unmapped) === 4) {
    return `${unmapped}:${port}`;
  }

  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** An IPv6 address has many spellings, but addresses are compared as text (RFC 5952). */
function canonicalIpv6(host: string): string {
  return host.replace(
    /^[^%]+/,
    (address) => new SocketAddress({ address, family: "ipv6" }).address,
  );
}

function isIpv4OrDnsName(host: string): boolean {
  // Text such as "10.0.0" is a mistyped IP address rather than a name.
  if (/^[0-9.]+$/.test(host)) {
    return isIP(host) === 4;
  }

  return host.length <= MAX_DNS_NAME_LENGTH && DNS_NAME_PATTERN.test(host);
}

function invalidAddress(text: string, reason: string): TypeError {
  return new TypeError(`Invalid address ${JSON.stringify(text)}: ${reason}`);
}
