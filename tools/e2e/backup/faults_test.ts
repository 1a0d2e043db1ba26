import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { join } from "node:path";
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import {
  DND_BIN,
  eventually,
  type NodeProcess,
  startCluster,
  storePath,
  waitUntil,
  waitUntilSettled,
} from "@dnd/harness";
import { expect } from "chai";
import { useDisk, useNodeProcesses } from "../support/fixtures.ts";
import { generateKeys, scrapeMetrics } from "../support/steps.ts";
import { snapshot, snapshotError, useDirectory } from "./_test_utils.ts";

const MEGABYTE = 2 ** 20;

function heldSnapshots({ dataDir }: NodeProcess): string[] {
  return readdirSync(join(storePath(dataDir), "snapshots"));
}

function waitUntilReleased(node: NodeProcess): Promise<void> {
  return waitUntil("the node has deleted its snapshot", () => heldSnapshots(node).length === 0);
}

describe("A snapshot that is larger than the buffers of a socket", function () {
  const { define } = useNodeProcesses(this);
  const root = useDirectory(this);
  const node = define("node");

  before(async () => {
    await startCluster([node]);
    for (const key of generateKeys(20)) {
      await node.client.put(key, randomBytes(1_000_000));
    }
  });

  it("leaves nothing on either side after Ctrl-C in the middle of a save", async () => {
    const directory = mkdtempSync(join(root, "interrupted-"));
    // This proxy stalls the response, so that the save cannot finish before the signal.
    await using proxy = createServer((socket) => {
      const upstream = connect(node.httpPort, node.host.address);
      const disconnect = () => upstream.destroy();
      socket.on("error", disconnect).on("close", disconnect).pipe(upstream, { end: false });
      upstream.on("data", (chunk: Buffer) => {
        socket.write(chunk);
        if (upstream.bytesRead > MEGABYTE / 10) {
          upstream.pause();
        }
      });
    });
    await once(proxy.listen(0, "127.0.0.1"), "listening");
    const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;

    const args = [DND_BIN, "snapshot", "save", "backup.tar", `--url=${url}`];
    const save = spawn(process.execPath, args, { cwd: directory, stdio: "ignore" });
    const exited = once(save, "exit");
    try {
      await waitUntil("a part is written", () =>
        readdirSync(directory).some((name) => statSync(join(directory, name)).size > 0),
      );
      expect(readdirSync(directory)).not.to.include("backup.tar");
      expect(heldSnapshots(node)).to.have.lengthOf(1);
    } finally {
      save.kill("SIGINT");
    }

    expect(await exited).to.deep.equal([null, "SIGINT"]);
    expect(readdirSync(directory)).to.deep.equal([]);
    await waitUntilReleased(node);
    expect(await node.client.metrics()).not.to.match(
      /^dnd_last_backup_timestamp_seconds\S* [1-9]/m,
    );
  });

  describe("on a disk that fills up", function () {
    const diskMegabytes = 32;
    const disk = useDisk(this, { type: "tmpfs", megabytes: diskMegabytes });
    const file = join(root, "backup.tar");
    const target = join(disk.path, "target");

    async function expectFullDisk(freeBytes: number, args: string[]): Promise<void> {
      writeFileSync(join(disk.path, "filler"), Buffer.alloc(diskMegabytes * MEGABYTE - freeBytes));

      expect(await snapshotError(...args)).to.include(`${target}: the disk is full`);
      expect(readdirSync(disk.path)).to.deep.equal(["filler"]);
    }

    before(() => snapshot("save", file, `--url=${node.url}`));
    afterEach(() => rmSync(target, { recursive: true, force: true }));

    it("fails to save, and leaves nothing on either side", async () => {
      await expectFullDisk(MEGABYTE, ["save", target, `--url=${node.url}`]);
      await waitUntilReleased(node);
    });

    const freeBytes = {
      "from the start": () => 0,
      "while it extracts the files": () => MEGABYTE,
      "when it opens the store": () => statSync(file).size + MEGABYTE / 8,
    };
    for (const [moment, getFreeBytes] of Object.entries(freeBytes)) {
      it(`fails to restore ${moment}, and leaves nothing behind`, () =>
        expectFullDisk(getFreeBytes(), ["restore", file, `--data-dir=${target}`]));
    }
  });
});

describe("A table that rots on a running node", function () {
  const { define } = useNodeProcesses(this);
  const directory = useDirectory(this);
  const rotten = define("rotten", { flags: ["--log-level=silent"] });
  const nodes = [rotten, define("peer")];
  const values = new Map(generateKeys(50).map((key) => [key, randomBytes(5_000).toString("hex")]));

  before(async () => {
    await startCluster(nodes);
    await Promise.all(
      [...values].map(([key, value]) => rotten.client.put(key, value, { w: "all" })),
    );
    // A restart turns the log into a table.
    await rotten.stop();
    await rotten.start();
    await waitUntilSettled(nodes);
    // The cache loads the keys and then the values. It must not find the damage before the save.
    await eventually(async () => {
      expect((await scrapeMetrics(rotten.client))["dnd_cache_complete_ratio"]).to.equal(1);
    });
    await setTimeout(1_000);

    const store = storePath(rotten.dataDir);
    const [table = ""] = readdirSync(store)
      .filter((name) => name.endsWith(".ldb"))
      .map((name) => join(store, name))
      .sort((a, b) => statSync(b).size - statSync(a).size);
    const bytes = readFileSync(table);
    const middle = Math.floor(bytes.length / 2);
    // Write in place, because LevelDB may have mapped the file into memory.
    writeFileSync(table, bytes.with(middle, bytes.readUInt8(middle) ^ 1), { flag: "r+" });
  });

  it("fails the save, and is then repaired from a peer", async () => {
    const file = join(directory, "backup.tar");

    const message = await snapshotError("save", file, `--url=${rotten.url}`);

    expect(message).to.match(/\d+\.ldb.*Try again once the store has repaired itself/);
    expect(readdirSync(directory)).to.deep.equal([]);

    await eventually(async () => {
      expect((await scrapeMetrics(rotten.client))["dnd_store_corruptions_total"]).to.be.above(0);
    });
    await waitUntilSettled(nodes);
    // This save pulls nothing from the peer, so it shows what the node has repaired by itself.
    await eventually(() => snapshot("save", file, "--consistency=one", `--url=${rotten.url}`));
    await waitUntilReleased(rotten);

    const restored = define("restored");
    await snapshot("restore", file, `--data-dir=${restored.dataDir}`);
    await startCluster([restored]);
    for (const [key, value] of values) {
      expect(await restored.client.get(key), key).to.equal(value);
    }
  });
});
