/** A read, a write and a round of Paxos, which both linters keep free of policy. */
export const PROTOCOL_FILES = [
  "packages/replication/coordinator/read.ts",
  "packages/replication/coordinator/write.ts",
  "packages/replication/coordinator/new_entries.ts",
  "packages/replication/atomic/proposer.ts",
];
