import type { Readiness } from "@dnd/api";
import type { WorkContext } from "@dnd/async";
import type { GossipNode } from "@dnd/gossip";
import type { ReachOptions, Replicator } from "@dnd/replication";
import type { VersionedMap } from "@dnd/store";
import type { Credentials } from "../access/credentials.ts";
import type { Logger, NodeSettings } from "../options.ts";
import type { Activity } from "./activity/activity.ts";
import type { EventLog } from "./event_log.ts";
import type { FailureLog } from "./failure_log.ts";
import type { Founding } from "./membership/founding.ts";
import type { KeyCheck } from "./membership/key_check.ts";
import type { MemberLog } from "./membership/member_log.ts";
import type { NodeMetadata } from "./membership/metadata.ts";

/** How long a closing core waits for the operations that it has begun. */
export const OPERATION_DRAIN_TIMEOUT_MS = 2_500;

/** A running node without its client APIs: storage, replication and membership. */
export interface Core extends WorkContext {
  readonly settings: NodeSettings;
  readonly logger: Logger;
  /** The node id: 32 hexadecimal digits, persisted in the data directory. */
  readonly id: string;
  /** The display name. */
  readonly name: string;
  /** The local store. Client requests go through `replicator` instead. */
  readonly map: VersionedMap;
  /** Coordinates reads and writes, and runs anti-entropy and rebalancing. */
  readonly replicator: Replicator;
  /** Tracks the members of the cluster and detects their failures. */
  readonly gossip: GossipNode;
  readonly failures: FailureLog;
  readonly activity: Activity;
  readonly credentials: Credentials;
  readonly events: EventLog;
  readonly memberLog: MemberLog;
  readonly keyCheck: KeyCheck;
  /** When this node has last finished sending a backup of each kind, in Unix milliseconds. */
  readonly lastBackupAt: Map<"export" | "snapshot" | "partial-snapshot", number>;
  /** See {@linkcode Founding.refusal}. */
  readonly refusal: AbortSignal;
  /** How often the store has found corrupted data, including while it was being opened. */
  corruptionCount(): number;
  /** Reports whether this node has caught up and its storage works, and lists its issues. */
  readiness(options?: { quorum?: boolean }): Promise<Readiness>;
  /** Whether this node reaches too few members to coordinate requests at `quorum`. */
  isCutOff(reach?: Pick<ReachOptions, "includesNewPeers">): boolean;
  /** Whether there is not even an unconfirmed sign that a peer has failed. */
  seemsAlive(peerId: string): boolean;
  /** See {@linkcode Founding.init}. */
  readonly init: Founding["init"];
  /** Gossips the state of this node's ports for clients. Omitted fields stay as they are. */
  advertise(
    ports: Pick<NodeMetadata, "http" | "webPort" | "redisCluster" | "draining">,
  ): Promise<void>;
  /** Switches the peer port to the keys that `credentials` has reloaded. */
  applyKeys(): Promise<void>;
  /** Rejects if {@linkcode decommission} would be refused now. */
  checkDecommission(): Promise<void>;
  /** Hands off all partitions, so that {@linkcode close} leaves for good. Resolves to warnings. */
  decommission(signal: AbortSignal): Promise<string[]>;
  /**
   * Finishes the operations in progress, withdraws from unfinished bootstraps, stops the node and
   * unlocks its data directory. It is the last step of a shutdown. May be called more than once.
   */
  close(): Promise<void>;
  /** Whether the node has begun to close. */
  isClosed(): boolean;
}
