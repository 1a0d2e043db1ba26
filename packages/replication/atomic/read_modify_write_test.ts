import { expect } from "chai";
import {
  blackhole,
  failureOf,
  patiently,
  StaticCluster,
  textEntry,
  textOf,
} from "../_test_utils.ts";
import { read } from "../coordinator/read.ts";
import { write } from "../coordinator/write.ts";
import { readModifyWrite } from "./read_modify_write.ts";

describe("readModifyWrite", () => {
  const touch = { key: "k", touch: {} };
  let cluster: StaticCluster;
  let roles: ReturnType<StaticCluster["rolesFor"]>;
  let version: string;

  beforeEach(async () => {
    cluster = await StaticCluster.create(5);
    roles = cluster.rolesFor("k");
    const { entry } = await write(roles.first, textEntry("k", "old"), { w: "all", ...patiently() });
    version = entry.version;
  });
  afterEach(() => cluster[Symbol.asyncDispose]());

  it("lets exactly one of several racing conditional writes succeed", async () => {
    const writes = cluster.nodes.map((node) =>
      readModifyWrite(
        node,
        { key: "k", replace: textEntry("k", node.id) },
        { ifMatch: version, ...patiently() },
      ),
    );
    const results = await Promise.allSettled(writes);
    expect(results.filter(({ status }) => status === "fulfilled")).to.have.length(1);
  });

  it("does not undo a delete that the primary replica has not seen", async () => {
    const { second, outsider } = roles;
    await second.map.delete("k");

    cluster.network.update(second.id, { isAlive: false });
    await readModifyWrite(outsider, touch, patiently());
    cluster.network.update(second.id, { isAlive: true });

    expect(await read(outsider, "k", { r: "all", ...patiently() })).to.equal(undefined);
  });

  it("builds on a write that has reached only another replica", async () => {
    const { third, outsider } = roles;
    await third.map.set("k", "new");

    const { entry } = await readModifyWrite(outsider, touch, patiently());
    expect(textOf(entry)).to.equal("new");
  });

  it("does not wait for a silent replica that is not the primary", async () => {
    const { third, outsider } = roles;
    cluster.network.intercept = ({ to }) => (to === third.id ? blackhole() : undefined);

    const { entry } = await readModifyWrite(outsider, touch, patiently());
    expect(textOf(entry)).to.equal("old");
  });

  it("fails over to the next replica if the primary is down", async () => {
    const { first, outsider } = roles;
    cluster.stop(first);

    const { entry } = await readModifyWrite(outsider, touch, { ttlMs: 60_000, ...patiently() });
    expect(textOf(entry)).to.equal("old");
    expect(entry.expiresAt).to.be.a("number");
  });

  it("does not resend an operation that the primary may have applied", async () => {
    cluster.network.intercept = ({ name }) => {
      if (name === "Modify") {
        throw new Error("Connection reset");
      }
    };

    const error = await failureOf(readModifyWrite(roles.outsider, touch, patiently()));
    expect(error).to.include({ outcome: "unknown" });
    expect(cluster.network.rpcs.filter(({ name }) => name === "Modify")).to.have.length(1);
  });

  it("does not create a key by touching it", async () => {
    const request = readModifyWrite(roles.outsider, { key: "absent", touch: {} }, patiently());
    expect(await failureOf(request)).to.include({ code: "not-found", outcome: "not-applied" });
  });
});
