// The simulator covers each rule. This test shows that real files fail as its disks do.
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { VersionedMap } from "@dnd/store";
import { HOUR_MS } from "@dnd/store/replica";
import { expect } from "chai";
import { TestNetwork, until } from "../_test_utils.ts";
import { Replicator } from "../replicator.ts";

describe("a replica that has lost a LevelDB table", () => {
  const network = new TestNetwork();
  const savedPlacements = new Map<string, Uint8Array>();
  let root: string;

  before(() => (root = mkdtempSync(join(tmpdir(), "dnd-test-"))));
  after(() => rmSync(root, { recursive: true }));

  async function start(id: string) {
    const map = await VersionedMap.open(join(root, id));
    const replicator = new Replicator({
      map,
      self: { id },
      replicationFactor: 2,
      peers: () => network.peersOf(id),
      transport: network.transportOf(id),
      savedPlacement: savedPlacements.get(id),
      savePlacement: async (bytes) => void savedPlacements.set(id, bytes),
      quarantineLocation: () => join(root, "quarantine"),
    });
    network.attach(id, {
      handleRpc: replicator.handleRpc,
      membersChanged: () => replicator.membership.membersChanged(),
    });
    return {
      map,
      replicator,
      [Symbol.asyncDispose]: () => replicator.close().then(() => map.close()),
    };
  }

  it("quarantines the deleted value beneath it, and keeps the live one", async () => {
    // Each open turns the writes of the previous run into a table.
    const directory = join(root, "damaged");
    {
      await using map = await VersionedMap.open(directory, { now: () => Date.now() - 5 * HOUR_MS });
      await map.set("deleted", "old");
      await map.set("live", "old");
    }
    {
      await using map = await VersionedMap.open(directory);
      await map.purge([await map.delete("deleted")]);
    }

    await using original = await start("damaged");
    const tables = readdirSync(directory).filter((name) => name.endsWith(".ldb"));
    await original.replicator.membership.found();
    await using peer = await start("peer");
    await peer.replicator.membership.join(original.replicator.membership.routingTable);
    await until("the peer is in sync", () => peer.replicator.status.pendingPartitions === 0);
    await until("there is a horizon", () => original.replicator.status.purgeHorizon !== undefined);
    await original[Symbol.asyncDispose]();

    rmSync(join(directory, tables.sort().at(-1) as string));
    await using damaged = await start("damaged");
    expect(damaged.map.get("deleted")).to.equal("old");
    await until("it is restored", () => damaged.replicator.status.pendingPartitions === 0);

    for (const { map } of [damaged, peer]) {
      expect([map.get("deleted"), map.get("live")]).to.deep.equal([undefined, "old"]);
    }
    await using quarantine = await VersionedMap.open(join(root, "quarantine"));
    expect([quarantine.get("deleted"), quarantine.size]).to.deep.equal(["old", 1]);
  });
});
