import { expect } from "chai";
import {
  at,
  put,
  applyOperation,
  blackhole,
  failureOf,
  patiently,
  StaticCluster,
  textEntry,
  textOf,
  read,
} from "../_test_utils.ts";
import { ClientRequest, REJECTIONS } from "../gate/client_request.ts";

describe("applyOperation", () => {
  const touch = { op: "touch", key: "k" } as const;
  let cluster: StaticCluster;
  let roles: ReturnType<StaticCluster["rolesFor"]>;
  let version: string;

  beforeEach(async () => {
    cluster = await StaticCluster.create(5);
    roles = cluster.rolesFor("k");
    const { entry } = await put(roles.first, textEntry("k", "old"), { w: "all", ...patiently() });
    version = entry.version;
  });
  afterEach(() => cluster[Symbol.asyncDispose]());

  it("lets exactly one of several racing conditional writes succeed", async () => {
    const writes = cluster.nodes.map((node) =>
      applyOperation(
        node,
        { op: "put", ...textEntry("k", node.id), ifMatch: version },
        patiently(),
      ),
    );
    const results = await Promise.allSettled(writes);
    expect(results.filter(({ status }) => status === "fulfilled")).to.have.length(1);
  });

  it("does not undo a delete that it could not see", async () => {
    const { second, outsider } = roles;
    await second.map.delete("k");

    cluster.network.update(second.id, { isAlive: false });
    await applyOperation(outsider, touch, patiently());
    cluster.network.update(second.id, { isAlive: true });

    expect(await read(outsider, "k", at("all"))).to.equal(undefined);
  });

  it("builds on a write that has reached only another replica", async () => {
    const { third, outsider } = roles;
    await third.map.set("k", "new");

    const { entry } = await applyOperation(outsider, touch, patiently());
    expect(textOf(entry)).to.equal("new");
  });

  it("does not wait for a slow replica, at any level up to quorum", async () => {
    const { third, outsider } = roles;
    const durationMs = async (w?: "one" | "quorum") => {
      const startedAt = performance.now();
      await applyOperation(outsider, touch, { w, ...patiently() });
      return performance.now() - startedAt;
    };
    // The replica answers other RPCs, so it never counts as silent.
    cluster.network.intercept = ({ to, name }) =>
      to === third.id && name === "Paxos" ? blackhole() : undefined;
    const channel = outsider.rpc.to({ id: third.id, address: third.id, isAlive: true });
    setInterval(() => void channel.call("Read", {}), 50);

    expect(await durationMs("quorum")).to.be.below(50);
    expect(await durationMs("one")).to.be.below(50);
    expect(await durationMs()).to.be.below(50);
  });

  for (const w of [undefined, "prefer-quorum", "one", 1] as const) {
    it(`fails without a majority at the level ${w ?? "that is the default"}`, async () => {
      cluster.stop(roles.second, roles.third);

      const error = await failureOf(applyOperation(roles.first, touch, { w, ...patiently() }));

      expect(error).to.include({ code: "quorum-unavailable", outcome: "not-applied" });
    });
  }

  it("reports a majority as required at the level one", async () => {
    const result = await applyOperation(roles.first, touch, { w: "one", ...patiently() });

    expect(result).to.include({ required: 2 });
  });

  it("leaves an update out of its round if its client has left", async () => {
    const increment = (hasLeft = false) => {
      const client = { hasBackpressure: false, hasLeft: () => hasLeft };
      const options = { ...patiently(), request: new ClientRequest({ client }) };
      return applyOperation(roles.first, { op: "increment", key: "count" }, options);
    };

    const [first, refused, last] = [increment(), increment(true), increment()];

    expect(await failureOf(refused)).to.equal(REJECTIONS["queue-timeout"]);
    expect([textOf((await first).entry), textOf((await last).entry)]).to.deep.equal(["1", "2"]);
  });

  it("does not create a key by touching it", async () => {
    const request = applyOperation(roles.outsider, { op: "touch", key: "absent" }, patiently());
    expect(await failureOf(request)).to.include({ code: "not-found", outcome: "not-applied" });
  });
});
