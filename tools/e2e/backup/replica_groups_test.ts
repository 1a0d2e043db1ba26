import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import type { Item } from "@dnd/client";
import { type NodeProcess, startCluster } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import {
  expectSamples,
  snapshot,
  snapshotError,
  useDirectory,
  writeOldValues,
  writeSamples,
} from "./_test_utils.ts";

describe("Snapshots of two replica groups", function () {
  const { define } = useNodeProcesses(this);
  const directory = useDirectory(this);
  const defineMember = (group: string, index: number) =>
    define(`${group}${index}`, { redis: true, flags: ["--replicas=2", `--group=${group}`] });
  const [red1, red2] = [defineMember("red", 1), defineMember("red", 2)];
  const [blue1, blue2] = [defineMember("blue", 1), defineMember("blue", 2)];
  const sources = [red1, red2, blue1];
  const fileOf = ({ name }: NodeProcess) => join(directory, `${name}.tar`);
  let samples: Item[];

  before(async () => {
    await startCluster([red1, red2, blue1, blue2]);
    await writeOldValues(red1);
    samples = await writeSamples(red1);
    await Promise.all(
      sources.map((node) => snapshot("save", fileOf(node), "--partial", `--url=${node.url}`)),
    );
  });

  it("need --partial, and the error names a member of each group", async () => {
    const message = await snapshotError("save", fileOf(blue2), `--url=${blue2.url}`);

    expect(message).to.match(/--partial.* each of (red\d, blue\d|blue\d, red\d), or/);
    expect(readdirSync(directory)).to.have.lengthOf(sources.length);
  });

  it("are recorded by group, so that an alert can tell which has none", async () => {
    const series = 'dnd_last_backup_timestamp_seconds{kind="snapshot",part="blue"}';

    expect(await blue1.client.metrics()).to.include(`${series} 1`);
    expect(await blue2.client.metrics()).to.include(`${series} 0`);
  });

  it("are not restored while a group is missing, and leave nothing behind", async () => {
    const dataDir = join(directory, "incomplete");

    const message = await snapshotError(
      "restore",
      fileOf(red1),
      fileOf(red2),
      `--data-dir=${dataDir}`,
    );

    expect(message).to.match(/lack \d+ of \d+ partitions/);
    expect(existsSync(dataDir)).to.equal(false);
  });

  it("together restore every write and delete, even if they overlap", async () => {
    const restored = define("restored", { redis: true });

    await snapshot("restore", ...sources.map(fileOf), `--data-dir=${restored.dataDir}`);

    await startCluster([restored]);
    await expectSamples(restored, samples);
  });
});
