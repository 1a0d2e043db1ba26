import { type Entry, PARTITION_COUNT, partitionOf } from "@dnd/protocol";
import { isDueForGc, withoutBallot } from "@dnd/store/replica";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import type { SimulatedDisk } from "../cluster/disk.ts";
import { assertBecomesHealthy } from "../cluster/health.ts";
import { skipHours } from "../cluster/hours.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { assertNoIntents, assertRegistersDisappear } from "../cluster/registers.ts";
import type { Watcher } from "../cluster/watcher.ts";
import { Race } from "../history/race.ts";
import { invariant } from "../invariant_violation.ts";
import { pick } from "../prng.ts";
import { MINUTE_MS, SECOND_MS, waitUntil } from "../virtual_time.ts";
import { OutageCounters } from "./outage_counters.ts";

const CONVERGENCE_TIMEOUT_MS = 5 * MINUTE_MS;
const RESOLUTION_TIMEOUT_MS = 10 * SECOND_MS;
const ALL_PARTITIONS = Array.from({ length: PARTITION_COUNT }, (_, partition) => partition);
const EMPTY_DIGEST = 0n;

/** Copies of the disks at the moment at which one of them lost data. */
interface DiskLoss {
  lost: SimulatedDisk;
  surviving: SimulatedDisk[];
}

/** Records what clients were told during a run, and verifies the final state against it. */
export class Checker {
  /** The quorum operations whose histories must be linearizable. A clock may be years off. */
  readonly race: Race = new Race({ keyCounts: [1, 2, 2, 3], clockErrorMs: Infinity });
  readonly outageCounters: OutageCounters;
  readonly #cluster: SimulatedCluster;
  /** The newest entry or tombstone of each key that a quorum has acknowledged. */
  readonly #quorumEntries = new Map<string, Entry>();
  /** Every write acknowledged without a strict quorum. If the newest is lost, older ones count. */
  #plainEntries: Entry[] = [];
  /** Keys whose final value is known exactly. Undefined means that the key must be absent. */
  readonly #finalValues = new Map<string, string | undefined>();
  readonly #diskLosses: DiskLoss[] = [];
  #acknowledgedWrites = 0;

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
    this.outageCounters = new OutageCounters(cluster);
  }

  get acknowledgedWrites(): number {
    return this.#acknowledgedWrites;
  }

  recordQuorumWrite(entry: Entry): void {
    this.#acknowledgedWrites++;
    keepNewest(this.#quorumEntries, entry);
  }

  /** Waits for a write without a strict quorum that has just been started, and records it. */
  async trackPlainWrite(write: Promise<{ entry: Entry }>): Promise<void> {
    const earlierLossCount = this.#diskLosses.length;
    const { entry } = await write;

    // The only copy may have been on a disk that was lost while the response was in flight.
    const losses = this.#diskLosses.slice(earlierLossCount);
    if (!losses.some((loss) => tookOnlyCopy(loss, entry))) {
      this.#acknowledgedWrites++;
      this.#plainEntries.push(entry);
    }
  }

  recordFinalValue(key: string, value: Uint8Array | undefined): void {
    this.#finalValues.set(key, toText(value));
  }

  /**
   * Forgives the writes without a strict quorum that only a lost disk had.
   *
   * @param disk what the disk held. The cluster must already be without it.
   */
  recordDiskLoss(disk: SimulatedDisk): void {
    const surviving = this.#cluster.nodes.map((node) => node.disk.copy());
    const loss = { lost: disk.copy(), surviving };
    this.#diskLosses.push(loss);
    this.#plainEntries = this.#plainEntries.filter((entry) => !tookOnlyCopy(loss, entry));
  }

  /**
   * Checks that the cluster becomes healthy, and that its replicas converge and have lost no
   * acknowledged write, that the registers of consensus disappear, and that the quorum operations
   * are linearizable. It also checks the watchers' copies, and stops them. All nodes must be up.
   *
   * @throws {InvariantViolation}
   */
  async verify(watchers: readonly Watcher[] = []): Promise<void> {
    await assertBecomesHealthy(this.#cluster.nodes, { timeoutMs: CONVERGENCE_TIMEOUT_MS });
    await this.#verifyConvergence();

    for (const [key, value] of this.#finalValues) {
      this.#verifyFinalValue(key, value);
    }

    const newestEntries = new Map(this.#quorumEntries);
    this.#plainEntries.forEach((entry) => keepNewest(newestEntries, entry));
    for (const entry of newestEntries.values()) {
      await this.#verifyDurability(entry);
    }

    for (const watcher of watchers) {
      if (this.#cluster.nodes.includes(watcher.node)) {
        await watcher.verify();
      }
      watcher.stop();
    }

    // This finishes the abandoned proposals, whose effects the final reads then include. It
    // allows only seconds for a sweep, in which a narrow link could not carry a large proposal.
    this.#cluster.network.links.heal();
    await assertNoIntents(this.#cluster.nodes, RESOLUTION_TIMEOUT_MS);
    await assertRegistersDisappear(this.#cluster);
    await this.race.verify(pick(this.#cluster.nodes));
    await this.outageCounters.verify(pick(this.#cluster.nodes));
  }

  async #verifyConvergence(): Promise<void> {
    const divergent = () => ALL_PARTITIONS.filter((partition) => !this.#hasConverged(partition));
    const pending = () =>
      this.#cluster.nodes.map(({ replicator }) => replicator.status.pendingPartitions);

    const hasConverged = () => divergent().length === 0 && pending().every((count) => count === 0);

    await waitUntil(hasConverged, { timeoutMs: CONVERGENCE_TIMEOUT_MS, intervalMs: SECOND_MS });
    // Without a purge horizon, a replica keeps an overdue tombstone for an hour or two after its
    // start, and the others store it only where it removes something.
    const hasHorizon = this.#cluster.nodes.some(({ map }) => map.purgeHorizon > 0);
    if (divergent().length > 0 && !hasHorizon) {
      await skipHours(2);
    }
    invariant(
      hasConverged(),
      `The replicas did not converge: ${divergent().length} partitions differ, ` +
        `and the nodes have ${pending().join(", ")} pending partitions`,
    );
  }

  /** Whether all replicas of a partition are identical, and no other node has any of its data. */
  #hasConverged(partition: number): boolean {
    const digestOn = ({ map }: SimulatedNode) => map.digests?.partitions[partition];
    const replicas = this.#replicasOf(partition);
    const otherNodes = this.#cluster.nodes.filter((node) => !replicas.includes(node));

    const areIdentical =
      new Set(replicas.map(digestOn)).size === 1 && replicas.every(({ map }) => map.digests);
    return areIdentical && otherNodes.every((node) => digestOn(node) === EMPTY_DIGEST);
  }

  #verifyFinalValue(key: string, expected: string | undefined): void {
    for (const { id, map } of this.#replicasOf(partitionOf(key))) {
      const actual = toText(map.entry(key)?.value);
      invariant(
        actual === expected,
        `${id} has ${actual ?? "no value"} for "${key}", but should have ${expected ?? "no value"}`,
      );
    }
  }

  /** Every replica must have the acknowledged entry or a newer one. */
  async #verifyDurability({ key, version, value }: Entry): Promise<void> {
    for (const { id, map } of this.#replicasOf(partitionOf(key))) {
      const stored = await map.reader.read(key, "entry");
      const storedVersion = withoutBallot(stored?.version ?? "");
      const isSame = storedVersion === version && toText(stored?.value) === toText(value);
      const isNewer = storedVersion > version;
      // A slow clock can date a delete back so far that it is kept only where it removes something.
      const isPurged =
        value === undefined &&
        isDueForGc({ key, version }, map.clock.confirmed(), map.purgeHorizon);

      const operation = value === undefined ? "delete" : "write";
      invariant(
        isSame || isNewer || (isPurged && stored === undefined),
        `${id} lost the acknowledged ${operation} of "${key}" with version ${version}: ` +
          `it has ${stored?.version ?? "no entry"}`,
      );
    }
  }

  /** The nodes that a partition is assigned to, according to the first node. */
  #replicasOf(partition: number): SimulatedNode[] {
    const { nodes } = this.#cluster;
    const replicaIds = nodes[0]?.replicator.membership.preferenceList(partition) ?? [];
    return nodes.filter(({ id }) => replicaIds.includes(id));
  }
}

function tookOnlyCopy({ lost, surviving }: DiskLoss, { key, version }: Entry): boolean {
  return lost.has(key, version) && !surviving.some((disk) => disk.has(key, version));
}

function keepNewest(entries: Map<string, Entry>, entry: Entry): void {
  const current = entries.get(entry.key);
  if (current === undefined || entry.version > current.version) {
    entries.set(entry.key, entry);
  }
}

function toText(value: Uint8Array | undefined): string | undefined {
  return value === undefined ? undefined : Buffer.from(value).toString();
}
