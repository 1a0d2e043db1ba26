import type { Mutant } from "./mutant.ts";

/** When the default level degrades, and what a degraded write must still do. */
export const PREFER_QUORUM_MUTANTS: Readonly<Record<string, Mutant>> = {
  "prefer-quorum: the default is one": {
    file: "replication/gate/gate.ts",
    original: 'options.consistency ?? "prefer-quorum"',
    replacement: '"one"',
    caughtBy: "default-with-slow-disk",
  },
  "prefer-quorum: it never degrades": {
    file: "replication/coordinator/exchange/exchange.ts",
    original: 'consistency.level === "prefer-quorum"',
    replacement: "false",
    caughtBy: "default-with-two-dead",
  },
  "prefer-quorum: it does not mark its answer": {
    file: "replication/gate/client_request.ts",
    original: "this.#isDegraded = true;",
    replacement: "",
    caughtBy: "default-while-cut-off",
  },
  "prefer-quorum: slowness degrades": {
    file: "replication/coordinator/exchange/availability.ts",
    original: "!link.hasStoppedAnswering || seemsPaused(context, link)",
    replacement: 'link.health !== "silent"',
    caughtBy: "default-with-distant-member",
  },
  "prefer-quorum: a node judges the silence after its own start": {
    file: "replication/coordinator/exchange/availability.ts",
    original: "!pauses.isReconnecting &&",
    replacement: "",
    caughtBy: "default-after-start",
  },
  "prefer-quorum: a node judges the silence after its own pause": {
    file: "replication/link/pause_detector.ts",
    original: "this.#resumedAt = now;",
    replacement: "",
    caughtBy: "default-after-pause",
  },
  "prefer-quorum: the pause of a single peer degrades": {
    file: "replication/coordinator/exchange/availability.ts",
    original: " || seemsPaused(context, link)",
    replacement: "",
    caughtBy: "default-with-pausing-replacement",
  },
  "prefer-quorum: a member that has just joined counts as down": {
    file: "replication/coordinator/exchange/availability.ts",
    original: "link === undefined && hasNewMember(context)",
    replacement: "false",
    caughtBy: "default-with-pausing-replacement",
  },
  "prefer-quorum: a peer may pause without a limit": {
    file: "replication/coordinator/exchange/availability.ts",
    original: " || silent.silenceMs > MAX_PEER_PAUSE_MS",
    replacement: "",
    caughtBy: "default-with-pausing-replacement",
  },
  "prefer-quorum: a node that is cut off takes its peers for paused": {
    file: "replication/coordinator/exchange/availability.ts",
    original: " && others.every((link) => !link.hasStoppedAnswering)",
    replacement: "",
    caughtBy: "default-while-cut-off",
  },
  "prefer-quorum: it gives up on the only disk": {
    file: "replication/coordinator/exchange/availability.ts",
    original: " && hasAlternative(context, wait)",
    replacement: "",
    caughtBy: "default-with-stalled-standalone",
  },
  "prefer-quorum: it does not return to the replicas if the fallbacks fail": {
    file: "replication/coordinator/replicate.ts",
    original: "retried.responses.length === 0",
    replacement: "true",
    caughtBy: "default-with-stalled-fallbacks",
  },
  "prefer-quorum: a failed RPC makes a request wait again": {
    file: "replication/link/circuit_breaker.ts",
    original: "performance.now() - this.unansweredMs",
    replacement: "performance.now()",
    caughtBy: "default-while-rpcs-are-lost",
  },
  "prefer-quorum: a degraded write stays on one disk": {
    file: "replication/coordinator/replicate.ts",
    original: "Math.min(acks.required, DEGRADED_DISK_COUNT)",
    replacement: "1",
    caughtBy: "degraded-write-on-two-disks",
  },
  "prefer-quorum: a degraded write gets a short tombstone": {
    file: "replication/coordinator/new_entries.ts",
    original: "entry.shortTombstone = false;",
    replacement: "",
    caughtBy: "degraded-write-with-ttl",
  },
};
