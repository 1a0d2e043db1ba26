import type { Mutant } from "./mutant.ts";

/** Bugs that only a distant, narrow or half-broken link reveals. */
export const LINK_MUTANTS: Record<string, Mutant> = {
  "a batch waits out the round trip to a distant peer": {
    file: "replication/peers/latency_tracker.ts",
    original: "lowestMs >= MIN_DISTANCE_MS",
    replacement: "false",
    caughtBy: "distant-peers",
  },
  "small writes queue behind large ones": {
    file: "replication/peers/write_queue.ts",
    original: "entryBytes(entry) > LARGE_REQUEST_BYTES",
    replacement: "false",
    caughtBy: "small-writes-overtake",
  },
  "a queued write counts as fresh when it is sent": {
    file: "replication/peers/peer_channel.ts",
    original: "({ cleanAt }) => cleanAt",
    replacement: "() => this.#node.quarantine.cleanAt",
    caughtBy: "write-queued-past-horizon",
  },
  "a sweep allows no time for a large proposal": {
    file: "replication/atomic/register_sweeper.ts",
    original: "RPC_TIMEOUT_MS + transferMs",
    replacement: "RPC_TIMEOUT_MS",
    caughtBy: "large-proposal-swept",
  },
  "small votes queue behind large ones": {
    file: "replication/peers/peer_channel.ts",
    original: "paxosBytes(message) > LARGE_REQUEST_BYTES",
    replacement: "false",
    caughtBy: "small-writes-overtake",
  },
};
