// Requests share RPCs, reads of the disk and commits. A key that a replica cannot read must fail
// alone, and must never count as absent, stored or voted on.
import { hasCode } from "@dnd/api";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { SECOND_MS, sleep } from "../virtual_time.ts";
import { put, VALUE } from "./fixtures.ts";
import { awaitThat } from "./long_work.ts";
import type { Scenario } from "./scenario.ts";

const UNREADABLE_KEY = "unreadable";
const READABLE_KEYS = Array.from({ length: 20 }, (_, index) => `key${index}`);
const ALL_KEYS = READABLE_KEYS.toSpliced(10, 0, UNREADABLE_KEY);

type Request = (coordinator: SimulatedNode, key: string) => Promise<unknown>;

const REQUESTS: Record<string, Request> = {
  reads: ({ replicator }, key) =>
    replicator.coordinator.execute({ op: "get", key }, { r: "quorum" }),
  writes: (coordinator, key) => put(coordinator, { key, w: "quorum" }),
  updates: ({ replicator }, key) => replicator.coordinator.execute({ op: "increment", key, by: 1 }),
  // An update that changes nothing relies on its Prepare alone.
  prepares: ({ replicator }, key) =>
    replicator.coordinator.execute({ op: "modify", key, change: () => ({ result: undefined }) }),
};

export const UNREADABLE_KEY_SCENARIOS: readonly Scenario[] = [
  ...Object.entries(REQUESTS).flatMap(([kind, request]) =>
    (["peer", "coordinator"] as const).map((role): Scenario => ({
      id: `unreadable-on-${role}-${kind}`,
      title: `fails only one of a batch of ${kind} if a key is unreadable on the ${role}`,
      size: 2,
      async run(_cluster, [coordinator, peer]) {
        failReadsOfKey({ coordinator, peer }[role]);
        await assertFailsAlone((key) => request(coordinator, key));
      },
    })),
  ),
  {
    id: "unreadable-during-commit",
    title: "acknowledges the other writes of a commit in which a key is unreadable",
    size: 2,
    async run(_cluster, [coordinator, peer]) {
      // The first phase finds the keys absent without the disk, so that only the commit reads it.
      peer.map.reader.readAll = async (keys) => keys.map(() => undefined);
      failReadsOfKey(peer);

      await assertFailsAlone((key) => put(coordinator, { key, w: "quorum" }));
    },
  },
  {
    id: "unreadable-hint",
    title: "delivers the other hints while a key is unreadable, and its own afterwards",
    size: 2,
    async run({ network }, [coordinator, peer]) {
      network.shouldDrop = () => true;
      await Promise.all(ALL_KEYS.map((key) => put(coordinator, { key, w: "one" })));
      await sleep(6 * SECOND_MS);
      failReadsOfKey(coordinator);
      coordinator.map.reader.peek = () => undefined;
      network.shouldDrop = ({ name }) => name === "GetDigests";

      const isDelivered = (key: string) => peer.map.get(key) === VALUE;
      await awaitThat("the other hints are delivered", () => READABLE_KEYS.every(isDelivered));
      invariant(!isDelivered(UNREADABLE_KEY), "The key was readable");

      coordinator.disk.shouldFailRead = () => false;
      await awaitThat("the last hint is delivered", () => isDelivered(UNREADABLE_KEY));
    },
  },
  ...(["source", "target"] as const).flatMap((role) =>
    (["pull", "push"] as const).map((direction): Scenario => ({
      id: `unreadable-on-${role}-${direction}`,
      title: `lets anti-entropy ${direction} the other keys while some are unreadable on the ${role}`,
      size: 2,
      async run({ network }, [source, target]) {
        const passive = direction === "pull" ? source : target;
        network.shouldDrop = ({ name, from }) => name === "GetDigests" && from === passive.id;
        const readable = Array.from({ length: 300 }, (_, index) => `key${index}`);
        const unreadable = READABLE_KEYS.map((key) => `${UNREADABLE_KEY}/${key}`);
        await Promise.all(
          [...readable, ...unreadable].map((key) => source.map.set(key, Buffer.from(key))),
        );
        failReadsOfKey({ source, target }[role]);
        source.map.reader.peek = () => undefined;

        await awaitThat("the other keys arrive", () => target.map.size === readable.length);
      },
    })),
  ),
  {
    id: "unreadable-on-source-bootstrap",
    title: "bootstraps the other partitions while a key is unreadable, and its own afterwards",
    size: 1,
    replicationFactor: 3,
    async run(cluster, [source]) {
      await Promise.all(ALL_KEYS.map((key) => put(source, { key, w: "one" })));
      failReadsOfKey(source);
      source.map.reader.peek = () => undefined;

      const target = cluster.addNode();
      await target.start();
      await sleep(30 * SECOND_MS);
      const { pendingPartitions } = target.replicator.status;
      invariant(pendingPartitions === 1, `${pendingPartitions} partitions are pending, not 1`);

      source.disk.shouldFailRead = () => false;
      await awaitThat("the last key arrives", () => target.map.size === ALL_KEYS.length);
    },
  },
  {
    id: "many-unreadable-partitions",
    title: "bootstraps the readable keys while hundreds of partitions have an unreadable one",
    size: 1,
    replicationFactor: 3,
    async run(cluster, [source]) {
      const readable = Array.from({ length: 300 }, (_, index) => `key${index}`);
      const keys = readable.flatMap((key) => [key, `${UNREADABLE_KEY}/${key}`]);
      await Promise.all(keys.map((key) => source.map.set(key, Buffer.from(key))));
      failReadsOfKey(source);
      source.map.reader.peek = () => undefined;

      const target = cluster.addNode();
      await target.start();

      await awaitThat("the other keys arrive", () => target.map.size === readable.length);
    },
  },
];

function failReadsOfKey({ disk }: SimulatedNode): void {
  disk.shouldFailRead = (kind, rowName) => kind === "get" && rowName.includes(UNREADABLE_KEY);
}

async function assertFailsAlone(request: (key: string) => Promise<unknown>): Promise<void> {
  const results = await Promise.allSettled(ALL_KEYS.map(request));
  const failed = ALL_KEYS.filter((_, position) => results[position]?.status === "rejected");
  invariant(failed.join() === UNREADABLE_KEY, `${failed.length} keys failed: ${failed.join()}`);
  invariant(
    results.every(
      (result) => result.status === "fulfilled" || !hasCode(result.reason, "storage-full"),
    ),
    "An unreadable key was reported as a full disk",
  );
}
