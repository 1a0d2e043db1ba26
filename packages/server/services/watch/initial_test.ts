import {
  derivedVersion,
  markDegraded,
  nextVersion,
  withBallot,
  withoutBallot,
} from "@dnd/store/replica";
import { expect } from "chai";
import { isCoveredBy } from "./initial.ts";
import type { KeyEvent } from "./watch_event.ts";

describe("isCoveredBy()", () => {
  const base = nextVersion(1_000);
  const updateAt = (time: number) => withBallot(derivedVersion(time, base), nextVersion(9_000));
  const versions = {
    put: base,
    "early update": updateAt(2_000),
    "degraded write": markDegraded(nextVersion(3_000)),
    "late update": updateAt(4_000),
  };
  const inOrder = Object.entries(versions);

  for (const [listedRank, [listedName, listed]] of inOrder.entries()) {
    it(`skips the events up to a listed ${listedName}, and no later one`, () => {
      const skipped = inOrder.map(([, storedVersion]) => {
        const item = { version: withoutBallot(storedVersion) };
        return isCoveredBy(withoutBallot(listed), { type: "put", item, storedVersion } as KeyEvent);
      });

      expect(skipped).to.deep.equal(inOrder.map((_, rank) => rank <= listedRank));
    });
  }
});
