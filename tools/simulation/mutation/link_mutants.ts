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
  "small votes queue behind large ones": {
    file: "replication/peers/peer_channel.ts",
    original: "paxosBytes(message) > LARGE_REQUEST_BYTES",
    replacement: "false",
    caughtBy: "small-writes-overtake",
  },
};
