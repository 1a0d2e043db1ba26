import { createHash } from "node:crypto";
import { SimulatedCluster } from "../cluster/cluster.ts";
import { randomGroup } from "../cluster/groups.ts";
import type { CopyMethod } from "../cluster/snapshots.ts";
import { Watcher } from "../cluster/watcher.ts";
import { chance, pick, randomInt } from "../prng.ts";
import { inVirtualTime, MINUTE_MS, pickSetting, SECOND_MS, sleep } from "../virtual_time.ts";
import { Checker } from "./checker.ts";
import { Nemesis, randomClockOffsetMs } from "./nemesis.ts";
import { Workload } from "./workload.ts";

const CLIENT_COUNT = 4;
const FORMATION_MS = 15 * SECOND_MS;
const FAULT_PHASE_MS = MINUTE_MS;

/** Far shorter than in production, so that members are replaced in the middle of other faults. */
const REPLACEMENT_DELAYS_MS = [SECOND_MS, 5 * SECOND_MS, 15 * SECOND_MS];

/** From only the receipts of a key's latest round to the limit of production. */
const MAX_RECEIPTS: readonly (number | undefined)[] = [0, 3, undefined];

const UUID_PATTERN = /[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g;

/** A summary of a successful run. Two runs with the same seed have equal summaries. */
export interface RunSummary {
  /** How many acknowledged writes the checker recorded. */
  acknowledgedWrites: number;
  /** How many quorum operations with a definite result were checked for linearizability. */
  linearizedOperations: number;
  /** How many acknowledged updates had to outlast an older degraded write. */
  updatesAfterDegradedWrites: number;
  /** How many members automatic re-replication removed. */
  replacedMembers: number;
  installedSnapshots: number;
  /** The length of the run in virtual time. */
  durationMs: number;
  /**
   * A hash of the answered requests and their responses. It reveals unseeded randomness that
   * changes the other figures only now and then.
   */
  trafficDigest: string;
}

/**
 * Runs clients against a cluster for one virtual minute while random faults are injected. Then
 * repairs the faults, and checks that the replicas converge without losing an acknowledged write.
 *
 * @param seed an integer that determines the whole run
 * @param copyMethod how an empty node gets its data
 * @throws {InvariantViolation} if the cluster breaks a guarantee
 */
export function randomRun(seed: number, copyMethod: CopyMethod = "keys"): Promise<RunSummary> {
  return inVirtualTime(seed, async () => {
    const startedAt = Date.now();
    const hasGroups = seed % 4 === 0;
    const size = pick([3, 4, 5]);
    const clockOffsetsMs = Array.from({ length: size }, randomClockOffsetMs);

    const cluster = new SimulatedCluster({
      size,
      clockOffsetsMs,
      groups: hasGroups ? Array.from({ length: size }, randomGroup) : undefined,
      replicationFactor: 3,
      copyMethod,
      replaceAfterMs: pick(REPLACEMENT_DELAYS_MS),
      maxReceipts: pickSetting(MAX_RECEIPTS),
    });
    const checker = new Checker(cluster);
    const workload = new Workload(cluster, checker);
    const nemesis = new Nemesis(cluster, {
      hasGroups,
      onDiskLoss: (disk) => checker.recordDiskLoss(disk),
    });

    const traffic = createHash("sha1");
    cluster.network.onResponse = ({ name, body }, response) => {
      for (const message of [body, response]) {
        traffic.update(withoutRandomIds(name, message));
      }
    };

    if (chance(1 / 2)) {
      // The faults begin while the cluster is forming. Nodes that start before the founder have
      // not even joined by then.
      const split = randomInt(size);
      for (const node of [...cluster.nodes.slice(split), ...cluster.nodes.slice(0, split)]) {
        await node.start();
      }
    } else {
      await cluster.startAll();
      await sleep(FORMATION_MS);
      await workload.createPermanentKeys();
    }

    // The last watcher starts in the middle of the faults.
    const watchers = [0, 0, randomInt(FAULT_PHASE_MS)].map(async (delayMs) => {
      await sleep(delayMs);
      return Watcher.start(pick(cluster.nodes));
    });
    const clients = Array.from({ length: CLIENT_COUNT }, () => workload.runClient(FAULT_PHASE_MS));
    await Promise.all([nemesis.run(FAULT_PHASE_MS), ...clients]);

    await nemesis.recover();
    await workload.writeHotKeyUntilRebalanced();
    await checker.verify(await Promise.all(watchers));
    await cluster.close();

    return {
      acknowledgedWrites: checker.acknowledgedWrites,
      linearizedOperations: checker.race.count("ok") + checker.race.count("refused"),
      updatesAfterDegradedWrites: checker.outageCounters.updateCount,
      replacedMembers: cluster.replacedIds.size,
      installedSnapshots: cluster.installedSnapshots,
      durationMs: Date.now() - startedAt,
      // A late response may still be added, which a finalized hash would refuse.
      trafficDigest: traffic.copy().digest("hex"),
    };
  });
}

/** Leaves out the ids of change feeds, snapshots and stores, which the seed does not determine. */
function withoutRandomIds(rpcName: string, message: Uint8Array): Uint8Array | string {
  if (rpcName === "PollChanges") {
    return Buffer.from(message).toString("latin1").replace(UUID_PATTERN, "");
  }
  return rpcName.endsWith("Snapshot") ? String(message.length) : message;
}
