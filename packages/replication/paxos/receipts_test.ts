import { LANE_MARK, MAX_TAG_AGE_MS, MAX_TAG_LEAD_MS } from "@dnd/api";
import { decode, encode } from "@dnd/protocol";
import { expect } from "chai";
import fc from "fast-check";
import { type Copy, MAX_RECEIPT_BYTES, MAX_RECEIPTS, Receipts } from "./receipts.ts";

const NOW = Date.UTC(2027, 0);
const RESPONSE = Uint8Array.of(7);

/** A receipt of `NOW`, and a trace from 10 ms before. */
const REVISION_3_HEX =
  "0a150a1001a2ce8bd400000000000000000000001a010710f6a7aff4ac3418f6a7aff4ac34220a01a2ce8bd3f6000000002800";

function copyAt(time: number, { isFirst = false, serial = 0, hasLane = false } = {}): Copy {
  const idempotencyKey = Buffer.alloc(16);
  idempotencyKey.writeUIntBE(time, 0, 6);
  idempotencyKey.write(hasLane ? LANE_MARK : "", 6, "hex");
  idempotencyKey.writeUInt16BE(serial, 14);
  return { idempotencyKey, isFirst };
}

/** Returns the encoded receipts of the round after one that has evaluated these copies. */
function after(
  copies: Copy[],
  maxCount = MAX_RECEIPTS,
  response = RESPONSE,
): Uint8Array | undefined {
  const receipts = new Receipts(undefined, NOW);
  copies.forEach((copy) => receipts.add(copy, response));
  return new Receipts(receipts.encode(maxCount), NOW).encode(maxCount);
}

function countRepeats(encoded: Uint8Array | undefined, copies: Copy[], ballotTime = NOW): number {
  const receipts = new Receipts(encoded, ballotTime);
  return copies.filter((copy) => receipts.lookUp(copy).kind === "repeat").length;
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

  it("reads the receipts and traces of protocol revision 3", () => {
    const stored = Buffer.from(REVISION_3_HEX, "hex");

    expect(kindsAt(stored, [-10, -9, 0])).to.deep.equal(["forgotten", "new", "repeat"]);
  });

  it("goes by the watermark of a list that was stored without traces", () => {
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

      expect(countRepeats(after(copies), copies, NOW - ageMs)).to.equal(keptCount);
    });
  }

  it("forgets the oldest receipts if their responses are too large", () => {
    const copies = Array.from({ length: 10 }, (_, index) => copyAt(NOW + index));
    const encoded = after(copies, MAX_RECEIPTS, new Uint8Array(MAX_RECEIPT_BYTES / 4));

    expect(countRepeats(encoded, copies)).to.equal(3);
    expect(kindsAt(encoded, [6, 7])).to.deep.equal(["forgotten", "repeat"]);
  });

  it("compresses a long list", () => {
    const copies = Array.from({ length: MAX_RECEIPTS }, (_, index) => copyAt(NOW + index));

    expect(after(copies)).to.have.length.below(MAX_RECEIPTS * 10);
  });

  for (const isFirst of [true, false]) {
    it(`keeps one receipt for a lane of ${isFirst ? "first" : "unmarked"} copies`, () => {
      const copies = [0, 1, 2].map((offset) => copyAt(NOW + offset, { isFirst, hasLane: true }));
      const otherLane = copyAt(NOW, { serial: 1, hasLane: true });
      const encoded = after(copies);

      expect(encoded).to.deep.equal(after(copies.slice(-1)));
      const kinds = [...copies, otherLane].map((copy) => kindOf(encoded, copy));
      expect(kinds).to.deep.equal(["acknowledged", "acknowledged", "repeat", "new"]);
    });
  }

  it("evaluates no update twice, in whatever order its copies arrive", () => {
    const arrival = fc.record({
      offset: fc.nat(6),
      serial: fc.nat(2),
      isFirst: fc.boolean(),
      maxCount: fc.nat(2),
    });

    fc.assert(
      fc.property(fc.array(arrival, { size: "medium" }), (arrivals) => {
        const evaluated = new Set<string>();
        const sentAsFirst = new Set<string>();
        let encoded: Uint8Array | undefined;

        for (const { offset, serial, maxCount, ...mark } of arrivals) {
          const update = `${offset} ${serial}`;
          const isFirst = mark.isFirst && !sentAsFirst.has(update);
          if (isFirst) {
            sentAsFirst.add(update);
          }

          const copy = copyAt(NOW + offset, { isFirst, serial, hasLane: serial > 0 });
          const receipts = new Receipts(encoded, NOW);
          if (receipts.lookUp(copy).kind === "new") {
            expect(evaluated).not.to.include(update);
            evaluated.add(update);
            receipts.add(copy, RESPONSE);
          }
          encoded = receipts.encode(maxCount);
        }
      }),
      { numRuns: 500 },
    );
  });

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
