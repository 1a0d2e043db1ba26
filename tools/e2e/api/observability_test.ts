import { eventually, startCluster } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import { generateKeys, populate, putWithShortTimeout, scrapeMetrics } from "../support/steps.ts";

describe("The health and metrics of three nodes with two replicas", function () {
  const { define } = useNodeProcesses(this);
  const options = { flags: ["--replicas=2", "--replace-after=off"] };
  const [observer, second, third] = [
    define("a", options),
    define("b", options),
    define("c", options),
  ];
  const keys = generateKeys(50);

  before(async () => {
    await startCluster([observer, second, third]);
    await populate(observer, keys);
  });

  it("reports a healthy cluster, and the work of the node", async () => {
    const metrics = await eventually(async () => {
      const scraped = await scrapeMetrics(observer.client);
      expect(scraped).to.include({
        'dnd_cluster_health{state="healthy"}': 1,
        dnd_partitions_under_replicated: 0,
        dnd_peers_unreachable: 0,
        dnd_store_corruptions_total: 0,
      });
      return scraped;
    });

    for (const series of [
      'dnd_rpc_duration_seconds_count{rpc="Replicate"}',
      'dnd_anti_entropy_sessions_total{result="success"}',
      "dnd_anti_entropy_last_success_timestamp_seconds",
      "dnd_store_commit_duration_seconds_count",
      "dnd_store_disk_used_bytes",
      "dnd_store_disk_available_bytes",
      "nodejs_heap_size_used_bytes",
    ]) {
      expect(metrics[series], series).to.be.above(0);
    }
  });

  it("asks no member for its status during a scrape", async () => {
    const series = 'dnd_rpc_duration_seconds_count{rpc="GetStatus"}';
    const before = await scrapeMetrics(observer.client);
    await scrapeMetrics(observer.client);

    expect((await scrapeMetrics(observer.client))[series]).to.equal(before[series]);
  });

  describe("when one node has crashed", () => {
    let affectedKey: string;

    before(async () => {
      const explanations = await Promise.all(keys.map((key) => observer.client.explain(key)));
      const affected = explanations.find(({ preferenceList }) => preferenceList.includes(third.id));
      affectedKey = affected?.key ?? "";
      await third.kill();
    });

    it("is degraded by the partitions of that node", async () => {
      await eventually(async () => {
        const ring = await observer.client.ring();
        const crashed = ring.members.find(({ id }) => id === third.id);

        expect(ring).to.include({
          health: "degraded",
          underReplicatedPartitions: crashed?.assigned,
          unavailablePartitions: 0,
        });
      });
    });

    it("does not explain the missing replica as a pending repair", async () => {
      await eventually(async () => {
        const { reason } = await observer.client.explain(affectedKey);
        expect(reason).to.match(/same version.*1 of 2/);
      });
    });

    it("counts a write that reaches no quorum", async () => {
      await eventually(async () => {
        await putWithShortTimeout(observer, { key: affectedKey, value: "new", w: "quorum" });

        const metrics = await scrapeMetrics(observer.client);
        expect(metrics['dnd_quorum_failures_total{operation="write"}']).to.be.above(0);
      });
    });

    describe("and a second one is paused", () => {
      before(() => second.pause());

      it("is unavailable, while the remaining node stays ready", async () => {
        await eventually(async () => {
          const metrics = await scrapeMetrics(observer.client);

          expect(metrics).to.include({
            'dnd_cluster_health{state="unavailable"}': 1,
            dnd_ready: 1,
          });
          expect(metrics.dnd_partitions_unavailable).to.be.within(1, 1023);
        });
      });
    });
  });
});
