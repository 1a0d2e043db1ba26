import { expect } from "chai";
import { InFlightMap } from "./in_flight.ts";

describe("InFlightMap", () => {
  it("keeps its entries and their order through any number of deletions", () => {
    const map = new InFlightMap<number, string>();
    for (let key = 0; key < 1_000; key++) {
      map.set(key, `value ${key}`);
      if (key % 400 !== 0) {
        map.delete(key);
      }
    }

    expect([...map]).to.deep.equal([0, 400, 800].map((key) => [key, `value ${key}`]));
  });

  it("does not yield entries that are deleted during the iteration", () => {
    const map = new InFlightMap<number, undefined>();
    for (let key = 0; key < 1_000; key++) {
      map.set(key, undefined);
    }

    const visited: number[] = [];
    for (const [key] of map) {
      visited.push(key);
      map.delete(key);
      map.delete(key + 1);
    }

    expect(visited).to.deep.equal(Array.from({ length: 500 }, (_, index) => 2 * index));
  });
});
