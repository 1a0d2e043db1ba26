import { DndError } from "@dnd/api";
import { expect } from "chai";
import { connect, MemoryHost } from "../_test_host.ts";
import { LOW } from "../cluster/_test_nodes.ts";
import { buildSlotMap } from "../cluster/slot_map.ts";
import type { FlushRecord } from "../host.ts";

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

  for (const commands of [["FLUSHALL"], ["MULTI", "GET a", "FLUSHALL", "EXEC"]]) {
    it(`record what ${commands.join(", ")} has deleted before a failure`, async () => {
      let deletedCount = 0;
      const outcomes: string[] = [];
      const record: FlushRecord = {
        onDeleted: (count) => void (deletedCount += count),
        end: (outcome) => void outcomes.push(outcome),
      };
      const host = Object.assign(new MemoryHost(), { recordFlush: () => record });
      await connect(host)("MSET a 1 b 2");
      host.keyspace.intercept = (operation) => {
        if (operation.endsWith("/b")) {
          throw new DndError("quorum-unavailable", "No quorum");
        }
      };

      await connect(host)(...commands);

      expect({ deletedCount, outcomes }).to.deep.equal({ deletedCount: 1, outcomes: ["failed"] });
    });
  }
});
