import { expect } from "chai";
import type { SimulatedNode } from "../../simulation/mod.ts";
import { haveConverged, recordChanges, startCluster } from "../_test_utils.ts";

const YEAR_MS = 365 * 86_400_000;

const CLOCK_OFFSETS_MS = {
  "ten years ahead": 10 * YEAR_MS,
  "ten years behind": -10 * YEAR_MS,
  "at 1970": -Date.UTC(2026, 5, 1),
  "before 1970": -100 * YEAR_MS,
  "beyond the range of an incarnation": 1_000 * YEAR_MS,
};

describe("A node with a wrong clock", () => {
  for (const [description, wrongOffsetMs] of Object.entries(CLOCK_OFFSETS_MS)) {
    for (const hasSavedMembership of [true, false]) {
      const savedState = hasSavedMembership ? "its saved membership" : "no saved membership";

      it(`rejoins with ${savedState} and a clock ${description}, and once that is corrected`, () => {
        const { simulation, nodes } = startCluster(8);
        const [first, ...others] = nodes;
        const changes = recordChanges(others);
        const seeds = others.map(({ address }) => address);
        let node = first;
        let conflicts = 0;

        for (const offsetMs of [wrongOffsetMs, -YEAR_MS, 0, wrongOffsetMs, 0]) {
          // Each member ends up with another of this process's updates.
          for (const [revision, other] of others.entries()) {
            node.setMetadata({ revision });
            simulation.run(500);
            simulation.isolate([other]);
          }
          node.kill();
          simulation.heal();

          const options = { id: node.id, name: "n0", seeds, metadata: { offsetMs }, start: false };
          node = simulation.add({
            ...options,
            savedMembership: hasSavedMembership ? node.savedMembership() : undefined,
          });
          node.clockOffsetMs = offsetMs;
          node.on("conflict", () => conflicts++);
          node.start();
          simulation.runUntil(() => haveConverged([node, ...others]), 60_000);
          simulation.run(10_000);

          const metadata = others.map((other) => metadataOf(node, other));
          expect(metadata).to.deep.equal(others.map(() => ({ offsetMs })));
        }

        expect(conflicts).to.equal(0);
        expect(changes.filter(({ state }) => state === "forgotten")).to.deep.equal([]);
      });
    }

    it(`gives way to the original if it is a copy with a clock ${description}`, () => {
      const { simulation, nodes } = startCluster(3);
      const [original] = nodes;
      const copy = simulation.add({
        id: original.id,
        savedMembership: original.savedMembership(),
        start: false,
      });
      const losers: SimulatedNode[] = [];
      for (const node of [original, copy]) {
        node.on("conflict", () => losers.push(node));
      }

      copy.clockOffsetMs = wrongOffsetMs;
      copy.start();
      simulation.run(60_000);

      expect(losers.map(({ address }) => address)).to.deep.equal([copy.address]);
      expect(haveConverged(nodes)).to.equal(true);
    });
  }
});

function metadataOf({ id }: SimulatedNode, observer: SimulatedNode): unknown {
  return observer.members().find((member) => member.id === id)?.metadata;
}
