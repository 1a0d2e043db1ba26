// A randomized test of the grace periods: as long as replicas synchronize often enough, purging
// tombstones must never resurrect a value that was overwritten.
import type { Entry } from "@dnd/protocol";
import { expect } from "chai";
import {
  createDirectory,
  DAY_MS,
  digestsOf,
  HOUR_MS,
  indexedKeys,
  type Random,
  synchronize,
  withRandom,
} from "../_test_utils.ts";
import { VersionedMap } from "../versioned_map.ts";

const ROUND_COUNT = 15;
/** The last step of a round can overrun it by up to 17 hours, which stays under six days. */
const ROUND_MS = 5 * DAY_MS;
const TTLS_MS = [HOUR_MS / 2, 5 * HOUR_MS, DAY_MS, 9 * DAY_MS];

interface Replica {
  directory: string;
  map: VersionedMap;
  /** Every version that this replica has returned, by key. */
  seenVersions: Map<string, Set<string>>;
}

/** Three replicas on a shared clock, with a record of what was written and overwritten. */
class Cluster {
  now = Date.UTC(2026, 0, 1, 0, 20);
  readonly replicas: Replica[] = [];
  readonly #newestWrites = new Map<string, Entry>();
  /** The versions that some replica has replaced with a newer value. */
  readonly #overwrittenVersions = new Set<string>();

  async addReplica(): Promise<Replica> {
    const directory = createDirectory();
    const replica = { directory, map: await this.#openMap(directory), seenVersions: new Map() };
    this.replicas.push(replica);
    return replica;
  }

  async restart(replica: Replica): Promise<void> {
    await replica.map.close();
    replica.map = await this.#openMap(replica.directory);
  }

  async advanceClock(durationMs: number): Promise<void> {
    this.now += durationMs;
    for (const { map } of this.replicas) {
      await map.collectGarbage();
    }
  }

  async write(replica: Replica, operation: (map: VersionedMap) => Promise<Entry>): Promise<void> {
    const entry = await operation(replica.map);

    const newest = this.#newestWrites.get(entry.key);
    if (newest === undefined || entry.version > newest.version) {
      this.#newestWrites.set(entry.key, entry);
    }
    this.#observe(replica);
  }

  async synchronize(first: Replica, second: Replica): Promise<void> {
    await synchronize(first.map, second.map);
    this.#observe(first);
    this.#observe(second);
  }

  expectConvergedWithoutResurrection(): void {
    for (const [key, newest] of this.#newestWrites) {
      const [version, ...otherVersions] = this.replicas.map(({ map }) => map.entry(key)?.version);
      expect(otherVersions).to.deep.equal([version, version]);
      expect(this.#overwrittenVersions).not.to.include(version);

      const isNewestLive = newest.value !== undefined && (newest.expiresAt ?? Infinity) > this.now;
      if (isNewestLive) {
        expect(version).to.equal(newest.version);
      }
    }
  }

  #openMap(directory: string): Promise<VersionedMap> {
    return VersionedMap.open(directory, { now: () => this.now, sync: false });
  }

  #observe({ map, seenVersions }: Replica): void {
    for (const key of this.#newestWrites.keys()) {
      const currentVersion = map.entry(key)?.version;
      if (currentVersion === undefined) {
        continue;
      }

      const versions = seenVersions.get(key) ?? new Set();
      for (const version of versions) {
        if (version < currentVersion) {
          this.#overwrittenVersions.add(version);
        }
      }
      seenVersions.set(key, versions.add(currentVersion));
    }
  }
}

function randomWrite(random: Random, key: string): (map: VersionedMap) => Promise<Entry> {
  switch (random.pickWeighted({ delete: 1, set: 1, setWithTtl: 7 })) {
    case "delete":
      return (map) => map.delete(key);
    case "set":
      return (map) => map.set(key, key);
    case "setWithTtl":
      return (map) => map.set(key, key, { ttlMs: random.pick(TTLS_MS) });
  }
}

/** Runs random steps for five days, during which one replica is isolated from the other two. */
async function runRound(
  cluster: Cluster,
  { random, round }: { random: Random; round: number },
): Promise<void> {
  const { replicas } = cluster;
  const isolated = replicas[round % replicas.length];
  const connected = replicas.filter((replica) => replica !== isolated) as [Replica, Replica];
  const roundEnd = cluster.now + ROUND_MS;

  while (cluster.now < roundEnd) {
    const replica = random.pick(replicas);

    switch (random.pickWeighted({ write: 5, synchronize: 1, restart: 1, advanceClock: 5 })) {
      case "write": {
        // A key is written in at most two rounds, so that its tombstone eventually ages out.
        const key = `${round - random.below(2)}/${random.below(4)}`;
        await cluster.write(replica, randomWrite(random, key));
        break;
      }
      case "synchronize":
        await cluster.synchronize(...connected);
        break;
      case "restart":
        await cluster.restart(replica);
        break;
      case "advanceClock":
        await cluster.advanceClock(random.below(18) * HOUR_MS);
        break;
    }
  }
}

describe("Tombstones", () => {
  it("keep overwritten values from returning if replicas synchronize every six days @slow", () =>
    withRandom(async (random) => {
      const cluster = new Cluster();
      const first = await cluster.addReplica();
      const second = await cluster.addReplica();
      const third = await cluster.addReplica();

      for (let round = 0; round < ROUND_COUNT; round++) {
        await runRound(cluster, { random, round });

        await cluster.synchronize(first, second);
        await cluster.synchronize(second, third);
        await cluster.synchronize(third, first);
        // A replica ignores an obsolete tombstone for a key that it does not have. It needs to see
        // the tombstone again after it has received the value from another replica.
        await cluster.synchronize(first, second);

        cluster.expectConvergedWithoutResurrection();
      }

      // After the longest TTL and the grace period, no tombstone may be left.
      for (let day = 0; day < 20; day++) {
        await cluster.advanceClock(DAY_MS);
      }
      for (const { map } of cluster.replicas) {
        expect(await indexedKeys(map)).to.have.length(map.size);
        expect(await digestsOf(map)).to.deep.equal(await digestsOf(first.map));
        await map.close();
      }
    }));
});
