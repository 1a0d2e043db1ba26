import type { EventEmitter } from "node:events";
import type { Entry, EntryHeader, RpcName } from "@dnd/protocol";
import type { Peer } from "./peer.ts";

/**
 * Why work from or for a peer was refused:
 *
 * - `connection-limit`: the oldest connection to the peer port was closed for a new one
 * - `timeout`: a handshake, request or response on the peer port took too long
 * - `pipelining`: a caller sent requests without waiting for the responses
 * - `byte-budget`: the slowest transfer on the peer port was closed to free memory
 * - `overloaded`, `invalid-request`: an RPC was refused with this code
 * - `send-queue-full`: a write was not queued for a slow peer
 */
export const REJECTION_REASONS = [
  "connection-limit",
  "timeout",
  "pipelining",
  "byte-budget",
  "overloaded",
  "invalid-request",
  "send-queue-full",
] as const;

export type RejectionReason = (typeof REJECTION_REASONS)[number];

/** What `Replicator.events` emits, for metrics and logs. Listeners must not throw. */
export interface ReplicationEvents {
  /** An RPC to a peer has succeeded, or failed with `error`. */
  rpc: [
    {
      name: RpcName;
      peer: Peer;
      durationMs: number;
      sentBytes: number;
      receivedBytes: number;
      error: Error | undefined;
    },
  ];
  /** A list shows a record on which the replicas have disagreed. It may be on only one of them. */
  disputedListing: [record: Entry | EntryHeader];
  /** A limit has refused an RPC, or closed a connection to the peer port. */
  rejection: [reason: RejectionReason];
  /** A client request has failed with `quorum-unavailable`. */
  quorumFailure: [operation: "read" | "write"];
  /** A request at `prefer-quorum` has been answered without a quorum. */
  degraded: [operation: "read" | "write"];
  /** This node has received operations that their client may have sent before. */
  repeat: [count: number];
  /** A delayed write was refused, because it would have undone a newer one. */
  overdueWrite: [];
  /** A transaction that this node has coordinated has changed its keys. */
  transactionCommit: [];
  /** An attempt of a transaction has started again, because of another node. */
  transactionConflict: [];
  /** This node has finished or aborted a transaction in place of its coordinator. */
  transactionSettled: [outcome: "committed" | "aborted"];
  /** A quorum read has found outdated replicas, and is repairing them. */
  readRepair: [];
  /** Hints have been sent to their peer, or were given up and left to anti-entropy. */
  hints: [{ result: "delivered" | "dropped"; count: number }];
  /** An anti-entropy session has succeeded. Its deferred partitions still need a repair. */
  sync: [{ peer: Peer; deferredPartitions: number }];
  /** Anti-entropy has stored `count` entries on this node (`pulled`) or on a peer (`pushed`). */
  entriesRepaired: [{ direction: "pulled" | "pushed"; count: number }];
  /** This node has installed a peer's snapshot, for which its commits have paused. */
  snapshotInstall: [{ peer: Peer; bytes: number; partitionCount: number; pauseMs: number }];
  /** This node has given up a peer's snapshot. Unless it may try again, it copies keys instead. */
  snapshotFailure: [{ peer: Peer; error: Error; mayRetry: boolean }];
  /** This node was forgotten, and is rejoining. */
  rejoin: [{ absentMs: number }];
  /** This node has set aside `count` entries from before `cutoff`, which could undo deletes. */
  quarantine: [{ count: number; cutoff: number }];
  /** Background work has failed and will be retried. Without a `peer`, the cause is local. */
  syncFailure: [{ peer?: Peer; error: Error }];
}

export type ReplicationEmitter = EventEmitter<ReplicationEvents>;
