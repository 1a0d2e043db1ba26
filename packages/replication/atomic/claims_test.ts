import { expect } from "chai";
import { patiently, StaticCluster, textOf } from "../_test_utils.ts";
import type { NodeContext } from "../context.ts";
import { applyOnPrimary } from "./primary.ts";
import { readModifyWrite } from "./read_modify_write.ts";

describe("Claims", () => {
  const increment = { key: "k", increment: { by: 1 } };
  let cluster: StaticCluster;
  let roles: ReturnType<StaticCluster["rolesFor"]>;

  beforeEach(async () => {
    cluster = await StaticCluster.create(5);
    roles = cluster.rolesFor("k");
  });
  afterEach(() => cluster[Symbol.asyncDispose]());

  /** Increments on one replica, like a coordinator that has not replicated the result yet. */
  async function incrementOn(replica: NodeContext): Promise<number> {
    const times = { requestedAt: Date.now(), supersededAfter: Date.now() + 60_000 };

    for (let attempt = 0; attempt < 100; attempt++) {
      const operation = { ...increment, ...times, requiresClaim: true };
      const [result] = await applyOnPrimary(replica, [operation]);
      if (result?.entry !== undefined) {
        return Number(textOf(result.entry));
      }
    }
    return expect.fail("The replica never got the key");
  }

  it("keeps one sequence while all replicas act as the primary", async () => {
    const counts: number[] = [];

    const clients = [roles.first, roles.second, roles.third].map(async (replica) => {
      for (let round = 0; round < 5; round++) {
        counts.push(await incrementOn(replica));
      }
    });
    await Promise.all(clients);

    expect(counts).to.have.members(Array.from({ length: 15 }, (_, index) => index + 1));
  });

  it("passes on the unreplicated results of a primary that stops", async () => {
    const { first, outsider } = roles;
    await incrementOn(first);

    await first.claims.resign();
    cluster.stop(first);

    const { entry } = await readModifyWrite(outsider, increment, { w: "quorum", ...patiently() });
    expect(textOf(entry)).to.equal("2");
  });

  it("refuses a claimant that it does not know as a live replica", async () => {
    const { first, second, outsider } = roles;

    expect(await second.claims.release(["k"], first.id)).to.deep.equal([]);
    expect(await second.claims.release(["k"], outsider.id)).to.deep.equal(["k"]);
  });
});
