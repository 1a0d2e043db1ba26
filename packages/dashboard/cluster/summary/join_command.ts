import type { Member } from "@dnd/api";

/** Builds the command that starts a second node. On the same machine, it needs its own ports. */
export function joinCommand({ address, httpAddress }: Member): string {
  // A shell would take the brackets of an IPv6 address for a pattern.
  const seed = address.startsWith("[") ? `'${address}'` : address;
  const command = `dnd join ${seed}`;
  const isLoopback = address.startsWith("127.") || address.startsWith("[::1]");
  if (!isLoopback || httpAddress === null) {
    return command;
  }

  return `${command} --port ${portOf(address) + 1} --server-port ${portOf(httpAddress) + 1}`;
}

function portOf(address: string): number {
  return Number(address.slice(address.lastIndexOf(":") + 1));
}
