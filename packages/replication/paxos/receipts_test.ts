import { MAX_TAG_AGE_MS, MAX_TAG_LEAD_MS } from "@dnd/api";
import { decode, encode } from "@dnd/protocol";
import { expect } from "chai";
import { type Copy, MAX_RECEIPTS, Receipts } from "./receipts.ts";

const NOW = Date.UTC(2027, 0);
const RESPONSE = Uint8Array.of(7);

function copyAt(time: number, { isFirst = false, serial = 0 } = {}): Copy {
  const idempotencyKey = Buffer.alloc(16);
  idempotencyKey.writeUIntBE(time, 0, 6);
  idempotencyKey.writeUInt16BE(serial, 14);
  return { idempotencyKey, isFirst };
}

/** Returns the encoded receipts of the round after one that has evaluated these copies. */
function after(copies: Copy[], maxCount = MAX_RECEIPTS): Uint8Array | undefined {
  const receipts = new Receipts(undefined, NOW);
  copies.forEach((copy) => receipts.add(copy, RESPONSE));
  return new Receipts(receipts.encode(maxCount), NOW).encode(maxCount);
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

  const kindsAt = (encoded: Uint8Array | undefined, offsets: number[]) =>
    offsets.map((offset) => kindOf(encoded, copyAt(NOW + offset)));

  it("forgets the oldest receipt first, and then refuses only its own copies", () => {
    const encoded = after([copyAt(NOW), copyAt(NOW - 10)], 1);

    expect(kindsAt(encoded, [-11, -10, -9, 0])).to.deep.equal([
      "new",
      "forgotten",
      "new",
      "repeat",
    ]);
  });

  it("refuses every copy that is no younger than a dropped trace", () => {
    const copies = Array.from({ length: 12 }, (_, index) => copyAt(NOW - 2 * index));
    const expected = ["forgotten", "forgotten", "new"];

    expect(kindsAt(after(copies, 1), [-23, -22, -21])).to.deep.equal(expected);
    const old = after([copyAt(NOW), copyAt(NOW - 11_000)], 1);
    expect(kindsAt(old, [-11_001, -11_000, -10_999])).to.deep.equal(expected);
  });

  it("goes by the watermark after a node that keeps no traces has proposed", () => {
    const state = decode("Receipts", after([copyAt(NOW), copyAt(NOW - 10)], 1) as Uint8Array);
    const { receipts, watermark, unmarkedWatermark } = state;
    const stripped = encode("Receipts", { receipts, watermark, unmarkedWatermark });
    const next = new Receipts(stripped, NOW);
    next.add(copyAt(NOW + 1), RESPONSE);

    const encoded = new Receipts(next.encode(1), NOW).encode(1);

    expect(kindsAt(encoded, [-10, -9, 0])).to.deep.equal(["forgotten", "new", "forgotten"]);
  });

  it("refuses a first copy only for the forgotten receipt of an unmarked one", () => {
    const first = copyAt(NOW - 20, { isFirst: true });
    const forgetting = (isFirst: boolean) => after([copyAt(NOW - 10, { isFirst })], 0);

    expect(kindOf(forgetting(true), first)).to.equal("new");
    expect(kindOf(forgetting(false), first)).to.equal("forgotten");
  });

  for (const [name, ageMs, count, keptCount] of [
    ["keeps no more than the maximum", 0, MAX_RECEIPTS + 1, MAX_RECEIPTS],
    ["keeps that many for two minutes", MAX_TAG_AGE_MS, MAX_RECEIPTS, MAX_RECEIPTS],
    ["keeps no receipt whose copies are refused for their age", MAX_TAG_AGE_MS + 1, 10, 0],
  ] as const) {
    it(name, () => {
      const copies = Array.from({ length: count }, (_, serial) => copyAt(NOW - ageMs, { serial }));

      expect(decode("Receipts", after(copies) as Uint8Array).receipts).to.have.length(keptCount);
    });
  }

  it("does not let a large round outdate a copy that joins the next", () => {
    const receipts = new Receipts(undefined, NOW);
    for (let serial = 0; serial < 2 * MAX_RECEIPTS; serial++) {
      receipts.add(copyAt(NOW, { serial }), RESPONSE);
    }

    expect(kindOf(receipts.encode(), copyAt(NOW - 1))).to.equal("new");
  });

  it("adds nothing to the proposals of a key that has had no idempotency key", () => {
    expect(after([])).to.equal(undefined);
  });

  it("treats a malformed list as forgotten, for a limited time", () => {
    const encoded = new Receipts(Uint8Array.of(0x0a, 0xff), NOW).encode();
    const later = NOW + MAX_TAG_LEAD_MS + 1;

    expect(kindOf(encoded, copyAt(NOW))).to.equal("forgotten");
    expect(kindOf(encoded, copyAt(later), later)).to.equal("new");
  });
});
