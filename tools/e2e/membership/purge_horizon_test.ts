import { cpSync, readFileSync, rmSync } from "node:fs";
import {
  eventually,
  DEADLINE_MS,
  type NodeProcess,
  runDnd,
  startCluster,
  waitUntil,
  waitUntilSettled,
} from "@dnd/harness";
import { VersionedMap } from "@dnd/store";
import { expect } from "chai";
import { temporaryPath, useNodeProcesses } from "../support/fixtures.ts";
import {
  expectKeys,
  generateKeys,
  populate,
  quarantineDirectories,
  scrapeMetrics,
} from "../support/steps.ts";

const HOUR_MS = 3_600_000;
const OUTAGE_MS = 7 * HOUR_MS;

// The tests are the steps of one story, and depend on their order.
describe("The purge horizon, seven hours after two of four members went down", function () {
  const { define } = useNodeProcesses(this);
  const logFile = temporaryPath();
  const snapshot = temporaryPath();
  const a = define("a", { flags: ["--replace-after=3s"] });
  const b = define("b");
  const stopped = define("db3", { flags: ["--log-level=warn"], logFile });
  const replaced = define("db4");
  const members = [a, b, stopped];
  const deletedKeys = generateKeys(100);

  const dnd = (...args: string[]) =>
    runDnd(...args, `--url=${b.url}`, `--timeout=${DEADLINE_MS}ms`);
  const holders = async () =>
    (await b.client.metrics()).match(/(?<=^dnd_purge_horizon_held\{member=")\w+/gm) ?? [];
  const tombstones = async () => (await b.client.ring()).members.map((member) => member.tombstones);

  async function expectQuarantine(node: NodeProcess, cluster: NodeProcess[]): Promise<void> {
    await waitUntil(`${node.name} has a quarantine`, () => quarantineDirectories(node).length > 0);
    await waitUntilSettled(cluster);
    await expectKeys(cluster, ["kept"]);

    const copies = (await a.client.ring()).members.reduce((sum, { keys }) => sum + (keys ?? 0), 0);
    expect(copies, "the keys on all replicas").to.equal(3);
  }

  before(async () => {
    await startCluster([...members, replaced]);
    await populate(a, [...deletedKeys, "kept"]);
    await waitUntil(
      "there is a horizon",
      async () => (await b.client.ring()).purgeHorizon !== null,
    );
    await replaced.stop();
    await waitUntilSettled(members);

    // Two members are too few for three replicas, so this one is not replaced.
    await stopped.stop();
    cpSync(stopped.dataDir, snapshot, { recursive: true });
    await Promise.all(deletedKeys.map((key) => a.client.delete(key, { w: "quorum" })));

    await Promise.all([a, b].map((node) => node.stepClock(OUTAGE_MS)));
    stopped.clockOffsetMs = OUTAGE_MS;
    replaced.clockOffsetMs = OUTAGE_MS;
  });

  after(() =>
    [logFile, snapshot].forEach((path) => rmSync(path, { recursive: true, force: true })),
  );

  it("is held by both, which the metrics and the status name", async () => {
    await eventually(async () => expect(await holders()).to.have.members(["db3", "db4"]));

    const metrics = await scrapeMetrics(b.client);
    expect(metrics["dnd_tombstones"]).to.equal(deletedKeys.length);
    expect(metrics["dnd_purge_horizon_age_seconds"]).to.be.above(OUTAGE_MS / 1000);
    const { stdout } = await dnd("status");
    expect(stdout)
      .to.match(/forget\s+db3/)
      .and.to.match(/forget\s+db4/);
  });

  it("is still held by the replaced member once the other has returned", async () => {
    await stopped.start();
    await waitUntilSettled(members);

    await eventually(async () => expect(await holders()).to.deep.equal(["db4"]));
    expect(await tombstones()).to.deep.equal(members.map(() => deletedKeys.length));
    expect(quarantineDirectories(stopped)).to.deep.equal([]);
  });

  it("advances when the replaced member is forgotten", async () => {
    expect(await dnd("forget", "db4")).to.include({ exitCode: 0 });

    await eventually(async () => {
      expect((await b.client.ring()).purgeHorizon).to.be.above(
        Date.now() + OUTAGE_MS - 3 * HOUR_MS,
      );
      expect((await a.client.cluster()).replacedMembers).to.deep.equal([]);
      expect(await holders()).to.deep.equal([]);
    });
  });

  it("has the tombstones purged three hours after the last member received them", async () => {
    replaced.clockOffsetMs = OUTAGE_MS + 3 * HOUR_MS;
    await Promise.all(members.map((node) => node.stepClock(replaced.clockOffsetMs)));

    await eventually(async () => expect(await tombstones()).to.deep.equal([0, 0, 0]));
  });

  it("quarantines a restored copy of a data directory, and says where its entries are", async () => {
    await stopped.stop();
    rmSync(stopped.dataDir, { recursive: true });
    cpSync(snapshot, stopped.dataDir, { recursive: true });
    await stopped.start();

    await expectQuarantine(stopped, members);
    const [directory] = quarantineDirectories(stopped);
    const { events } = await stopped.client.history();
    expect(readFileSync(logFile, "utf8")).to.include(directory);
    expect(events.map(({ message }) => message).join()).to.include("quarantine-");
  });

  it("quarantines the forgotten member when it returns", async () => {
    await replaced.start();

    await expectQuarantine(replaced, [...members, replaced]);
  });

  it("does not keep the quarantined entries from being imported", async () => {
    await using quarantine = await VersionedMap.open(quarantineDirectories(stopped)[0]);
    const lines: string[] = [];
    for await (const { key, value, version } of quarantine.entries()) {
      lines.push(
        JSON.stringify({
          key,
          value: Buffer.from(value).toString("base64"),
          encoding: "base64",
          contentType: "text/plain",
          version,
        }),
      );
    }

    const result = await a.client.import(lines, { w: "all" });

    expect(result).to.deep.equal({ imported: deletedKeys.length + 1, failed: [] });
    await expectKeys(members, ["kept", ...deletedKeys]);
  });
});
