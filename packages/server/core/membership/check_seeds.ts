import { BlockList, isIP, isIPv6 } from "node:net";
import { networkInterfaces } from "node:os";
import { invalidArgument } from "@dnd/api";
import { lookUpHost, withTimeout } from "@dnd/async";
import { parseHostPort } from "@dnd/gossip";

/** An unresponsive name server must not block startup. */
const LOOKUP_TIMEOUT_MS = 2_000;

/**
 * Rejects seeds that no packet from the bind address can reach: those on other machines if it is a
 * loopback address, and a list that has only the other IP version. A name that does not resolve is
 * accepted: it may later resolve to this machine.
 *
 * @throws {DndError} `invalid-argument`
 */
export async function checkSeeds(
  seeds: readonly string[],
  bindAddress: string,
  { resolve = resolveHost }: { resolve?: (host: string) => Promise<string[]> } = {},
): Promise<void> {
  const bindsLoopback = contains(loopbackAddresses(), bindAddress);

  const checkSeed = async (seed: string) => {
    const addresses = await resolve(hostOf(seed));
    if (addresses.length > 0 && !addresses.some(isOnThisMachine)) {
      throw invalidArgument(
        `Cannot use the seed ${seed}: it is on another machine, but this node binds the loopback ` +
          `address ${bindAddress}. Set --address (address in createNode) to one the seed can reach`,
      );
    }
  };
  if (bindsLoopback) {
    await Promise.all(seeds.map(checkSeed));
  }

  if (seeds.length > 0 && seeds.every((seed) => hasOtherIpVersion(hostOf(seed), bindAddress))) {
    throw invalidArgument(
      `Cannot reach ${seeds.join(" or ")} from ${bindAddress}: one is IPv4 and the other IPv6. ` +
        "Set --address (address in createNode) to an address of the same version, or to ::",
    );
  }
}

function hasOtherIpVersion(host: string, bindAddress: string): boolean {
  const isMapped = [host, bindAddress].some((address) => address.startsWith("::ffff:"));
  return bindAddress !== "::" && !isMapped && isIP(host) !== 0 && isIP(host) !== isIP(bindAddress);
}

function hostOf(seed: string): string {
  try {
    return parseHostPort(seed).host;
  } catch (error) {
    throw invalidArgument((error as Error).message, error);
  }
}

async function resolveHost(host: string): Promise<string[]> {
  try {
    const results = await withTimeout(lookUpHost(host), {
      timeoutMs: LOOKUP_TIMEOUT_MS,
    });
    return results.map(({ address }) => address);
  } catch {
    // Gossip retries the lookup and reports why it fails.
    return [];
  }
}

function isOnThisMachine(address: string): boolean {
  const interfaces = Object.values(networkInterfaces()).flatMap((entries) => entries ?? []);
  const interfaceAddresses = interfaces.map((entry) => entry.address);

  const localAddresses = loopbackAddresses();
  for (const localAddress of ["0.0.0.0", "::", ...interfaceAddresses]) {
    localAddresses.addAddress(localAddress, familyOf(localAddress));
  }
  return contains(localAddresses, address);
}

/** `BlockList` serves here as a set of addresses, which also matches IPv4-mapped IPv6 addresses. */
function loopbackAddresses(): BlockList {
  const list = new BlockList();
  list.addSubnet("127.0.0.0", 8, "ipv4");
  list.addAddress("::1", "ipv6");
  return list;
}

function contains(list: BlockList, address: string): boolean {
  return list.check(address, familyOf(address));
}

function familyOf(address: string): "ipv4" | "ipv6" {
  return isIPv6(address) ? "ipv6" : "ipv4";
}
