import { mock } from "node:test";
import { sleep } from "@dnd/async";
import { recordKey } from "@dnd/protocol";
import { nextVersion } from "@dnd/store/replica";
import { expect } from "chai";
import { StaticCluster } from "../_test_utils.ts";
import { StrictReplicas } from "../coordinator/strict_replicas.ts";
import { MIN_SHRINK_BYTES } from "../paxos/shrinking.ts";
import { ProposalShrinker } from "./shrinker.ts";

describe("ProposalShrinker", () => {
  it("retries only once a second while it cannot rule out a pin", async () => {
    await using cluster = await StaticCluster.create(1);
    const node = cluster.node(0);
    const { clock } = node.map;
    const doAllPlacePins = mock.fn(() => false);
    const replicasFor = (signal: AbortSignal) =>
      new StrictReplicas(node, { level: "quorum", signal });
    const shrinker = new ProposalShrinker({ clock, replicasFor, doAllPlacePins });

    const ballot = nextVersion(clock.now());
    shrinker.shrinkRecord({ record: recordKey(0, ballot), ballot, receipts: [] }, MIN_SHRINK_BYTES);
    await sleep(2_500);
    shrinker.close();

    expect(doAllPlacePins.mock.callCount()).to.equal(3);
  });
});
