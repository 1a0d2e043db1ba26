import { networkInterfaces } from "node:os";
import { formatHostPort, type HostPort, parseHostPort } from "./host_port.ts";

const IPV4_WILDCARD = "0.0.0.0";
const IPV6_WILDCARD = "::";

/**
 * Link-local addresses are never advertised, because they are not routed. Some IPv6-only networks
 * give every host a link-local IPv4 address, which would otherwise be preferred.
 */
const LINK_LOCAL_ADDRESS = /^(fe80:|169\.254\.)/;

/**
 * Returns the `host:port` at which other members should contact this node. A wildcard host is
 * replaced by the machine's external address.
 *
 * @param bound the address that the socket is bound to
 * @param advertise the `host[:port]` that overrides it, if any
 * @throws {TypeError} for a wildcard host, unless the machine has exactly one external address.
 *   If it has none, the error has the `code` `EADDRNOTAVAIL`.
 */
export function advertisedAddress(bound: HostPort, advertise?: string): string {
  const { host, port } = advertise ? parseHostPort(advertise, bound.port) : bound;
  if (host !== IPV4_WILDCARD && host !== IPV6_WILDCARD) {
    return formatHostPort(host, port);
  }

  const candidates = externalAddresses({ allowIpv6: host === IPV6_WILDCARD });
  const [candidate] = candidates;
  if (candidate === undefined || candidates.length > 1) {
    const found = candidates.join(", ") || "none";
    const needsIpv6 = candidate === undefined && externalAddresses({ allowIpv6: true }).length > 0;
    const error = new TypeError(
      `Cannot choose an address to advertise for ${host} (found ${found}): ` +
        (needsIpv6 ? "bind :: on an IPv6-only network" : "set the advertise option"),
    );
    // A machine that has just booted may still get its address.
    throw candidate === undefined ? Object.assign(error, { code: "EADDRNOTAVAIL" }) : error;
  }

  return formatHostPort(candidate, port);
}

/** Returns the machine's external IPv4 addresses or, if it has none, its IPv6 addresses. */
function externalAddresses({ allowIpv6 }: { allowIpv6: boolean }): string[] {
  const external = Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .filter(({ internal, address }) => !internal && !LINK_LOCAL_ADDRESS.test(address));
  const ipv4 = external.filter(({ family }) => family === "IPv4");

  const preferred = ipv4.length === 0 && allowIpv6 ? external : ipv4;
  return preferred.map(({ address }) => address);
}
