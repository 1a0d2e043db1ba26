// The slot maps of a cluster without any load, in which only pings can reveal a silent node.
import { setTimeout } from "node:timers/promises";
import { Cluster, eventually, type NodeProcess, TEST_TIMEOUT_MS } from "@dnd/harness";
import { expect } from "chai";
import { Redis } from "ioredis";

describe("The slot map of an idle cluster @slow", function () {
  this.timeout(TEST_TIMEOUT_MS);
  let cluster: Cluster;
  let victim: NodeProcess;
  let toVictim: Redis;
  let toPeer: Redis;

  const connect = ({ host, redisClusterPort }: NodeProcess) =>
    new Redis(redisClusterPort, host.address, { retryStrategy: () => null });

  async function victimSlotCount(redis: Redis): Promise<number> {
    const ranges = await redis.cluster("SLOTS");
    return ranges
      .filter(([, , master]) => master?.[0] === victim.host.address)
      .reduce((count, [first, last]) => count + last - first + 1, 0);
  }

  const waitForPartitions = (redis: Redis) =>
    eventually(async () => expect(await victimSlotCount(redis)).to.be.above(1));

  beforeEach(async () => {
    cluster = new Cluster({ redisCluster: true, flags: ["--log-level=error"] });
    await cluster.start(3);
    victim = cluster.nodes[0] as NodeProcess;
    toVictim = connect(victim);
    toPeer = connect(cluster.nodes[1] as NodeProcess);
    await Promise.all([toVictim, toPeer].map(waitForPartitions));
    // The first calls of a new process are slow, and would excuse a longer silence.
    await setTimeout(2_000);
  });

  afterEach(async () => {
    toVictim.disconnect();
    toPeer.disconnect();
    victim.resume();
    await cluster.close();
  });

  it("leaves a stuttering node one slot, until it has recovered", async () => {
    victim.pause();
    await eventually(async () => expect(await victimSlotCount(toPeer)).to.be.at.most(1));

    for (let round = 0; round < 5; round++) {
      victim.resume();
      await setTimeout(700);
      expect(await victimSlotCount(toPeer)).to.be.at.most(1);
      victim.pause();
      await setTimeout(1_300);
    }

    victim.resume();
    await waitForPartitions(toPeer);
  });

  it("is served without an error by a node that resumes after its RPCs have timed out", async () => {
    const listNodes = () => toVictim.cluster("NODES");
    // These writes have RPCs in flight when the node stops.
    const writes = Array.from({ length: 500 }, (_, index) => toVictim.mset(`a${index}`, 1, "b", 1));
    await writes[0];
    victim.pause();
    const waiting = listNodes();
    await setTimeout(6_000);
    victim.resume();

    await Promise.allSettled(writes);
    await waiting;
    for (let count = 0; count < 40; count++) {
      expect(
        String(await listNodes())
          .trim()
          .split("\n"),
      ).to.have.lengthOf(3);
      await setTimeout(100);
    }
  });
});
