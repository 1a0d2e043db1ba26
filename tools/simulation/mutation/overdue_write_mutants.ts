import type { Mutant } from "./mutant.ts";

/** Bugs in what keeps a delayed write from undoing a newer one. */
export const OVERDUE_WRITE_MUTANTS: Readonly<Record<string, Mutant>> = {
  "overdue writes: the pause detector is not started": {
    file: "replication/components.ts",
    original: "context.pauses.start();",
    replacement: "",
    caughtBy: "backlog-after-pause",
  },
  "overdue writes: the backlog in the sockets is not overdue": {
    file: "replication/link/pause_detector.ts",
    original: "pause.drainedAt = now + MAX_DRAIN_MS;",
    replacement: "pause.drainedAt = startedAt;",
    caughtBy: "backlog-after-pause",
  },
  "overdue writes: the sockets are never drained": {
    file: "replication/link/pause_detector.ts",
    original: "now + MAX_DRAIN_MS",
    replacement: "Infinity",
    caughtBy: "fresh-write-after-pause",
  },
  "overdue writes: a second pause hides the first from the backlog": {
    file: "replication/link/pause_detector.ts",
    original: "previous.drainedAt > startedAt",
    replacement: "false",
    caughtBy: "repeated-pauses",
  },
  "overdue writes: a request is judged by the last pause": {
    file: "replication/link/pause_detector.ts",
    original: "this.#pauses.find(",
    replacement: "this.#pauses.findLast(",
    caughtBy: "repeated-pauses",
  },
  "overdue writes: a write is never refused": {
    file: "replication/gate/permit.ts",
    original: "refusal instanceof DndError",
    replacement: "false",
    caughtBy: "backlog-after-pause",
  },
  "overdue writes: an update is never refused": {
    file: "replication/atomic/update.ts",
    original: "request.guard = permit;",
    replacement: "",
    caughtBy: "backlog-after-pause",
  },
  "overdue writes: a patch is tried before it is refused": {
    file: "replication/atomic/key_state.ts",
    original: "refusal !== undefined && request.returnsDocument === true",
    replacement: "false",
    caughtBy: "patch-after-pause",
  },
  "overdue writes: an update that changes nothing is refused": {
    file: "replication/atomic/key_state.ts",
    original: "&& request.returnsDocument === true",
    replacement: "",
    caughtBy: "harmless-writes-after-pause",
  },
  "overdue writes: a first phase from before the pause is trusted": {
    file: "replication/coordinator/lookup.ts",
    original: "context.pauses.pausedSince(startedAt) !== undefined",
    replacement: "false",
    caughtBy: "pause-during-first-phase",
  },
  "overdue writes: a newer update is overlooked": {
    file: "replication/gate/overdue_writes.ts",
    original: "&& !isNewer(lastStamp(version))",
    replacement: "",
    caughtBy: "backlog-after-pause",
  },
  "overdue writes: an old version counts as newer": {
    file: "replication/gate/overdue_writes.ts",
    original: "versionTime(stamp) > sinceTime &&",
    replacement: "",
    caughtBy: "harmless-writes-after-pause",
  },
  "overdue writes: the node's own writes count as newer": {
    file: "replication/coordinator/new_entries.ts",
    original: "permit.recordVersion(entry.version);",
    replacement: "",
    caughtBy: "harmless-writes-after-pause",
  },
  "overdue writes: the node's own updates count as newer": {
    file: "replication/atomic/key_state.ts",
    original: "request.guard?.recordVersion(version);",
    replacement: "",
    caughtBy: "harmless-writes-after-pause",
  },
  "overdue writes: no write of the node itself counts as newer": {
    file: "replication/gate/overdue_writes.ts",
    original: "this.#ownStamps.set(lastStamp(version), delay.since);",
    replacement: "this.#ownStamps.set(lastStamp(version), -Infinity);",
    caughtBy: "fresh-write-after-pause",
  },
  "overdue writes: a caller in the process is refused": {
    file: "replication/gate/overdue_writes.ts",
    original: "const { client, receivedAt } = request;",
    replacement: "const { client = {}, receivedAt } = request;",
    caughtBy: "fresh-write-after-pause",
  },
  "overdue writes: the wait behind a connection is ignored": {
    file: "replication/gate/overdue_writes.ts",
    original: "const { client, receivedAt } = request;",
    replacement: "const { client, arrivedAt: receivedAt } = request;",
    caughtBy: "fresh-write-after-pause",
  },
  "overdue writes: a network split holds nothing up": {
    file: "replication/gate/overdue_writes.ts",
    original: "|| wasSplit",
    replacement: "",
    caughtBy: "write-across-split",
  },
  "overdue writes: a slow commit holds nothing up": {
    file: "replication/gate/overdue_writes.ts",
    original: "this.#slowCommitAt = performance.now();",
    replacement: "",
    caughtBy: "write-behind-stalled-disk",
  },
  "overdue writes: a running commit holds nothing up": {
    file: "replication/gate/overdue_writes.ts",
    original: "|| this.#map.writer.isStalled",
    replacement: "",
    caughtBy: "write-behind-stalled-disk",
  },
  "overdue writes: queueing makes a write overdue": {
    file: "replication/gate/overdue_writes.ts",
    original: "!this.#wasHeldUp(request, key, firstPhase)",
    replacement: "performance.now() - request.receivedAt < MIN_PAUSE_MS",
    caughtBy: "queued-write-on-busy-key",
  },
  "overdue writes: a slow disk makes an update overdue": {
    file: "replication/gate/overdue_writes.ts",
    original: "firstPhase !== undefined &&",
    replacement: "",
    caughtBy: "write-behind-stalled-disk",
  },
  "overdue writes: a split is forgotten when it heals": {
    file: "replication/link/circuit_breaker.ts",
    original: "|| this.#outageEndedAt >= time",
    replacement: "",
    caughtBy: "write-across-split",
  },
  "overdue writes: a slow first phase holds nothing up": {
    file: "replication/gate/overdue_writes.ts",
    original: "(firstPhase?.durationMs ?? 0) >= MIN_PAUSE_MS",
    replacement: "false",
    caughtBy: "write-with-slow-first-phase",
  },
};
