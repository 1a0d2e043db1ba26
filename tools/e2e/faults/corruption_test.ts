import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { cp, readdir, readFile, rm, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import {
  type NodeProcess,
  startCluster,
  storePath,
  waitUntil,
  waitUntilSettled,
} from "@dnd/harness";
import { VersionedMap } from "@dnd/store";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import {
  expectKeys,
  generateKeys,
  outlastWitnessLag,
  populate,
  readinessIssues,
  scrapeMetrics,
} from "../support/steps.ts";

const KEYS = generateKeys(30);

/** Flips a bit in the middle of LevelDB's log, which makes it skip the records that follow. */
async function damageLog({ dataDir }: NodeProcess): Promise<void> {
  const names = await readdir(storePath(dataDir));
  const file = join(storePath(dataDir), names.find((name) => name.endsWith(".log")) ?? "");
  const bytes = await readFile(file);
  const middle = Math.floor(bytes.length / 2);
  await writeFile(file, bytes.fill(bytes.readUInt8(middle) ^ 1, middle, middle + 1));
}

async function corruptionCount({ client }: NodeProcess): Promise<number | undefined> {
  return (await scrapeMetrics(client))["dnd_store_corruptions_total"];
}

describe("A replica that has lost writes which only one other replica has", function () {
  const { define } = useNodeProcesses(this);
  const damaged = define("damaged", { flags: ["--log-level=silent"] });
  const upToDate = define("up-to-date");
  const outdated = define("outdated");
  const nodes = [damaged, upToDate, outdated];
  const copy = `${damaged.dataDir}-copy`;

  before(() => startCluster(nodes));

  const losses: Record<string, () => Promise<void>> = {
    "through a damaged log": () => damageLog(damaged),
    "by being restored from a copy, as the operations guide describes": async () => {
      await rm(damaged.dataDir, { recursive: true });
      await cp(copy, damaged.dataDir, { recursive: true });
      await rm(join(damaged.dataDir, "placement.pb"));
    },
  };

  for (const [value, lose] of Object.entries(losses)) {
    it(`stays out of quorums until it has restored what it lost ${value}`, async () => {
      await Promise.all([damaged.stop(), outdated.stop()]);
      await rm(copy, { recursive: true, force: true });
      await cp(damaged.dataDir, copy, { recursive: true });
      await damaged.start();
      for (const key of KEYS) {
        await damaged.client.put(key, value, { w: "quorum" });
      }
      await outlastWitnessLag();
      await Promise.all([damaged.kill(), upToDate.kill()]);

      await lose();
      await Promise.all([damaged.start(), outdated.start()]);
      const lastKey = KEYS.at(-1) ?? "";
      for (const { url } of [damaged, outdated]) {
        const { status } = await fetch(`${url}/kv/${lastKey}?r=quorum&timeout=1s`);
        expect(status).to.be.oneOf([503, 504]);
      }

      await upToDate.start();
      await waitUntilSettled(nodes);
      expect(await damaged.client.get(lastKey, { r: "one" })).to.equal(value);
      expect(await readinessIssues(damaged)).not.to.include("data-loss");
    });
  }

  it("refuses quorums without node.json, until it has joined again", async () => {
    await damaged.stop();
    await rm(join(damaged.dataDir, "node.json"));
    await Promise.all([upToDate.stop(), outdated.stop()]);

    await damaged.start();
    const { status } = await fetch(`${damaged.url}/kv/key0?r=quorum&timeout=1s`);
    expect(status).to.be.oneOf([503, 504]);

    await Promise.all([damaged.stop(), upToDate.start(), outdated.start()]);
    await damaged.start([upToDate]);
    await waitUntilSettled(nodes);
    await expectKeys([damaged], KEYS);
  });
});

describe("A replica with a table that becomes unreadable", function () {
  const { define } = useNodeProcesses(this);
  const damaged = define("damaged", { flags: ["--log-level=silent"] });
  const nodes = [damaged, define("second"), define("third")];

  it("is ended by SIGBUS, and restores itself at its next start", async () => {
    await startCluster(nodes);
    // The cache keeps no value of this size, so each read needs the table.
    const values = KEYS.map(() => randomBytes(20_000));
    await Promise.all(KEYS.map((key, at) => damaged.client.put(key, values[at], { w: "all" })));
    // A start moves the log into a table, which LevelDB maps into memory when it reads it.
    await damaged.stop();
    await damaged.start();
    await waitUntilSettled(nodes);
    const readAll = () => Promise.all(KEYS.map((key) => damaged.client.get(key, { r: "one" })));
    await readAll();

    // Like a bad sector, this makes the kernel unable to supply a mapped page.
    const directory = storePath(damaged.dataDir);
    for (const name of (await readdir(directory)).filter((each) => each.endsWith(".ldb"))) {
      await truncate(join(directory, name), 4096);
    }
    await Promise.allSettled([readAll()]);
    await waitUntil("the node has ended", () => !damaged.isRunning);
    expect(damaged.exitSignal).to.equal("SIGBUS");

    await damaged.start();
    await waitUntilSettled(nodes);
    await Promise.all(nodes.slice(1).map((node) => node.kill()));
    expect(await readAll()).to.deep.equal(values);
  });
});

describe("A standalone node", function () {
  const { define } = useNodeProcesses(this);

  it("reports a loss across restarts, until its report is deleted", async () => {
    const node = define("damaged", { flags: ["--log-level=silent"] });
    await startCluster([node]);
    await populate(node, KEYS);
    await node.stop();
    await damageLog(node);

    await node.start();
    await waitUntil("the loss is reported", () => existsSync(join(node.dataDir, "DATA-LOSS")));
    await node.kill();
    await startCluster([node]);

    const { issues = [] } = await node.client.readiness();
    expect(issues[0]?.message).to.include("DATA-LOSS").and.not.to.include(node.dataDir);
    await rm(join(node.dataDir, "DATA-LOSS"));
    expect(await readinessIssues(node)).to.deep.equal([]);
  });

  it("raises no alarm after being killed with --durability async", async () => {
    const node = define("async", { flags: ["--durability=async"] });
    await startCluster([node]);
    await populate(node, KEYS);
    await node.kill();

    // The store takes a new id in a run that does not get as far as saving placement.pb.
    await (await VersionedMap.open(storePath(node.dataDir))).close();
    await startCluster([node]);

    await expectKeys([node], KEYS);
    expect(await readinessIssues(node)).to.deep.equal([]);
    expect(await corruptionCount(node)).to.equal(0);
  });
});
