// Checks that no acknowledged update is lost to an older degraded write. Each counter gets one PUT
// or DELETE without a level. If that is degraded, all nodes then try to add a different bit to the
// counter. The final value shows which of those increments have survived.
import { ClientRequest } from "@dnd/replication";
import { versionTime } from "@dnd/store/replica";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { tolerateFault } from "../cluster/errors.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { chance, randomInt } from "../prng.ts";
import { putOrDelete } from "../scenarios/fixtures.ts";
import { SECOND_MS, sleep } from "../virtual_time.ts";

const MAX_UPDATE_DELAY_MS = 5 * SECOND_MS;

export class OutageCounters {
  readonly #cluster: SimulatedCluster;
  /** The acknowledged increments that are dated after their counter's degraded write. */
  readonly #laterUpdates: { key: string; bit: number }[] = [];
  #keyCount = 0;

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
  }

  /** How many updates {@linkcode verify} checks. */
  get updateCount(): number {
    return this.#laterUpdates.length;
  }

  /** Writes a new counter through a node that is up. The increments follow in the background. */
  async write({ replicator }: SimulatedNode): Promise<void> {
    const key = `outage/${this.#keyCount++}/counter`;
    const request = new ClientRequest();
    const write = putOrDelete(key, chance(1 / 2) ? Buffer.from("0") : undefined);
    const { entry } = await replicator.coordinator.execute(write, { request });
    if (request.isDegraded) {
      for (const [index, node] of this.#cluster.nodes.entries()) {
        this.#increment(node, { key, bit: 2 ** index }, entry.version).catch(tolerateFault);
      }
    }
  }

  /**
   * Reads the counters through a node. The replicas must have converged.
   *
   * @throws {InvariantViolation} if an increment is missing
   */
  async verify({ replicator }: SimulatedNode): Promise<void> {
    for (const { key, bit } of this.#laterUpdates) {
      const entry = await replicator.coordinator.execute({ op: "get", key }, { r: "quorum" });
      const count = Number(Buffer.from(entry?.value ?? []).toString());
      invariant(
        (count & bit) !== 0,
        `An older degraded write has erased the increment of "${key}" by ${bit}: it is ${count}`,
      );
    }
  }

  async #increment(
    node: SimulatedNode,
    { key, bit }: { key: string; bit: number },
    degradedVersion: string,
  ): Promise<void> {
    await sleep(randomInt(MAX_UPDATE_DELAY_MS));
    if (!node.isUp) {
      return;
    }

    const { entry } = await node.replicator.coordinator.execute({ op: "increment", key, by: bit });
    // A wrong clock can date the write after the update, and the write then wins.
    if (versionTime(entry.version) > versionTime(degradedVersion)) {
      this.#laterUpdates.push({ key, bit });
    }
  }
}
