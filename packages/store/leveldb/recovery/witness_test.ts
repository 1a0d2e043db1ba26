import { once } from "node:events";
import { readdirSync, readFileSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { expect } from "chai";
import { copyStore, openRawLevel, untilWitnessed } from "../../_test_damage.ts";
import { createDirectory } from "../../_test_utils.ts";
import { WITNESS_FILE, WitnessFile } from "../../directory/witness_file.ts";
import { VersionedMap } from "../../versioned_map.ts";
import type { Level } from "../level.ts";
import { Witness } from "./witness.ts";

/** Removes the end of the last commit, and returns the name of the log. */
function tearLastCommit(directory: string): string {
  const [log = ""] = readdirSync(directory).filter((name) => name.endsWith(".log"));
  truncateSync(join(directory, log), statSync(join(directory, log)).size - 1);
  return log;
}

describe("The witness", () => {
  let directory: string;
  beforeEach(() => {
    directory = createDirectory();
  });

  it("accepts a torn commit that was not acknowledged", async () => {
    await using map = await VersionedMap.open(directory);
    await map.set("acknowledged", 1);
    await untilWitnessed(map, directory);
    const witness = readFileSync(join(directory, WITNESS_FILE));
    await map.set("torn", 1);

    const crashed = copyStore(directory);
    writeFileSync(join(crashed, WITNESS_FILE), witness);
    tearLastCommit(crashed);
    await using reopened = await VersionedMap.open(crashed);

    expect(reopened.dataLoss).to.equal(undefined);
    expect(reopened.witness.position.id).to.equal(map.witness.position.id);
  });

  it("finds a loss again after a crash in the reopen that first found it", async () => {
    await using emptyLevel = openRawLevel(createDirectory()) as unknown as Level & AsyncDisposable;
    const file = await WitnessFile.open(directory);
    const witness = new Witness(file);
    await emptyLevel.open();
    await witness.start({ isFlushed: true });
    witness.recordCommit();
    const loss = await witness.check(emptyLevel);
    // The commit's background write is due within this time.
    await setTimeout(100);

    const restarted = new Witness(file);
    await restarted.load();
    await file.close();

    expect(loss).to.include({ cause: "corruption" });
    expect(await restarted.check(emptyLevel)).to.deep.equal(loss);
  });

  it("warns about a lost commit if nothing listens, and keeps the log", async () => {
    await using map = await VersionedMap.open(directory);
    await map.set("acknowledged", 1);
    await untilWitnessed(map, directory);

    const crashed = copyStore(directory);
    const log = tearLastCommit(crashed);
    await using reopened = await VersionedMap.open(crashed);
    const [warning] = (await once(process, "warning")) as Error[];

    expect(warning).to.include({ code: "DND_DATA_LOSS" });
    expect(reopened.witness.position.id).not.to.equal(map.witness.position.id);
    expect(readdirSync(join(crashed, "lost"))).to.include(log);
  });

  it("distrusts a map without fsync only if it was not closed", async () => {
    const map = await VersionedMap.open(directory, { sync: false });
    await map.set("user1", "Jack");
    const crashed = copyStore(directory);
    await map.close();

    await using closed = await VersionedMap.open(directory);
    await using unclosed = await VersionedMap.open(crashed);

    expect(closed.dataLoss).to.equal(undefined);
    expect(unclosed.dataLoss?.cause).to.equal("unflushed");
    expect(unclosed.witness.position.id).not.to.equal(map.witness.position.id);
    expect(readdirSync(crashed)).not.to.include("lost");
  });

  it("keeps the log of a map without fsync if commits are missing", async () => {
    await using map = await VersionedMap.open(directory, { sync: false });
    await map.set("user1", "Jack");
    await untilWitnessed(map, directory);

    const crashed = copyStore(directory);
    const log = tearLastCommit(crashed);
    await using reopened = await VersionedMap.open(crashed);

    expect(reopened.dataLoss).to.include({ cause: "unflushed", lacksCommits: true });
    expect(readdirSync(join(crashed, "lost"))).to.include(log);
  });

  it("accepts a power failure during the first open", async () => {
    await (await VersionedMap.open(directory)).close();
    const names = readdirSync(directory).filter((name) => /^MANIFEST|^witness$|\.log$/.test(name));
    for (const name of names) {
      truncateSync(join(directory, name));
    }

    await using reopened = await VersionedMap.open(directory);

    expect(reopened.dataLoss).to.equal(undefined);
  });
});
