import type { Mutant } from "./mutant.ts";

/** Bugs in how a value gets from a replica to its coordinator. */
export const READ_MUTANTS: Record<string, Mutant> = {
  "digest reads: a lookup includes large values": {
    file: "replication/replica/lookup.ts",
    original: "bytes <= MAX_INLINE_BYTES",
    replacement: "true",
    caughtBy: "small-read-among-large",
  },
  "digest reads: a fetch is hedged while its bytes are moving": {
    file: "replication/link/link.ts",
    original: "onProgress?.();",
    replacement: "",
    caughtBy: "one-copy-per-read",
  },
  "digest reads: a silent fetch is not hedged": {
    file: "replication/coordinator/key_read.ts",
    original: "() => source.isFetchStalled",
    replacement: "() => false",
    caughtBy: "silent-fetch",
  },
  "digest reads: a replica that has failed a fetch still counts with its header": {
    file: "replication/coordinator/key_read.ts",
    original: "this.#failed?.has(replica) === true",
    replacement: "false",
    caughtBy: "failed-fetch",
  },
  "digest reads: a retry starts its transfer over": {
    file: "replication/peers/read_queue.ts",
    original: "shared !== undefined",
    replacement: "false",
    caughtBy: "retry-joins-fetch",
  },
  "digest reads: each read repair sends a value that is already on its way": {
    file: "replication/peers/write_queue.ts",
    original: "isSameValue(latest.write.entry, entry)",
    replacement: "false",
    caughtBy: "hot-key-repair",
  },
  "digest reads: a retry fetches from another replica": {
    file: "replication/coordinator/key_read.ts",
    original: "sender?.id ?? memberId",
    replacement: "memberId",
    caughtBy: "retry-joins-fetch",
  },
  "digest reads: a later version from a fetch is not written back": {
    file: "replication/coordinator/lookup.ts",
    original: "if (newest === undefined || found.record !== undefined) {",
    replacement:
      "if (newest === undefined || found.record !== undefined) { found.isFromQuorum &&= found.record?.version === newest?.version;",
    caughtBy: "write-before-fetch",
  },
  "digest reads: a write-back skips replicas that have an older version": {
    file: "replication/coordinator/read.ts",
    original: "!supersedes(newest, response.record)",
    replacement: "true",
    caughtBy: "write-before-fetch",
  },
  "digest reads: a promise includes the value that its proposer has": {
    file: "replication/replica/known_values.ts",
    original: "entry.version === knownVersion",
    replacement: "false",
    caughtBy: "one-copy-per-read",
  },
};
