import { mock } from "node:test";
import { sleep } from "@dnd/async";
import { recordKey } from "@dnd/protocol";
import { nextVersion } from "@dnd/store/replica";
import { expect } from "chai";
import { StaticCluster } from "../_test_utils.ts";
import type { StrictReplicas } from "../coordinator/strict_replicas.ts";
import { MIN_SHRINK_BYTES } from "../paxos/shrinking.ts";
import { ProposalShrinker } from "./shrinker.ts";

describe("ProposalShrinker", () => {
  it("retries only once a second while it cannot rule out a pin", async () => {
    await using cluster = await StaticCluster.create(1);
    const { clock } = cluster.node(0).map;
    const lookUp = mock.fn(() => Promise.reject(new Error("No majority is reachable")));
    const replicasFor = () => ({ lookUp }) as unknown as StrictReplicas;
    const shrinker = new ProposalShrinker({ clock, replicasFor });

    const ballot = nextVersion(clock.now());
    shrinker.shrinkRecord({ record: recordKey(0, ballot), ballot, receipts: [] }, MIN_SHRINK_BYTES);
    await sleep(2_500);
    shrinker.close();

    expect(lookUp.mock.callCount()).to.equal(3);
  });
});
