import type { Mutant } from "./mutant.ts";

const FEED = "replication/changes/change_feed.ts";
const TRACKER = "replication/changes/change_tracker.ts";
const SUBSCRIPTION = "replication/changes/subscription.ts";

export const WATCH_MUTANTS: Record<string, Mutant> = {
  "watches: a replica reports no repair": {
    file: FEED,
    original: '(origin === "write" || this.#isInSync(key))',
    replacement: 'origin === "write"',
    caughtBy: "watched-repair",
  },
  "watches: a replica reports its bootstrap": {
    file: FEED,
    original: '(origin === "write" || this.#isInSync(key))',
    replacement: "true",
    caughtBy: "watched-rollout",
  },
  "watches: the report of a forgotten key is delivered unread": {
    file: TRACKER,
    original: "this.#forgottenUntil = Math.max(this.#forgottenUntil, knownAt);",
    replacement: "",
    caughtBy: "watched-late-put",
  },
  "watches: a change that reads miss causes no reset": {
    file: TRACKER,
    original: "performance.now() - tracked.missingSince >= MAX_MISSING_MS",
    replacement: "false",
    caughtBy: "watched-lost-write",
  },
  "watches: a listed write of a minority is never confirmed": {
    file: FEED,
    original: 'events.on("disputedListing", (record) => this.#track(record));',
    replacement: "",
    caughtBy: "watched-lost-listing",
  },
  "watches: any number of hints is read": {
    file: TRACKER,
    original: "this.#hints.size > MAX_HINTS",
    replacement: "false",
    caughtBy: "watched-long-outage",
  },
  "watches: lost reports are never a gap": {
    file: SUBSCRIPTION,
    original: "!ALL_PARTITIONS.every(hasWitness)",
    replacement: "false",
    caughtBy: "watched-lost-reports",
  },
  "watches: lost reports are always a gap": {
    file: SUBSCRIPTION,
    original: "!ALL_PARTITIONS.every(hasWitness)",
    replacement: "true",
    caughtBy: "watched-rollout",
  },
  "watches: a step of a standalone clock is no gap": {
    file: "replication/changes/change_feed.ts",
    original: "this.#isSubscribed && map.clock.isStandalone",
    replacement: "false",
    caughtBy: "watched-clock-step",
  },
  "watches: versions are compared as strings": {
    file: "replication/changes/key_change.ts",
    original: "compareVersions(change.storedVersion, other.storedVersion) > 0",
    replacement: "change.version > other.version",
    caughtBy: "watched-lower-version",
  },
};
