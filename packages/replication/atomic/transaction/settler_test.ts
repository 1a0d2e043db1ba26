import { mock } from "node:test";
import { performance, sleep } from "@dnd/async";
import { recordKey } from "@dnd/protocol";
import { nextVersion } from "@dnd/store/replica";
import { expect } from "chai";
import { patiently, StaticCluster } from "../../_test_utils.ts";
import { StrictReplicas } from "../../coordinator/strict_replicas.ts";
import { tombstoneFor } from "../../paxos/transaction.ts";

describe("RecordSettler", () => {
  for (const [durationMs, maxDelayMs] of [
    [2, 5],
    [1_100, 40],
  ] as const) {
    it(`sees the end of a transaction of ${durationMs} ms within ${maxDelayMs} ms`, async () => {
      await using cluster = await StaticCluster.create(1);
      const { map, settler } = cluster.node(0);
      const ballot = nextVersion(map.clock.now());
      const record = recordKey(0, ballot);
      const ended = settler.awaitEnd({ record, base: "", patienceMs: 5_000 }, patiently().signal);

      await sleep(durationMs);
      await map.merge([tombstoneFor(record, ballot)]);
      const endedAt = performance.now();
      await ended;

      expect(performance.now() - endedAt).to.be.at.most(maxDelayMs);
    });
  }

  it("allows more time for the resolutions of many keys", async () => {
    await using cluster = await StaticCluster.create(1);
    const { map, settler } = cluster.node(0);
    const ballot = nextVersion(map.clock.now());
    const record = recordKey(0, ballot);
    const poll = mock.method(StrictReplicas.prototype, "poll", () => new Promise(() => {}));

    settler.release(
      record,
      Array.from({ length: 10_000 }, (_, at) => ({ key: `k${at}`, ballot })),
    );
    await sleep(15_000);
    poll.mock.restore();

    expect(settler.isRunning(record)).to.equal(true);
  });
});
