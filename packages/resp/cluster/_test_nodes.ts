import { hash } from "node:crypto";
import type { ClusterNode } from "./slot_map.ts";

/** A replica of every partition, with pseudo-random scores. Its host is its id. */
export function createNode(id: string, overrides: Partial<ClusterNode> = {}): ClusterNode {
  return {
    id,
    host: id,
    port: 7000,
    isReplicaOf: () => true,
    scoreFor: (partition) => hash("sha1", `${id} ${partition}`, "buffer").readUInt32BE(),
    ...overrides,
  };
}

export const LOW: ClusterNode = createNode("a", { scoreFor: () => 1 });
export const HIGH: ClusterNode = createNode("b", { scoreFor: () => 2 });
