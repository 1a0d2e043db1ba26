import { partitionOf } from "@dnd/protocol";
import { expect } from "chai";
import { StaticCluster, type TestNode } from "../_test_utils.ts";
import { ALL_PARTITIONS } from "../placement/partition_set.ts";
import { withdraw } from "./withdrawal.ts";

describe("withdraw", () => {
  let cluster: StaticCluster;
  let newcomer: TestNode;
  let assigned: number[];
  /** A key that only the newcomer has. */
  let key: string;

  beforeEach(async () => {
    cluster = await StaticCluster.create(3);
    newcomer = await cluster.add();
    await cluster.syncRoutingTables();

    assigned = ALL_PARTITIONS.filter((partition) => newcomer.placement.isAssigned(partition));
    newcomer.placement.transition("startBootstrap", assigned);
    await cluster.syncRoutingTables();

    key = "k";
    while (!assigned.includes(partitionOf(key))) {
      key += "k";
    }
    await newcomer.map.set(key, "accepted");
  });
  afterEach(() => cluster[Symbol.asyncDispose]());

  /** How many partitions an established member has registered for the newcomer. */
  const registeredCount = () =>
    cluster.node(0).placement.routingTable.partitionsOf(newcomer.id).size;

  it("hands off accepted writes, then gives up unfinished bootstraps", async () => {
    await withdraw(newcomer, { isNewcomer: false });

    expect(cluster.node(0).map.get(key)).to.equal("accepted");
    expect(registeredCount()).to.equal(0);
  });

  it("undoes a newcomer's finished bootstraps while the previous replicas remain", async () => {
    newcomer.placement.transition("finishBootstrap", assigned);
    await withdraw(newcomer, { isNewcomer: true });

    expect(cluster.node(0).map.get(key)).to.equal("accepted");
    expect(registeredCount()).to.equal(0);
  });

  it("undoes a bootstrap in favour of replicas that have postponed their handoff", async () => {
    cluster.stop(await cluster.add(), await cluster.add());
    newcomer.placement.transition("finishBootstrap", assigned);
    const stillAssigned = assigned.filter((partition) => newcomer.placement.isAssigned(partition));

    await withdraw(newcomer, { isNewcomer: true });

    const { registered } = newcomer.placement.states;
    expect(stillAssigned.filter((partition) => registered.has(partition))).to.deep.equal([]);
  });

  it("keeps a partition that its previous replica has released", async () => {
    newcomer.placement.transition("finishBootstrap", assigned);
    const partition = partitionOf(key);
    for (const { placement } of cluster.nodes) {
      placement.transition("release", placement.isAssigned(partition) ? [] : [partition]);
    }

    // The newcomer's routing table does not show the release yet.
    await withdraw(newcomer, { isNewcomer: true });
    expect(newcomer.placement.states.registered.toArray()).to.deep.equal([partition]);
  });

  it("keeps the in-sync partitions of an established member", async () => {
    newcomer.placement.transition("finishBootstrap", assigned);
    await withdraw(newcomer, { isNewcomer: false });

    expect(registeredCount()).to.equal(assigned.length);
  });

  it("keeps everything if no peer responds", async () => {
    cluster.network.intercept = () => {
      throw new Error("Connection refused");
    };
    await withdraw(newcomer, { isNewcomer: true });

    expect(newcomer.placement.states.registered.size).to.equal(assigned.length);
  });
});
