import { expect } from "chai";
import { connect, MemoryHost } from "../_test_host.ts";
import { LOW } from "../cluster/_test_nodes.ts";
import { buildSlotMap } from "../cluster/slot_map.ts";

describe("Commands on all databases", () => {
  it("reach only database 0 on the cluster port", async () => {
    const host = new MemoryHost();
    await connect(host)("SET a 1", "SELECT 1", "SET b 2");
    const map = buildSlotMap(LOW, [LOW]);
    host.clusterState = () => ({ status: "up", map });

    const [info] = await connect(host)("INFO keyspace", "FLUSHALL");

    expect([...host.keyspace.values.keys()]).to.deep.equal(["redis/1/b"]);
    expect(info).to.include("db0:keys=1").and.not.include("db1");
  });
});
