import { internalKey, partitionOf } from "@dnd/protocol";
import { expect } from "chai";
import { numberedKeys, withRandom } from "../../_test_utils.ts";
import type { Content, Item } from "./item.ts";
import { ItemMap } from "./item_map.ts";

const ODD_KEYS = [
  "ÿ",
  "ÿÿ",
  "\u00ff\u0001\u0000",
  "\u0100",
  "🔑",
  "\ud83d",
  "\ufffd",
  "é".repeat(1024),
  "k".repeat(2048),
  "k".repeat(2047),
  "k".repeat(5000),
  internalKey("p", "k".repeat(2048)),
];

describe("ItemMap", () => {
  for (const [title, hashMask] of [
    ["spread", -1],
    ["share one table", 0xffff],
    ["often collide", 0xf],
    ["all collide", 0],
  ] as const) {
    it(`returns what was set, or reports the loss of a header, with hashes that ${title}`, () =>
      withRandom(async (random) => {
        const keys = [...ODD_KEYS, ...numberedKeys(300)];
        const maxBytes = random.pick([2_000, 20_000, 200_000]);
        const model = new Map<string, { item: Item; content: Content | undefined }>();
        const lostPartitions = new Set<number>();
        const onHeaderLost = (partition: number) => void lostPartitions.add(partition);
        const sparesHeaders = () => random.below(2) === 0;
        const map = new ItemMap(maxBytes, { onHeaderLost, sparesHeaders, hashMask });

        function change(key: string, step: number): void {
          if (random.below(5) === 0) {
            map.delete(key);
            model.delete(key);
            return;
          }
          const value = Buffer.alloc(random.pick([0, 7, 100, 3_000]), step);
          const header = {
            key,
            version: String(step),
            size: value.length,
            expiresAt: random.pick([undefined, 0, Date.UTC(5000, 0)]),
            shortTombstone: random.below(2) === 0,
            receivedAt: random.pick([undefined, step]),
          };
          const item = { header, isIndexed: true, lacksValueRow: false };
          const content = { value, contentType: random.pick([undefined, "", "text/é"]) };
          map.set(key, item, content);
          model.set(key, { item, content });
        }

        function verify(key: string): void {
          const address = map.find(key);
          const expected = model.get(key);
          if (address === undefined) {
            expect(expected === undefined || lostPartitions.has(partitionOf(key))).to.equal(true);
            model.delete(key);
            return;
          }
          expect(map.itemAt(address, key)).to.deep.equal(expected?.item);
          expect(map.contentAt(address) ?? expected?.content).to.deep.equal(expected?.content);
          if (random.below(10) === 0) {
            map.markUsed(address);
          }
        }

        for (let step = 0; step < 10_000; step++) {
          change(random.pick(keys), step);
          expect(map.allocatedBytes).to.be.at.most(maxBytes);
          if (step % 200 === 0) {
            keys.forEach(verify);
            expect(map.usage.headerCount).to.equal(model.size);
            lostPartitions.clear();
          }
        }
      }));
  }

  it("takes little memory for a few keys whose size keeps changing", () => {
    const map = new ItemMap(2 ** 30, {
      onHeaderLost: () => expect.fail(),
      sparesHeaders: () => true,
    });
    expect(map.allocatedBytes).to.equal(0);

    for (let step = 0; step < 20_000; step++) {
      const value = Buffer.alloc(8 * (step % 999));
      const header = { key: `key${step % 10}`, version: "1", size: value.length };
      map.set(header.key, { header, isIndexed: true }, { value });
    }

    expect(map.allocatedBytes).to.be.below(2 ** 20);
  });
});
