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
    file: "replication/coordinator/policy/choose.ts",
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
    file: "replication/coordinator/policy/availability.ts",
    original: "!link.hasStoppedAnswering",
    replacement: 'link.health !== "silent"',
    caughtBy: "default-with-distant-member",
  },
  "prefer-quorum: a node judges the silence after its own start": {
    file: "replication/coordinator/policy/availability.ts",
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
  "prefer-quorum: a failed RPC makes a request wait again": {
    file: "replication/link/circuit_breaker.ts",
    original: "performance.now() - this.unansweredMs",
    replacement: "performance.now()",
    caughtBy: "default-while-rpcs-are-lost",
  },
  "prefer-quorum: a degraded write stays on one disk": {
    file: "replication/coordinator/policy/prefer_quorum.ts",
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
