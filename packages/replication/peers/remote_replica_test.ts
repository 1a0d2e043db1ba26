import assert from "node:assert/strict";
import { decode, encode } from "@dnd/protocol";
import { createEntry, nextVersion } from "@dnd/store/replica";
import { expect } from "chai";
import {
  at,
  put,
  failureOf,
  patiently,
  StaticCluster,
  textEntry,
  textOf,
  until,
  read,
} from "../_test_utils.ts";
import type { NodeContext } from "../context.ts";
import type { Peer } from "../peer.ts";
import { replicaStatus } from "../replica/replica.ts";
import { PeerTable } from "./peer_table.ts";

/** Returns a peer that gives the same response to every request. */
function replicaAnswering(node: NodeContext, peerId: string, response: Uint8Array) {
  const rpc = new PeerTable({ ...node, transport: () => Promise.resolve(response) });
  return rpc.to(node.placement.findPeer(peerId) as Peer);
}

describe("RemoteReplica", () => {
  let cluster: StaticCluster;
  beforeEach(async () => {
    cluster = await StaticCluster.create(4);
  });
  afterEach(() => cluster[Symbol.asyncDispose]());

  const rpcsTo = (id: string, rpcName: string) =>
    cluster.network.rpcs.filter(({ to, name }) => to === id && name === rpcName);

  it("fetches only the header of a key whose read shares an RPC with that of a value", async () => {
    const { outsider, first } = cluster.rolesFor("key");
    const replica = outsider.rpc.to(outsider.placement.findPeer(first.id) as Peer);

    await Promise.all([replica.read("a", "value"), replica.read("b", "header")]);

    const request = decode("ReadRequest", rpcsTo(first.id, "Read").at(-1)?.body as Uint8Array);
    expect(request).to.deep.include({ lookups: [{ key: "a", version: "" }], headerKeys: ["b"] });
  });

  it("does not take a response that ignores a lookup for the absence of its key", async () => {
    const { outsider, first } = cluster.rolesFor("key");
    const status = replicaStatus(first.placement);
    const replica = replicaAnswering(outsider, first.id, encode("ReadResponse", { status }));

    await assert.rejects(replica.read("key", "value"), /did not answer/);
    await assert.rejects(replica.call("Read", { headerKeys: ["key"] }), /did not answer/);
  });

  it("does not take an empty response for the acknowledgement of a write", async () => {
    const { outsider, first } = cluster.rolesFor("key");
    const replica = replicaAnswering(outsider, first.id, new Uint8Array());

    const entry = { key: "key", version: nextVersion(Date.now()) };
    await assert.rejects(replica.replicate(entry), /did not acknowledge/);
  });

  it("omits the routing digest if the table has changed since a write was queued", async () => {
    const { outsider, first, second } = cluster.rolesFor("key");
    const replica = outsider.rpc.to(outsider.placement.findPeer(first.id) as Peer);
    const entry = createEntry(textEntry("key", "1"), Date.now());

    const writes = [replica.replicate(entry), replica.replicate(entry)];
    outsider.placement.removeMember(second.id);
    await Promise.all(writes);

    const body = rpcsTo(first.id, "Replicate").at(-1)?.body as Uint8Array;
    expect(decode("ReplicateRequest", body).routingDigest).to.equal(undefined);
  });

  it("drops the reads for a slow replica once a quorum has responded, but no write", async () => {
    const { outsider } = cluster.rolesFor("key");
    let resume = () => {};
    const resumed = new Promise<void>((resolve) => (resume = resolve));
    // The slow replica is the one that the coordinator contacts first.
    let slowId: string | undefined;
    cluster.network.intercept = ({ to }) => (to === (slowId ??= to) ? resumed : undefined);

    for (const text of ["1", "2", "3"]) {
      await put(outsider, textEntry("key", text), { w: "quorum", ...patiently() });
      await read(outsider, "key", at("quorum"));
    }
    resume();

    const { first, second, third } = cluster.rolesFor("key");
    await until("the writes arrive", () =>
      [first, second, third].every(({ map }) => textOf(map.entry("key")) === "3"),
    );
    expect(rpcsTo(slowId ?? "", "Read")).to.have.length(1);
  });

  it("resolves fetches of values that have grown as each response arrives", async () => {
    const [reader, holder] = [cluster.node(0), cluster.node(1)];
    const keys = ["a", "b", "c"];
    await Promise.all(keys.map((key) => holder.map.set(key, Buffer.alloc(3_000_000))));
    const replica = reader.rpc.to(reader.placement.findPeer(holder.id) as Peer);

    const rpcCounts = keys.map(async (key) => {
      await replica.fetch({ key, version: "", size: 200_000 }, {});
      return rpcsTo(holder.id, "Read").length;
    });

    expect(await Promise.all(rpcCounts)).to.deep.equal([1, 2, 3]);
    const requested = rpcsTo(holder.id, "Read").map(({ body }) => decode("ReadRequest", body).keys);
    expect(requested).to.deep.equal([["a", "b", "c"], ["b", "c"], ["c"]]);
  });

  it("is sent nothing of a write that the coordinator's full queue refuses", async () => {
    const { first, second } = cluster.rolesFor("key");
    first.map.writer.hasRoomFor = () => false;

    const error = await failureOf(put(first, textEntry("key", "1"), patiently()));

    expect(error).to.include({ code: "too-many-requests", outcome: "not-applied" });
    await first.rpc.to(first.placement.findPeer(second.id) as Peer).awaitPendingWrites();
    expect(rpcsTo(second.id, "Replicate")).to.have.length(0);
  });
});
