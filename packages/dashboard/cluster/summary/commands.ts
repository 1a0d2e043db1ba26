// The commands in the summary's advice. Each is complete, so that it works when it is copied.
import type { ClusterInfo } from "@dnd/api";

const DEFAULT_CLUSTER_NAME = "dnd";

/** A member, or one that was replaced. */
export interface Named {
  id: string;
  name: string;
}

/** Builds the command that starts another node. On the same machine, it needs its own ports. */
export function joinCommand(cluster: ClusterInfo): string {
  const { members } = cluster;
  const { address = "", httpAddress = null } = members.find(({ self }) => self) ?? {};
  const command = `dnd join ${quote(address)}${clusterFlag(cluster)}`;
  const isLoopback = address.startsWith("127.") || address.startsWith("[::1]");
  if (!isLoopback || httpAddress === null) {
    return command;
  }

  const port = portAfter(members.map((member) => member.address));
  const serverPort = portAfter(members.flatMap((member) => member.httpAddress ?? []));
  return `${command} --port ${port} --server-port ${serverPort}`;
}

/** Builds the command that checks the link to a member, or else to the first peer. */
export function doctorCommand(cluster: ClusterInfo, memberId?: string): string {
  const { members } = cluster;
  const member = members.find(({ id }) => id === memberId) ?? members.find(({ self }) => !self);
  return `dnd doctor ${member ? quote(member.address) : "<seed>"}${clusterFlag(cluster)}`;
}

/** Returns the argument of `dnd forget`, which is the id if the name could mean another member. */
export function forgetArgument(cluster: ClusterInfo, { id, name }: Named): string {
  const known = [...cluster.members, ...cluster.replacedMembers];
  const hasNamesake = known.some((other) => other.name === name && other.id !== id);
  return hasNamesake || name.startsWith("-") || quote(name) !== name ? id : name;
}

function clusterFlag({ cluster }: ClusterInfo): string {
  return cluster === DEFAULT_CLUSTER_NAME ? "" : ` --cluster ${quote(cluster)}`;
}

/** Quotes a word for a shell, which would take the brackets of an IPv6 address for a pattern. */
function quote(word: string): string {
  return /^[\w.:/@-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`;
}

function portAfter(addresses: readonly string[]): number {
  return 1 + Math.max(...addresses.map((each) => Number(each.slice(each.lastIndexOf(":") + 1))));
}
