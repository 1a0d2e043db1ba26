import { expect } from "chai";
import { SortedList } from "./sorted_list.ts";

const ascending = (a: number, b: number) => a - b;

describe("SortedList", () => {
  it("agrees with a sorted array while it is emptied, filled and emptied again", () => {
    const size = 3001;
    const model = new Set(Array(size).keys());
    const list = new SortedList([...model], ascending);

    // The size is a prime, so each stride visits every item once.
    for (const stride of [1, 1237, size - 1, 1, 701]) {
      for (let step = 0; step < size; step++) {
        const item = (step * stride) % size;
        if (model.delete(item)) {
          list.remove(item);
        } else {
          model.add(item);
          list.insert(item);
        }

        if (step % 100 === 0) {
          const sorted = [...model].sort(ascending);
          expect(list.slice()).to.deep.equal(sorted);
          expect(list.slice(item, item + 700)).to.deep.equal(sorted.slice(item, item + 700));
          expect([list.length, list.at(item)]).to.deep.equal([sorted.length, sorted[item]]);
          const isLower = (each: number) => each < item;
          expect(list.countWhile(isLower)).to.equal(sorted.filter(isLower).length);
        }
      }
    }
  });
});
