import { partitionOf } from "@dnd/protocol";
import { assertBecomesHealthy } from "../cluster/health.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { requestWithin, SECOND_MS, waitUntil } from "../virtual_time.ts";
import { textEntry, VALUE } from "./fixtures.ts";

const WRITES_PER_UPDATE = 24;
const DELETES_PER_UPDATE = 8;
const REQUEST_TIMEOUT_MS = SECOND_MS;

/** Keys in many partitions, each written once and deleted at most once, at the level `quorum`. */
export class Dataset {
  /** The acknowledged value of each key, or undefined after an acknowledged delete. */
  readonly #expected = new Map<string, string | undefined>();
  #keyCount = 0;

  /**
   * Writes new keys and deletes some earlier ones. A key whose request fails may end up in either
   * state, so it is not checked.
   *
   * @returns the number of requests that failed
   */
  async update(coordinator: SimulatedNode): Promise<number> {
    const present = [...this.#expected.keys()].filter((key) => this.#expected.get(key) === VALUE);
    const deletes = present.slice(0, DELETES_PER_UPDATE).map((key) => ({ key, value: undefined }));
    const writes = Array.from({ length: WRITES_PER_UPDATE }, () =>
      textEntry(`data/${this.#keyCount++}`),
    );

    const results = await Promise.allSettled(
      [...deletes, ...writes].map(async (entry) => {
        const request = requestWithin(REQUEST_TIMEOUT_MS);
        this.#expected.delete(entry.key);
        await coordinator.replicator.coordinator.execute(
          entry.value === undefined ? { op: "delete", key: entry.key } : { op: "put", ...entry },
          { w: "quorum", request },
        );
        this.#expected.set(entry.key, entry.value === undefined ? undefined : VALUE);
      }),
    );
    return results.filter(({ status }) => status === "rejected").length;
  }

  /** Like {@linkcode update}, but every request must succeed. */
  async assertUpdates(coordinator: SimulatedNode): Promise<void> {
    const failures = await this.update(coordinator);
    invariant(failures === 0, `${failures} quorum writes through ${coordinator.id} failed`);
  }

  /** Checks that these nodes form a healthy cluster, which has every acknowledged change. */
  async assertRecovers(nodes: readonly SimulatedNode[]): Promise<void> {
    await assertBecomesHealthy(nodes);

    // Health does not include the repair of single writes that an in-sync replica has missed.
    const isIntact = await waitUntil(() => this.damagedKeys(nodes).length === 0, {
      timeoutMs: 30 * SECOND_MS,
      intervalMs: SECOND_MS,
    });
    invariant(isIntact, `Writes were lost or deletes undone: ${this.damagedKeys(nodes).join()}`);
  }

  /** The keys for which an assigned replica does not have the acknowledged state. */
  damagedKeys(nodes: readonly SimulatedNode[]): string[] {
    const isDamagedOn = ({ id, map, replicator }: SimulatedNode, key: string) =>
      replicator.membership.preferenceList(partitionOf(key)).includes(id) &&
      map.get(key) !== this.#expected.get(key);
    return [...this.#expected.keys()].filter((key) => nodes.some((node) => isDamagedOn(node, key)));
  }
}
