import { text } from "node:stream/consumers";
import type { KeyDiagnostics, Ring, RingMember } from "@dnd/api";
import { expect } from "chai";
import { runDnd, runInProcess, startStubNode, startStubServer } from "../_test_utils.ts";

const MEMBER: RingMember = {
  id: "a",
  name: "db1",
  zone: null,
  group: "a",
  weight: 1,
  assigned: 1024,
  inSync: 1024,
  keys: 80,
  diskUsedBytes: 0,
  diskReserveBytes: 0,
  diskAvailableBytes: 0,
  tasks: [],
  cache: null,
  readsPerSecond: 2.5,
  writesPerSecond: 0,
  tombstones: 9,
  purging: 0,
  credentials: null,
  issues: [],
};

const BALANCED_RING: Ring = {
  health: "healthy",
  underReplicatedPartitions: 0,
  unavailablePartitions: 0,
  partitionsWithoutQuorum: 0,
  failureTolerance: 1,
  replicas: 3,
  partitions: 1024,
  pendingPartitions: 0,
  members: [MEMBER],
  purgeHorizon: null,
  owners: [],
};

describe("dnd ring", () => {
  it("reports a ring without pending partitions as balanced", async () => {
    await using node = await startStubNode({ "/ring": BALANCED_RING });

    const { stdout } = await runDnd("ring", "--url", node.address);

    expect(stdout).to.match(/^Placement .*\b3\b.*1024.*\bbalanced/m);
  });

  it("shows the progress of a rebalance and the issue that blocks it", async () => {
    const issues = [{ code: "disk-full", message: "The disk is full" }];
    const members = [MEMBER, { ...MEMBER, id: "b", name: "db2", inSync: 256, keys: 20, issues }];
    await using node = await startStubNode({
      "/ring": { ...BALANCED_RING, pendingPartitions: 768, members },
    });

    const { stdout } = await runDnd("ring", "--url", node.address);

    expect(stdout.split("\n").slice(0, 3)).to.deep.equal([
      "NAME  ZONE  GROUP  WEIGHT  ASSIGNED  IN SYNC  KEYS  TOMBSTONES  READS/S  WRITES/S",
      "db1   -     a      1       100.0%    100.0%   80    9           2.5      0",
      "db2   -     a      1       100.0%    25.0%    20    9           2.5      0",
    ]);
    expect(stdout).to.match(/^Health +healthy/m);
    expect(stdout).to.match(/^Tolerance +1\b/m);
    expect(stdout).to.match(/^Placement .*rebalancing.*768/m);
    expect(stdout).to.match(/^Issues +db2: The disk is full/m);
  });

  it("shows a degraded ring as such, and wraps an issue that all members report", async () => {
    const message = "Cannot replace db4, which is down: 3 reachable members are too few";
    const issues = [{ code: "replacement-blocked", message, member: "d" }];
    const members = ["db1", "db2", "db3"].map((name) => ({ ...MEMBER, name, issues }));
    await using node = await startStubNode({
      "/ring": { ...BALANCED_RING, health: "degraded", underReplicatedPartitions: 768, members },
    });

    const { stdout } = await runDnd("ring", "--url", node.address);

    expect(stdout).to.match(/^Health +degraded.*768/m);
    expect(stdout).not.to.include("balanced");
    expect(stdout.trimEnd().split("\n").slice(-2)).to.deep.equal([
      "Issues     db1 and 2 others: Cannot replace db4, which is down: 3 reachable",
      "           members are too few",
    ]);
  });
});

describe("dnd ring set", () => {
  it("sends the new replication factor", async () => {
    const requests: string[] = [];
    await using server = await startStubServer((request, response) => {
      void text(request).then((body) => {
        requests.push(`${request.url} ${body}`);
        response.end(JSON.stringify({ ok: true }));
      });
    });

    const { exitCode } = await runInProcess(`ring set --replicas all --url ${server.address}`);

    expect(exitCode).to.equal(0);
    expect(requests).to.deep.equal(['/ring {"replicas":"all"}']);
  });
});

describe("dnd explain", () => {
  it("distinguishes a value, a tombstone, an absent key, a lock and an unreachable replica", async () => {
    const diagnostics: KeyDiagnostics = {
      key: "cart",
      partition: 412,
      preferenceList: ["a", "b", "c"],
      replicas: ["a", "b"],
      versions: [
        { node: "a", name: "db1", etag: '"v1"' },
        { node: "b", name: "db2", etag: '"v2"', deleted: true },
        { node: "c", name: "db3", error: "Timed out" },
        { node: "d", name: "db4", transactionLockedAt: "2027-01-05T09:30:00.000Z" },
      ],
      reason: "the key is deleted",
    };
    await using node = await startStubNode({ "/explain/cart": diagnostics });

    const { stdout } = await runDnd("explain", "cart", "--url", node.address);

    expect(stdout.trimEnd().split("\n")).to.deep.equal([
      "NAME  ASSIGNED  IN SYNC  VERSION",
      'db1   yes       yes      "v1"',
      'db2   yes       yes      "v2" (tombstone)',
      "db3   yes       -        unknown (Timed out)",
      "db4   no        no       none, locked by a transaction since 2027-01-05T09:30:00.000Z",
      "",
      "The key is deleted",
    ]);
  });
});
