import { expect } from "chai";
import { type Collection, EditedCollection } from "./edited_collection.ts";
import { SORTED_SET } from "./encoding.ts";
import { hashRankingOf, rankingOf } from "./ranking.ts";

function sortedSetOf(size: number): Collection<number> {
  const members = new Map(Array.from({ length: size }, (_, index) => [`m${index}`, index % 7]));
  return { type: SORTED_SET, members, length: 0 };
}

for (const orderOf of [rankingOf, hashRankingOf]) {
  describe(orderOf.name, () => {
    it("agrees with a new sort after edits that are kept, stored or discarded", () => {
      let current = sortedSetOf(500);
      for (let step = 0; step < 200; step++) {
        const changes = new Map<string, number | null>();
        for (let index = 0; index < (step * 37) % 130; index++) {
          changes.set(`m${(step + index * index) % 601}`, (step + index) % 5 || null);
        }
        const edited = new EditedCollection(current, changes);
        const { members } = edited;

        if (step % 11 === 0) {
          current = { type: SORTED_SET, members, length: edited.length };
        } else if (step % 7 !== 0) {
          current = edited;
        }
        if (step % 4 === 0) {
          const sorted = orderOf(new Map(current.members));
          expect(orderOf(current.members).slice()).to.deep.equal(sorted.slice());
        }
      }
    });
  });
}
