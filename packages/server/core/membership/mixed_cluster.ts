// The members of a cluster either all have a data directory, or are all ephemeral. Placement treats
// all members alike, so in a mixed cluster some partitions would move to ephemeral members only,
// and a crash of those would lose keys that had been on three disks.
//
// Every way into a cluster ends in `Founding`, which accepts no offer from the other kind of node.
// Operations that change something before they get there ask the other nodes first.
import { type DndError, invalidArgument } from "@dnd/api";

/** A node at a `host:port`. */
interface OtherNode {
  address: string;
  ephemeral: boolean;
}

/** Returns the refusal of the first node that is of the other kind than `self`, if there is one. */
export function findMixedCluster(
  self: { ephemeral: boolean },
  nodes: readonly (OtherNode | { failure: string })[],
): DndError | undefined {
  const other = nodes
    .filter((node) => "ephemeral" in node)
    .find(({ ephemeral }) => ephemeral !== self.ephemeral);
  if (other === undefined) {
    return undefined;
  }

  const difference = self.ephemeral
    ? "that node has a data directory, and this one is ephemeral"
    : "that node is ephemeral, and this one has a data directory";
  return invalidArgument(
    `Cannot share a cluster with ${other.address}: ${difference}. Keys that moved to ephemeral ` +
      "members would be lost when those stop. Set dataDir (--data-dir) on every member, or on " +
      "none. An application that only needs access to a cluster should use @dnd/client",
  );
}

/** @throws {DndError} `invalid-argument` if a node that has answered is of the other kind */
export function assertNotMixed(...args: Parameters<typeof findMixedCluster>): void {
  const refusal = findMixedCluster(...args);
  if (refusal !== undefined) {
    throw refusal;
  }
}
