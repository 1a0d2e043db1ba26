// The clients of a churn run, and what they may expect.
import type { Entry } from "@dnd/protocol";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import type { SimulatedDisk } from "../cluster/disk.ts";
import { tolerateFault } from "../cluster/errors.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { Race } from "../history/race.ts";
import { invariant } from "../invariant_violation.ts";
import { chance, pick } from "../prng.ts";
import { textEntry } from "../scenarios/fixtures.ts";
import { requestWithin, HOUR_MS, MINUTE_MS, SECOND_MS } from "../virtual_time.ts";

const TIMEOUT_MS = 3 * SECOND_MS;
const RACE_COUNT = 6;
const LOCK_COUNT = 8;
const WRITES_PER_ROUND = 8;
const LEVELS = ["one", "quorum"] as const;

/** The last write of a key that is written once, and deleted at most once. */
interface Acknowledged {
  entry: Entry;
  w: (typeof LEVELS)[number];
}

export class Clients {
  readonly #cluster: SimulatedCluster;
  readonly #races = Array.from(
    { length: RACE_COUNT },
    (_, index) =>
      new Race({ prefix: `race${index}`, keyCounts: [1, 2, 3], clockErrorMs: Infinity }),
  );
  readonly #locks = Array.from({ length: LOCK_COUNT }, (_, index) => ({
    key: `lock/${index}`,
    token: "",
  }));
  /** A key whose state is unknown is left out. */
  readonly #acknowledged = new Set<Acknowledged>();
  #keyCount = 0;

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
  }

  /** Sends a round of concurrent requests. Most keys are left alone, so their tombstones age. */
  async sendRequests(): Promise<void> {
    const nodes = this.#cluster.nodes.filter(({ isUp }) => isUp);
    if (nodes.length === 0) {
      return;
    }

    const some = <T>(items: T[]) => items.filter(() => chance(1 / 4));
    const live = [...this.#acknowledged].filter(({ entry }) => entry.value !== undefined);
    const deleted = [...this.#acknowledged].filter(({ entry }) => entry.value === undefined);
    await Promise.all([
      ...some(deleted).map(({ entry }) => this.#touch(pick(nodes), entry).catch(tolerateFault)),
      ...some([...this.#races, ...this.#races]).map((race) => race.call(pick(nodes), TIMEOUT_MS)),
      ...some(this.#locks).map((lock) => this.#useLock(pick(nodes), lock)),
      ...some(live).map((written) => this.#delete(pick(nodes), written).catch(tolerateFault)),
      ...Array.from({ length: WRITES_PER_ROUND }, () =>
        this.#create(pick(nodes)).catch(tolerateFault),
      ),
    ]);
  }

  /** Forgives the plain writes that only this disk has. It is about to lose them. */
  forgiveLoss(lost: SimulatedDisk): void {
    for (const write of this.#acknowledged) {
      const { key, version } = write.entry;
      const copies = this.#cluster.nodes.filter(({ disk }) => disk.has(key, version));
      if (write.w === "one" && copies.length === 1 && copies[0]?.disk === lost) {
        this.#acknowledged.delete(write);
      }
    }
  }

  /**
   * Checks every acknowledged write and delete, and the histories. The cluster must be healthy.
   *
   * @throws {InvariantViolation}
   */
  async verify(): Promise<void> {
    const { nodes } = this.#cluster;
    const verifyWrite = async ({ entry: { key, version, value }, w }: Acknowledged) => {
      const found = await pick(nodes).replicator.coordinator.execute(
        { op: "get", key },
        { r: "all" },
      );
      const isQuarantined = nodes.some(({ quarantineDisks }) =>
        quarantineDisks.some((disk) => disk.has(key, version)),
      );
      invariant(
        found?.version === (value && version) || (w === "one" && isQuarantined),
        `The ${value === undefined ? "delete" : "write"} of "${key}" at w=${w} was undone`,
      );
    };

    await Promise.all([...this.#acknowledged].map(verifyWrite));
    await Promise.all(this.#races.map((race) => race.verify(pick(nodes))));
    for (const { id, quarantineDisks, quarantinedCount } of nodes) {
      const isEmpty = quarantineDisks.every(({ keys }) => keys.length === 0);
      invariant(isEmpty || quarantinedCount > 0, `${id} has not reported its quarantine`);
    }
  }

  async #create({ replicator }: SimulatedNode): Promise<void> {
    const w = pick(LEVELS);
    const operation = { op: "put", ...textEntry(`once/${this.#keyCount++}`) } as const;
    const { entry } = await replicator.coordinator.execute(operation, {
      w,
      request: requestWithin(TIMEOUT_MS),
    });
    this.#acknowledged.add({ entry, w });
  }

  async #delete({ replicator }: SimulatedNode, written: Acknowledged): Promise<void> {
    const w = pick(LEVELS);
    const operation = { op: "delete", key: written.entry.key } as const;
    this.#acknowledged.delete(written);
    const { entry } = await replicator.coordinator.execute(operation, {
      w,
      request: requestWithin(TIMEOUT_MS),
    });

    // Unless both have a quorum, the delete may miss the value, and lose to it by a wrong clock.
    if (entry.version > written.entry.version || (w === "quorum" && written.w === "quorum")) {
      this.#acknowledged.add({ entry, w });
    }
  }

  /** Replicas that have missed the delete of a key give its old value a recent version. */
  async #touch({ replicator }: SimulatedNode, { key }: Entry): Promise<void> {
    const options = { w: pick(LEVELS), request: requestWithin(TIMEOUT_MS) };
    await replicator.coordinator.execute({ op: "touch", key }, options);
  }

  /** Acquires a lock, and either releases it or lets it expire. */
  async #useLock({ replicator }: SimulatedNode, lock: { key: string; token: string }) {
    const { key, token } = lock;
    const options = { w: "quorum", request: requestWithin(TIMEOUT_MS) } as const;
    const ttlMs = pick([MINUTE_MS, 2 * HOUR_MS]);
    const acquired = await replicator.coordinator
      .execute({ op: "put", ...textEntry(key), ifNoneMatch: "*", ttlMs }, options)
      .catch(tolerateFault);
    if (acquired === undefined) {
      return;
    }

    lock.token = acquired.entry.version;
    invariant(lock.token > token, `The token of "${key}" fell from ${token} to ${lock.token}`);
    if (chance(1 / 2)) {
      await replicator.coordinator
        .execute({ op: "delete", key, ifMatch: lock.token }, options)
        .catch(tolerateFault);
    }
  }
}
