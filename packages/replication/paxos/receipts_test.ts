import { MAX_TAG_AGE_MS, MAX_TAG_LEAD_MS } from "@dnd/api";
import { decode } from "@dnd/protocol";
import { expect } from "chai";
import { type Copy, RECEIPT_BOUNDS, Receipts } from "./receipts.ts";

const NOW = Date.UTC(2027, 0);
const RESPONSE = Uint8Array.of(7);
const ONLY_ONE = { ...RECEIPT_BOUNDS, minCount: 1, maxCount: 1, burstCount: 1 };

function copyAt(time: number, { isFirst = false, serial = 0 } = {}): Copy {
  const idempotencyKey = Buffer.alloc(16);
  idempotencyKey.writeUIntBE(time, 0, 6);
  idempotencyKey.writeUInt16BE(serial, 14);
  return { idempotencyKey, isFirst };
}

/** Returns the encoded receipts of a round that has evaluated these copies. */
function after(copies: Copy[], bounds = RECEIPT_BOUNDS): Uint8Array | undefined {
  const receipts = new Receipts(undefined, NOW);
  copies.forEach((copy) => receipts.add(copy, RESPONSE));
  return receipts.encode(bounds);
}

describe("Receipts", () => {
  const kindOf = (encoded: Uint8Array | undefined, copy: Copy, ballotTime = NOW) =>
    new Receipts(encoded, ballotTime).lookUp(copy).kind;

  it("tells a repeat from another update of the same millisecond", () => {
    const encoded = after([
      copyAt(NOW + 1),
      copyAt(NOW, { serial: 1 }),
      copyAt(NOW, { serial: 2 }),
    ]);

    const kinds = [1, 2, 3].map((serial) => kindOf(encoded, copyAt(NOW, { serial })));
    expect(kinds).to.deep.equal(["repeat", "repeat", "new"]);
  });

  it("refuses a time outside the window, even with a receipt", () => {
    const encoded = after([copyAt(NOW)]);

    expect(kindOf(encoded, copyAt(NOW), NOW + MAX_TAG_AGE_MS + 1)).to.equal("out-of-window");
    expect(kindOf(encoded, copyAt(NOW + MAX_TAG_LEAD_MS + 1))).to.equal("out-of-window");
  });

  it("forgets the oldest receipt first, and refuses every copy that is no younger", () => {
    const encoded = after([copyAt(NOW), copyAt(NOW - 10)], ONLY_ONE);

    const kinds = [-11, -10, -9, 0].map((offset) => kindOf(encoded, copyAt(NOW + offset)));
    expect(kinds).to.deep.equal(["forgotten", "forgotten", "new", "repeat"]);
  });

  it("refuses a first copy only for the forgotten receipt of an unmarked one", () => {
    const first = copyAt(NOW - 20, { isFirst: true });
    const forgetting = (isFirst: boolean) =>
      after([copyAt(NOW - 10, { isFirst }), copyAt(NOW)], ONLY_ONE);

    expect(kindOf(forgetting(true), first)).to.equal("new");
    expect(kindOf(forgetting(false), first)).to.equal("forgotten");
  });

  for (const [name, ageMs, count, keptCount] of [
    ["keeps all receipts of a burst", 0, 2_048, 2_048],
    ["keeps only the maximum if a burst is too large", 0, 2_049, 512],
    ["keeps the minimum of older receipts", 10_000, 600, 16],
    ["keeps no receipt whose copies are refused for their age", MAX_TAG_AGE_MS + 1, 10, 0],
  ] as const) {
    it(name, () => {
      const copies = Array.from({ length: count }, (_, serial) => copyAt(NOW - ageMs, { serial }));

      expect(decode("Receipts", after(copies) as Uint8Array).receipts).to.have.length(keptCount);
    });
  }

  /** Returns the number of receipts after each round. The rounds are 100 ms apart. */
  function countsAfter(roundSizes: number[]): number[] {
    let encoded: Uint8Array | undefined;
    return roundSizes.map((size, round) => {
      const time = NOW + 100 * round;
      const receipts = new Receipts(encoded, time);
      for (let serial = 0; serial < size; serial++) {
        receipts.add(copyAt(time, { serial }), RESPONSE);
      }
      encoded = receipts.encode(RECEIPT_BOUNDS);
      return decode("Receipts", encoded as Uint8Array).receipts.length;
    });
  }

  const steadily = (size: number, seconds: number) => new Array<number>(10 * seconds).fill(size);

  it("keeps every burst that interrupts a light load, for three seconds", () => {
    const light = steadily(1, 5);

    const counts = countsAfter([...light, 1_000, ...light, 1_000, ...light]);

    expect(counts.filter((count) => count > 1_000)).to.have.length(2 * 31);
  });

  for (const perSecond of [200, 500, 5_000]) {
    it(`returns to the maximum for good if a key keeps getting ${perSecond} updates a second`, () => {
      const counts = countsAfter(steadily(perSecond / 10, 12));

      expect(new Set(counts.slice(60))).to.deep.equal(new Set([512]));
    });
  }

  it("adds nothing to the proposals of a key that has had no idempotency key", () => {
    expect(after([])).to.equal(undefined);
  });

  it("treats a malformed list as forgotten, for a limited time", () => {
    const encoded = new Receipts(Uint8Array.of(0x0a, 0xff), NOW).encode(RECEIPT_BOUNDS);
    const later = NOW + MAX_TAG_LEAD_MS + 1;

    expect(kindOf(encoded, copyAt(NOW))).to.equal("forgotten");
    expect(kindOf(encoded, copyAt(later), later)).to.equal("new");
  });
});
