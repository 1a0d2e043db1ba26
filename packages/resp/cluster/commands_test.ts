import { expect } from "chai";
import { connect, MemoryHost } from "../_test_host.ts";
import { createNode, HIGH, LOW } from "./_test_nodes.ts";
import { buildSlotMap } from "./slot_map.ts";

describe("The cluster commands", () => {
  const [a, b] = ["a".padEnd(40, "0"), "b".padEnd(40, "0")];
  const map = buildSlotMap(LOW, [{ ...HIGH, host: "::1" }]);
  const cases: [command: string, reply: string][] = [
    ["CLUSTER SLOTS", `*1 *3 :0 :16383 *3 $3 ::1 :7000 $40 ${b}`],
    ["CLUSTER SHARDS", `*1 *4 $5 slots *2 :0 :16383 $5 nodes *1 *14 $2 id $40 ${b} $4 port :7000`],
    ["CLUSTER NODES", `${b} ::1:7000@0 master - 0 0 0 connected 0-16383\n${a} a:7000@0 myself,`],
    ["CLUSTER INFO", "cluster_state:ok"],
    ["CLUSTER MYID", a],
    ["CLUSTER KEYSLOT foo", ":12182"],
    ["CLUSTER KEYSLOT }{foo}{bar}", ":12182"],
    ["CLUSTER KEYSLOT foo{}{bar}", ":8363"],
    ["CLUSTER KEYSLOT foo{{bar}}zap", ":4015"],
    ["CLUSTER MEET db4 7000", "`dnd join`"],
    ["CLUSTER FORGET b", "`dnd forget`"],
    ["CLUSTER ADDSLOTSRANGE 0 1", "`dnd ring`"],
    ["READONLY", "+OK"],
    ["SELECT 0", "+OK"],
    ["SELECT 1", "-ERR SELECT is not allowed in cluster mode"],
    ["INFO", "cluster_enabled:1"],
    ["HELLO", "mode $7 cluster"],
  ];
  for (const [command, reply] of cases) {
    it(`answers ${command}`, async () => {
      const host = new MemoryHost();
      host.clusterState = () => ({ status: "up", map });
      expect((await connect(host)(command))[0]).to.include(reply);
    });
  }

  it("hands out no map while the node may be cut off, but still serves keys", async () => {
    const host = new MemoryHost();
    const self = { ...HIGH, seemsAlive: () => false };
    host.clusterState = () => ({ status: "up", map: buildSlotMap(self, [self, LOW]) });
    const [slots, shards, set] = await connect(host)("CLUSTER SLOTS", "CLUSTER SHARDS", "SET a 1");

    expect(slots).to.match(/^-CLUSTERDOWN/);
    expect(shards).to.match(/^-CLUSTERDOWN/);
    expect(set).to.include("+OK");
  });

  it("names the option on the standalone port", async () => {
    for (const reply of await connect(new MemoryHost())("CLUSTER SLOTS", "READONLY")) {
      expect(reply).to.match(/^-ERR .*cluster support disabled.*--redis-cluster-port/);
    }
  });

  it("counts each key on one master, also within a transaction", async () => {
    const host = new MemoryHost();
    const writes = Array.from({ length: 40 }, (_, index) => `SET {tag}${index} 1`);
    await connect(host)(...writes);

    const nodes = [createNode("a"), createNode("b")];
    let total = 0;
    for (const self of nodes) {
      const ownMap = buildSlotMap(self, nodes);
      host.clusterState = () => ({ status: "up", map: ownMap });
      const replies = await connect(host)("MULTI", ...writes.slice(20), "DBSIZE", "EXEC");
      total += Number(replies.at(-1)?.split(":")[1]);
    }
    expect(total).to.equal(40);
  });
});
