import type { CredentialStatus, Issue } from "@dnd/api";
import { expect } from "chai";
import { runDnd, runInProcess, startStubNode, type StubServer } from "../_test_utils.ts";

const CATCHING_UP: Issue = { code: "catching-up", message: "Catching up" };
const DISK_STALLED: Issue = { code: "disk-stalled", message: "The disk is stalled" };
const DISK_FULL: Issue = { code: "disk-full", message: "The disk is full" };

const COPY = { kind: "copy", done: 500, total: 2000, etaMs: 180_000 };

const CACHE = {
  sizeBytes: 27e6,
  limitBytes: 2 ** 25,
  full: true,
  hitRatio: 0.13,
  largeMissRatio: 0.05,
};

const CREDENTIALS: CredentialStatus = {
  clusterKeys: [
    { fingerprint: "58fb0b459350e976", primary: true },
    { fingerprint: "0c1d2e3f40516273", primary: false },
  ],
  certificateExpires: "2001-02-03T04:05:06.000Z",
  lastReloadFailed: true,
};

/** The responses of db1, which is not ready. Its peer db2 had a full disk, and is dead. */
const RESPONSES = {
  "/health/ready": { ready: false, issues: [CATCHING_UP, DISK_STALLED] },
  "/cluster": {
    cluster: "dnd",
    clusterId: "9b71ff01a73b3793",
    node: "a",
    name: "db1",
    version: "1.2.3",
    keys: 7,
    replacedMembers: [{ id: "c", name: "db3" }],
    members: [
      { id: "a", name: "db1", state: "alive", clockOffsetMs: null },
      { id: "b", name: "db2", state: "dead", stateSince: null, clockOffsetMs: null },
    ],
  },
  "/ring": {
    health: "unavailable",
    partitions: 1024,
    underReplicatedPartitions: 900,
    unavailablePartitions: 61,
    partitionsWithoutQuorum: 500,
    failureTolerance: 0,
    purgeHorizon: Date.UTC(2030, 0, 2, 9),
    members: [
      {
        id: "a",
        name: "db1",
        tombstones: 42,
        issues: [DISK_STALLED],
        credentials: CREDENTIALS,
        tasks: [COPY],
        cache: CACHE,
      },
      { id: "b", name: "db2", issues: [DISK_FULL], credentials: null, tasks: [] },
    ],
  },
};

describe("dnd status", () => {
  let node: StubServer;

  before(async () => {
    node = await startStubNode(RESPONSES);
  });

  after(() => node.close());

  it("does not call a member whose peers are down standalone", async () => {
    const readiness = { ready: true, alone: true };
    const isolated = await startStubNode({ ...RESPONSES, "/health/ready": readiness });
    try {
      const { stdout } = await runDnd("status", "--url", isolated.address);
      expect(stdout).to.include("ready (no live peers)");
    } finally {
      await isolated.close();
    }
  });

  it("leads with the verdict and the remedy, and lists each issue once", async () => {
    const { stdout } = await runDnd("status", "--url", node.address);
    const [verdict, remedy] = stdout.split("\n");

    expect(verdict).to.match(/unavailable.*db2/);
    expect(remedy).to.match(/^What to do +Restart db2/);
    for (const { message } of [CATCHING_UP, DISK_STALLED, DISK_FULL]) {
      expect(stdout.split(message), message).to.have.length(2);
    }
  });

  it("shows the tombstones, the purge horizon and the replaced members that hold it", async () => {
    const { stdout } = await runDnd("status", "--url", node.address);

    expect(stdout).to.match(/42\s+tombstones/);
    expect(stdout).to.match(/^Purge horizon +2030-01-02T09:00.*\n.*db3/m);
  });

  it("shows the cache of each member that reports one", async () => {
    const { stdout } = await runDnd("status", "--url", node.address);

    expect(stdout).to.match(
      /^Cache +db1: 26 of 32 MiB \(full\), 13% hits, 5% of misses above 16 KiB\nPurge/m,
    );
  });

  it("shows the progress of tasks, and the time that remains", async () => {
    const { stdout } = await runDnd("status", "--url", node.address);

    expect(stdout).to.match(/^Tasks +db1: copy.*25%.*2,000 keys.*3 min/m);
  });

  it("shows the credentials of the members that respond", async () => {
    const { stdout } = await runDnd("status", "--url", node.address);

    expect(stdout)
      .to.match(/^Encryption +db1: .*58fb0b459350e976 \(primary\), 0c1d2e3f40516273$/m)
      .and.to.match(/^TLS +db1: .*2001-02-03/m)
      .and.to.match(/^Reload +db1: /m)
      .and.not.to.include("unknown");
  });

  it("leaves out the fields that have nothing to report", async () => {
    const credentials = { clusterKeys: [], certificateExpires: null, lastReloadFailed: false };
    const members = RESPONSES["/ring"].members.map((each) => ({
      ...each,
      credentials,
      issues: [],
      tasks: [],
    }));
    await using quiet = await startStubNode({
      "/health/ready": { ready: true },
      "/cluster": { ...RESPONSES["/cluster"], clusterId: null },
      "/ring": { ...RESPONSES["/ring"], members },
    });

    const { stdout } = await runDnd("status", "--url", quiet.address);

    expect(stdout)
      .to.include("db1")
      .and.not.to.match(/^(Encryption|TLS|Reload|Issues|Tasks|Cluster id)/m);
  });

  it("prints typed issues with --json", async () => {
    const { stdout } = await runDnd("status", "--json", "--url", node.address);

    expect(JSON.parse(stdout)).to.deep.include({
      ready: false,
      health: "unavailable",
      partitionsWithoutQuorum: 500,
      failureTolerance: 0,
      caches: [{ id: "a", name: "db1", ...CACHE }],
      tasks: [{ ...COPY, reportedBy: "a" }],
      credentials: [
        { id: "a", name: "db1", ...CREDENTIALS },
        { id: "b", name: "db2" },
      ],
      issues: [
        { ...CATCHING_UP, reportedBy: "a" },
        { ...DISK_STALLED, reportedBy: "a" },
        { ...DISK_FULL, reportedBy: "b" },
      ],
    });
  });

  it("passes --check only if the cluster is healthy and can lose a member", async () => {
    const check = async (health: string, failureTolerance: number, flags = "--check") => {
      const ring = { ...RESPONSES["/ring"], health, failureTolerance, partitionsWithoutQuorum: 0 };
      await using stub = await startStubNode({ ...RESPONSES, "/ring": ring });
      return (await runInProcess(`status ${flags} --url ${stub.address}`)).exitCode;
    };

    expect(await check("healthy", 1)).to.equal(0);
    expect(await check("healthy", 0)).to.equal(1);
    expect(await check("degraded", 1)).to.equal(1);
    expect(await check("healthy", 1, "--check --ready")).to.equal(1);
  });

  it("exits with 1 for --ready and --check if no node can be reached", async () => {
    for (const flags of ["--ready", "--check", "--ready --check"]) {
      const { exitCode, stderr } = await runInProcess(`status ${flags} --url 127.0.0.1:1`);

      expect(exitCode, flags).to.equal(1);
      expect(stderr, flags).to.include("unreachable");
    }
  });

  it("passes --ready only if every node is ready, and --check if any node confirms it", async () => {
    const ring = { ...RESPONSES["/ring"], health: "healthy", failureTolerance: 1 };
    await using ready = await startStubNode({ "/health/ready": { ready: true }, "/ring": ring });
    const status = (flags: string, other: string) =>
      runInProcess(`status ${flags} --url ${ready.address},${other}`);

    expect(await status("--ready", node.address)).to.deep.equal({
      exitCode: 1,
      stderr: `dnd: http://${node.address} is not ready: Catching up; The disk is stalled\n`,
    });
    expect(await status("--ready --check", "127.0.0.1:1")).to.include({ exitCode: 1 });
    expect(await status("--ready --check", ready.address)).to.include({ exitCode: 0 });
    expect(await status("--check", "127.0.0.1:1")).to.include({ exitCode: 0 });
  });
});
