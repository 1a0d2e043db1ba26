// Runs random writes, merges and restarts on three replicas, and compares each replica with a
// trivial in-memory model after every step.
import { isDeepStrictEqual } from "node:util";
import type { Entry } from "@dnd/protocol";
import { expect } from "chai";
import { createDirectory, digestsOf, type Random, withRandom } from "./_test_utils.ts";
import { VersionedMap } from "./versioned_map.ts";

const STEP_COUNT = 200;
const CONCURRENT_OPERATIONS = 3;

// The last two keys sort differently in UTF-8, which the store uses, and in JavaScript's UTF-16.
const KEYS = ["a", "a/", "a/1", "constructor", "é", "é".repeat(1024), "\u{ffee}", "\u{1f600}"];

/** A restartable map, and its model: the greatest entry that it has received for each key. */
class ModelledReplica {
  map: VersionedMap;
  readonly #model = new Map<string, Entry>();
  readonly #openMap: () => Promise<VersionedMap>;

  private constructor(map: VersionedMap, openMap: () => Promise<VersionedMap>) {
    this.map = map;
    this.#openMap = openMap;
  }

  static async open(now: () => number): Promise<ModelledReplica> {
    const directory = createDirectory();
    const openMap = async () => {
      const map = await VersionedMap.open(directory, { sync: false, now });
      await map.digestsReady;
      return map;
    };
    return new ModelledReplica(await openMap(), openMap);
  }

  async restart(): Promise<void> {
    await this.map.close();
    this.map = await this.#openMap();
  }

  updateModel(entries: readonly Entry[]): void {
    for (const entry of entries) {
      const current = this.#model.get(entry.key);
      if (current === undefined || entry.version > current.version) {
        this.#model.set(entry.key, entry);
      }
    }
  }

  async expectToMatchModel(): Promise<void> {
    const expectedEntries = this.#liveModelEntries();
    const listedEntries: Entry[] = [];
    for await (const entry of this.map.entries()) {
      listedEntries.push(entry);
    }
    expect(listedEntries.map(formatEntry)).to.deep.equal(expectedEntries.map(formatEntry));

    for (const key of KEYS) {
      const record = await this.map.reader.read(key, "entry");
      expect(record?.version).to.equal(this.#model.get(key)?.version);
    }

    await this.map.collectGarbage();
    expect(this.map.size).to.equal(expectedEntries.length);
  }

  hasSameVersionsAs(other: ModelledReplica): boolean {
    return KEYS.every((key) => this.#model.get(key)?.version === other.#model.get(key)?.version);
  }

  hasSameDigestsAs(other: ModelledReplica): boolean {
    return isDeepStrictEqual(this.map.digests?.partitions, other.map.digests?.partitions);
  }

  #liveModelEntries(): Entry[] {
    const now = this.map.clock.now();
    return [...this.#model.values()]
      .filter(({ value, expiresAt = Infinity }) => value !== undefined && expiresAt > now)
      .sort((left, right) => Buffer.compare(Buffer.from(left.key), Buffer.from(right.key)));
  }
}

function formatEntry({ key, value }: Entry): string {
  return `${key}=${Buffer.from(value ?? []).toString()}`;
}

/** Performs one random operation, and returns the entries that the map received. */
async function runRandomOperation(
  map: VersionedMap,
  { random, history }: { random: Random; history: readonly Entry[] },
): Promise<Entry[]> {
  const key = random.pick(KEYS);
  const value = String(history.length);

  switch (random.pickWeighted({ delete: 1, set: 1, setWithTtl: 1, merge: 2 })) {
    case "delete":
      return [await map.delete(key)];
    case "set":
      return [await map.set(key, value)];
    case "setWithTtl":
      return [await map.set(key, value, { ttlMs: 1 + random.below(600_000) })];
    case "merge": {
      const count = Math.min(5, history.length);
      const entries = Array.from({ length: count }, () => random.pick(history));
      await map.merge(entries);
      return entries;
    }
  }
}

describe("Replicas of a VersionedMap", () => {
  it("converge in any delivery order, and have equal digests exactly when they agree", () =>
    withRandom(async (random) => {
      let now = Date.UTC(2026, 0, 1);
      const replicas = await Promise.all([1, 2, 3].map(() => ModelledReplica.open(() => now)));
      const history: Entry[] = [];

      for (let step = 0; step < STEP_COUNT; step++) {
        const replica = random.pick(replicas);
        const operations = Array.from({ length: CONCURRENT_OPERATIONS }, () =>
          runRandomOperation(replica.map, { random, history }),
        );
        const received = (await Promise.all(operations)).flat();
        replica.updateModel(received);
        history.push(...received);

        if (random.below(5) === 0) {
          now += random.below(100_000);
        }
        if (random.below(20) === 0) {
          await replica.restart();
        }

        await replica.expectToMatchModel();
        for (const other of replicas) {
          expect(replica.hasSameDigestsAs(other)).to.equal(replica.hasSameVersionsAs(other));
        }
      }

      for (const replica of replicas) {
        await replica.map.merge(random.shuffled(history));
        replica.updateModel(history);
        await replica.expectToMatchModel();
      }

      const expectedDigests = replicas[0]?.map.digests?.partitions;
      for (const { map } of replicas) {
        expect(await digestsOf(map)).to.deep.equal(expectedDigests);
        await map.close();
      }
    }));
});
