// Stopping a file copy at a chosen point, and checking what it has installed.
import { isInternalKey } from "@dnd/protocol";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import type { SimulatedDisk } from "../cluster/disk.ts";
import { seedKeys } from "../cluster/growth.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import type { SnapshotStep } from "../cluster/snapshots.ts";
import { invariant } from "../invariant_violation.ts";
import { MINUTE_MS } from "../virtual_time.ts";
import { assertSettles, awaitThat, Latch } from "./long_work.ts";

export const KEY_COUNT = 60;

/**
 * At `prepared`, the receiver has copied its own records once. At `last-round`, it has stopped its
 * maintenance cycles, and is about to pause its commits.
 */
export type CopyPoint = SnapshotStep | "prepared" | "last-round";

export class PausedCopy {
  readonly receiver: SimulatedNode;
  readonly #latch = new Latch();
  readonly #disks = new Map<CopyPoint, SimulatedDisk>();

  /** @param receiver must have just started */
  constructor(receiver: SimulatedNode, pausePoint: CopyPoint) {
    this.receiver = receiver;
    const reach = async (point: CopyPoint) => {
      this.#disks.set(point, receiver.disk.copy());
      if (point === pausePoint) {
        await this.#latch.pass();
      }
    };
    receiver.onSnapshotStep = reach;

    const { map } = receiver;
    const receiveSnapshot = map.receiveSnapshot.bind(map);
    map.receiveSnapshot = async () => {
      const snapshot = await receiveSnapshot();
      const prepare = snapshot.prepare.bind(snapshot);
      snapshot.prepare = (...args) => prepare(...args).then(() => reach("prepared"));
      return snapshot;
    };

    // The map's type hides this method of its writer.
    const writer = map.writer as unknown as { whilePaused(run: unknown): Promise<unknown> };
    const whilePaused = writer.whilePaused.bind(writer);
    writer.whilePaused = (run) => reach("last-round").then(() => whilePaused(run));
  }

  async reached(): Promise<this> {
    const { snapshotResults } = this.receiver;
    await awaitThat(
      "a file copy pauses",
      () => this.#latch.isReached || snapshotResults.length > 0,
    );
    invariant(this.#latch.isReached, `The file copy has ended early: ${snapshotResults.join()}`);
    return this;
  }

  resume(): void {
    this.#latch.open();
  }

  /** Resumes the copy, and returns the disk as the swap has left it, before any repair session. */
  async assertInstalls(): Promise<SimulatedDisk> {
    this.resume();
    await assertResult(this.receiver, /^installed$/);
    const before = this.#disks.get("before-swap") as SimulatedDisk;
    const after = this.#disks.get("after-swap") as SimulatedDisk;

    const newRows = new Map(after.rows);
    for (const [name, content] of before.rows.filter(([name]) => /^[ehi]\//.test(name))) {
      invariant(newRows.get(name)?.equals(content) === true, `The swap has changed "${name}"`);
    }
    const registers = after.keys.filter((key) => isInternalKey(key) && !before.has(key));
    invariant(registers.length === 0, `${registers.length} registers were installed`);
    return after;
  }

  /** Resumes the copy, which must fail for this reason. */
  async assertGivesUp(reason: RegExp): Promise<void> {
    this.resume();
    await assertResult(this.receiver, reason);
  }
}

/** Seeds the cluster, adds a node, and returns when its file copy has reached a point. */
export async function joinUntil(cluster: SimulatedCluster, point: CopyPoint): Promise<PausedCopy> {
  await seedKeys(cluster, KEY_COUNT);
  const receiver = cluster.addNode();
  await receiver.start();
  return new PausedCopy(receiver, point).reached();
}

/** Checks that a node makes exactly one attempt at a file copy, and how that ends. */
export async function assertResult(node: SimulatedNode, expected: RegExp): Promise<void> {
  const results = node.snapshotResults;
  await awaitThat(`the file copy of ${node.id} ends`, () => results.length > 0, MINUTE_MS);
  invariant(
    results.length === 1 && expected.test(results.join()),
    `The file copy of ${node.id} has ended with "${results.join()}" instead of ${expected}`,
  );
}

/** Checks that the seeded keys reach their replicas, and that no snapshot remains. */
export async function assertFilled(
  cluster: SimulatedCluster,
  deletedKeys: readonly string[] = [],
): Promise<void> {
  await assertSettles(cluster, KEY_COUNT, deletedKeys);
  for (const { id, snapshots } of cluster.nodes) {
    invariant(snapshots?.staged === undefined, `${id} keeps staged files`);
    invariant((snapshots?.outgoing.size ?? 0) === 0, `${id} keeps a snapshot`);
  }
}
