import { rejects } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import { expect } from "chai";
import { GENEROUS_TIMEOUT, waitUntil } from "../../_test_utils.ts";
import { createNode } from "../../node/create_node.ts";
import type { DndNode } from "../../node/dnd_node.ts";
import { openArchive, writeArchive } from "../../snapshot/archive.ts";
import { runDnd, runInProcess, spawnDnd, useTemporaryDirectory } from "../_test_utils.ts";

describe("dnd snapshot", () => {
  const root = useTemporaryDirectory();
  let node: DndNode;
  let url: string;
  let file: string;
  let scratch: string;
  let dataDir: string;

  before(async () => {
    node = await createNode({ dataDir: join(root(), "source"), http: {}, replicas: 5 });
    url = `http://${node.httpAddress}`;
    await node.put("user/1", "Jack", { ttlMs: 3_600_000, contentType: "text/x-name" });
    await node.increment("visits");
    // More than the sockets can buffer.
    for (let index = 0; index < 20; index++) {
      await node.put(`ballast/${index}`, randomBytes(1_000_000));
    }

    file = join(root(), "backup.tar");
    const { exitCode, stderr } = await runDnd("snapshot", "save", file, "--url", url);
    expect(exitCode, stderr).to.equal(0);
  });

  after(() => node.close());

  beforeEach(() => {
    scratch = mkdtempSync(join(root(), "test-"));
    dataDir = join(scratch, "new", "data");
  });

  it("saves a private file, and records the time in a metric", async () => {
    expect(statSync(file).mode & 0o077).to.equal(0);
    expect(await node.metrics()).to.include('dnd_last_backup_timestamp_seconds{kind="snapshot"}');
  });

  it("describes a file", async () => {
    const { stdout } = await runDnd("snapshot", "inspect", file, "--json");

    expect(JSON.parse(stdout)).to.nested.include({ complete: true, "snapshots[0].keys": 22 });
  });

  it("restores the entries and the replication factor", async () => {
    const { exitCode, stderr } = await runDnd("snapshot", "restore", file, "--data-dir", dataDir);
    expect(exitCode, stderr).to.equal(0);

    await using restored = await createNode({ dataDir });
    await restored.ready(GENEROUS_TIMEOUT);
    expect(await restored.entry("user/1")).to.deep.equal(await node.entry("user/1"));
    expect(await restored.increment("visits")).to.include({ value: 2 });
    expect(await restored.ring()).to.include({ replicas: 5 });
    expect((await restored.readiness()).issues ?? []).to.deep.equal([]);
  });

  it("frees the snapshot of a reader that vanishes", async () => {
    const snapshots = () => readdirSync(join(root(), "source/map/snapshots"));
    const response = await fetch(`${url}/snapshot`);
    expect(snapshots()).to.have.lengthOf(1);

    await response.body?.cancel();

    await waitUntil("the snapshot is deleted", () => snapshots().length === 0);
  });

  it("leaves an empty directory empty after a damaged file", async () => {
    const bytes = readFileSync(file);
    const damaged = join(scratch, "damaged.tar");
    writeFileSync(damaged, bytes.with(1e6, bytes.readUInt8(1e6) ^ 1));
    mkdirSync(dataDir, { recursive: true });

    expect(await runInProcess(`snapshot restore ${damaged} --data-dir ${dataDir}`)).to.include({
      exitCode: 2,
    });
    expect(readdirSync(dataDir)).to.deep.equal([]);
  });

  it("writes no file outside the store", async () => {
    const { metadata } = await openArchive(Readable.from([readFileSync(file)]), file);
    const files = Readable.from([{ name: "../../../escaped", content: Buffer.alloc(1) }]);
    const forged = join(scratch, "forged.tar");
    await writeFile(forged, writeArchive({ ...metadata, bytes: 1 }, files));

    const { stderr } = await runInProcess(`snapshot restore ${forged} --data-dir ${dataDir}`);

    expect(stderr).to.include("is no part of a store");
    expect(readdirSync(scratch)).to.deep.equal(["forged.tar"]);
  });

  it("refuses a data directory that is in use", async () => {
    const inUse = join(root(), "source");

    expect(await runInProcess(`snapshot restore ${file} --data-dir ${inUse}`)).to.include({
      exitCode: 2,
    });
    expect(readdirSync(inUse)).to.include.members(["map", "node.json"]);
  });

  it("names the right command for the other kind of backup", async () => {
    const exported = join(scratch, "backup.ndjson");
    writeFileSync(exported, await (await fetch(`${url}/export?prefix=user`)).text());
    const posted = await fetch(`${url}/import`, {
      method: "POST",
      body: readFileSync(file).subarray(0, 50_000),
    });

    expect((await runInProcess(`snapshot inspect ${exported}`)).stderr).to.include("dnd import");
    expect((await runInProcess(`import ${file}`)).stderr).to.include("dnd snapshot restore");
    expect(await posted.text()).to.include("dnd snapshot restore");
  });

  async function interruptRestore(signal: NodeJS.Signals): Promise<void> {
    const { child, result } = spawnDnd("snapshot", "restore", "-", "--data-dir", dataDir);
    child.stdin.write(readFileSync(file).subarray(0, 20_000));
    await waitUntil("the restore has begun", () => existsSync(join(dataDir, "map")));
    child.kill(signal);
    await result;
  }

  it("leaves nothing behind after Ctrl-C", async () => {
    await interruptRestore("SIGINT");

    expect(readdirSync(scratch)).to.deep.equal([]);
  });

  it("keeps a node from starting on the remains of a killed restore", async () => {
    await interruptRestore("SIGKILL");

    await rejects(createNode({ dataDir }), /restore/);
  });
});
