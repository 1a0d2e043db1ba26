import type { Mutant } from "./mutant.ts";

/** Bugs that only a distant, narrow or half-broken link reveals. */
export const LINK_MUTANTS: Record<string, Mutant> = {
  "a member that falls ever further behind is healthy": {
    file: "replication/heartbeat/link_monitor.ts",
    original: "writeDelayMs > MAX_WRITE_DELAY_MS",
    replacement: "writeDelayMs < 0",
    caughtBy: "failing-link-too-narrow",
  },
  "backlog: a timeout cuts off a transfer that is moving": {
    file: "replication/link/link.ts",
    original: "timer.refresh();",
    replacement: "",
    caughtBy: "one-value-by-sessions",
  },
  "backlog: every peer sends the same values": {
    file: "replication/hints/value_transfer.ts",
    original: "offer === undefined || bytes < minBytes",
    replacement: "true",
    caughtBy: "many-values-by-hints",
  },
  "sessions with nothing to repair run in every cycle": {
    file: "replication/anti_entropy/peer_state.ts",
    original: "IDLE_SESSION_SPACING = 10",
    replacement: "IDLE_SESSION_SPACING = 0",
    caughtBy: "digests-on-narrow-link",
  },
  "a batch waits out the round trip to a distant peer": {
    file: "replication/link/latency_tracker.ts",
    original: "lowestMs >= MIN_DISTANCE_MS",
    replacement: "false",
    caughtBy: "distant-peers",
  },
  "small writes queue behind large ones": {
    file: "replication/peers/write_queue.ts",
    original: "entryBytes(entry) > SMALL_VALUE_BYTES",
    replacement: "false",
    caughtBy: "small-writes-overtake",
  },
  "a large write inherits the small lane from an earlier write of its key": {
    file: "replication/peers/write_queue.ts",
    original: "isBulk ? this.#bulkLane : (latest?.lane ?? this.#smallLane)",
    replacement: "latest?.lane ?? (isBulk ? this.#bulkLane : this.#smallLane)",
    caughtBy: "large-write-after-small",
  },
  "a queued write counts as fresh when it is sent": {
    file: "replication/peers/remote_replica.ts",
    original: "({ repairedAt }) => repairedAt",
    replacement: "() => this.#node.quarantine.repairedAt",
    caughtBy: "write-queued-past-horizon",
  },
  "a sweep allows no time for a large proposal": {
    file: "replication/atomic/register_sweeper.ts",
    original: "RPC_TIMEOUT_MS + transferMs",
    replacement: "RPC_TIMEOUT_MS",
    caughtBy: "large-proposal-swept",
  },
  "small votes queue behind large ones": {
    file: "replication/peers/remote_replica.ts",
    original: "paxosBytes(message) > SMALL_VALUE_BYTES",
    replacement: "false",
    caughtBy: "small-writes-overtake",
  },
};
