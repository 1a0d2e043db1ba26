// Faults that the simulator has found, and that are not fixed yet. A release forbids skipped tests.
import { DndError } from "@dnd/api";
import { invariant } from "../invariant_violation.ts";
import { abortAfter, SECOND_MS, sleep } from "../virtual_time.ts";
import { KEY, put, rankNodes } from "./fixtures.ts";
import { runScenario, type Scenario } from "./scenario.ts";

const READ_ACROSS_HANDOFF: Scenario = {
  id: "read-across-handoff",
  title: "does not count a response from before a handoff in the smaller quorum after it",
  size: 5,
  async run(cluster) {
    const [stale, staying, reader] = rankNodes(cluster, KEY);
    let staleIds = [stale.id, reader.id];
    cluster.network.shouldDrop = ({ name, from, to }) => {
      const spreadsEntries = ["Replicate", "Repair", "Offer", "ListVersions"].includes(name);
      if (spreadsEntries && (staleIds.includes(from) || staleIds.includes(to))) {
        throw new DndError("overloaded", "The replica is busy");
      }
      return false;
    };
    await put(staying, { key: KEY, w: "quorum" });

    // Only the two stale replicas answer. They are a minority of five, but a majority of the three
    // that remain while the reader's own handoff is held back.
    cluster.network.hold(
      ({ name, from, to }) =>
        from === reader.id && (name === "GetDigests" || (name === "Read" && to !== stale.id)),
    );
    await reader.replicator.membership.setReplicationFactor(2);
    const options = { r: "quorum", signal: abortAfter(20 * SECOND_MS) } as const;
    const outcome = Promise.allSettled([
      reader.replicator.coordinator.execute({ op: "get", key: KEY }, options),
    ]);
    await sleep(100);
    staleIds = [reader.id];

    const [read] = await outcome;
    invariant(read.status === "rejected" || read.value !== undefined, "A quorum write is absent");
  },
};

describe("Known faults", () => {
  // `QuorumCall` keeps its responses when a replica releases the partition. It has to ask again, as
  // `BackupSync` does, without making a write that some replicas have stored look unapplied.
  it.skip(READ_ACROSS_HANDOFF.title, () => runScenario(READ_ACROSS_HANDOFF, 1));
});
