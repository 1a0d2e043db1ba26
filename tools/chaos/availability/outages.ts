import type { Cluster, NodeProcess, TcpBlock } from "@dnd/harness";

/** A fault that lasts until it is ended, and whose effect on each node is known. */
export interface Outage {
  name: string;
  /** The nodes that can serve clients during the outage. */
  runningNodes: readonly NodeProcess[];
  /** Whether the outage keeps one node from calling another. */
  blocks: (caller: NodeProcess, receiver: NodeProcess) => boolean;
  begin: () => Promise<void> | void;
  end: () => Promise<void> | void;
}

/** Returns the outages of a cluster, beginning with a baseline without a fault. */
export function createOutages({ network, nodes }: Cluster): Outage[] {
  if (network === undefined) {
    throw new Error("Cannot create outages on loopback: give the cluster a NamespaceNetwork");
  }

  const [victim, neighbour] = nodes.slice(-2) as [NodeProcess, NodeProcess];

  const tcpOutage = (direction: TcpBlock["direction"]): Outage => ({
    name: `tcp-${direction}`,
    runningNodes: nodes,
    blocks: (caller, receiver) =>
      (direction !== "inbound" && caller === victim) ||
      (direction !== "outbound" && receiver === victim),
    begin: () => network.blockTcp(victim.host, { port: victim.peerPort, direction }),
    end: () => network.unblockTcp(victim.host),
  });

  const minority = [victim, neighbour];
  const areSeparated = (a: NodeProcess, b: NodeProcess) =>
    minority.includes(a) !== minority.includes(b);
  const crossingLinks = nodes.flatMap((from) =>
    nodes.filter((to) => areSeparated(from, to)).map((to) => ({ from: from.host, to: to.host })),
  );

  return [
    { name: "none", runningNodes: nodes, blocks: () => false, begin() {}, end() {} },
    tcpOutage("both"),
    tcpOutage("inbound"),
    tcpOutage("outbound"),
    {
      name: "partition",
      runningNodes: nodes,
      blocks: areSeparated,
      begin: () => network.cut(crossingLinks),
      end: () => network.heal(),
    },
    {
      name: "pause",
      runningNodes: nodes.filter((node) => node !== victim),
      blocks: (_caller, receiver) => receiver === victim,
      begin: () => victim.pause(),
      end: () => victim.resume(),
    },
  ];
}
