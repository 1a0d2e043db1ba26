import { expect } from "chai";
import { BusyKeys } from "./busy_keys.ts";

describe("BusyKeys", () => {
  it("counts a light load exactly", () => {
    const keys = new BusyKeys();
    [..."abacab"].forEach((key) => keys.record(key, 0));

    expect(keys.list(0)).to.deep.equal([
      { key: "a", count: 3 },
      { key: "b", count: 2 },
      { key: "c", count: 1 },
    ]);
  });

  it("finds the busy keys among many that are used once, and invents no others", () => {
    const keys = new BusyKeys();
    for (let index = 0; index < 200_000; index++) {
      const busyKey = index % 5 === 0 ? "first" : "second";
      keys.record(index % 5 === 0 || index % 20 === 1 ? busyKey : `rare${index}`, index / 4);
    }

    const [first, second, third, ...rest] = keys.list(50_000);
    expect([first?.key, second?.key]).to.deep.equal(["first", "second"]);
    expect(first?.count).to.be.closeTo(40_000, 8_000);
    expect(second?.count).to.be.closeTo(10_000, 4_000);
    expect(third?.count).to.equal(1);
    expect(rest.length).to.be.below(128);
  });

  it("keeps a key that was among the rarest, and has become busy since", () => {
    const keys = new BusyKeys();
    const recordRare = (prefix: string, count: number) =>
      Array.from({ length: count }, (_, index) => keys.record(prefix + index, 0));
    recordRare("early", 129);
    Array.from({ length: 9 }, () => keys.record("early100", 0));
    recordRare("late", 200);

    expect(keys.list(0)[0]).to.deep.equal({ key: "early100", count: 10 });
  });

  it("forgets a key after a minute, with or without later operations", () => {
    const keys = new BusyKeys();
    keys.record("old", 0);
    keys.record("new", 30_000);

    expect(keys.list(59_000)).to.have.length(2);
    expect(keys.list(61_000)).to.deep.equal([{ key: "new", count: 1 }]);
    expect(keys.list(91_000)).to.deep.equal([]);
  });
});
