import { rejects } from "node:assert/strict";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { expect } from "chai";
import { createNode } from "../node/create_node.ts";
import { DataDirectory } from "./data_directory.ts";

describe("DataDirectory", () => {
  let root: string;
  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), "dnd-data-test-"));
  });
  afterEach(() => rm(root, { recursive: true, force: true }));

  it("keeps the data of the node that wins a race to create it", async () => {
    const options = { dataDir: join(root, "new", "node") };

    const starts = await Promise.allSettled(Array.from({ length: 5 }, () => createNode(options)));

    expect(starts.filter(({ status }) => status === "fulfilled")).to.have.length(1);
    for (const start of starts) {
      if (start.status === "fulfilled") {
        await start.value.put("key", 1);
        await start.value.close();
      } else {
        expect(start.reason).to.include({ code: "in-use" });
      }
    }

    await using restarted = await createNode(options);
    await restarted.ready();
    expect(await restarted.get("key")).to.equal(1);
  });

  it("survives the failed start of the node that created its parent", async () => {
    const failed = await DataDirectory.open(join(root, "new", "a"));
    const sibling = await DataDirectory.open(join(root, "new", "b"));

    failed.removeIfNew();
    failed.unlock();
    sibling.unlock();

    expect(existsSync(join(root, "new", "a"))).to.equal(false);
    expect(existsSync(join(root, "new", "b"))).to.equal(true);
  });

  it("records the format version in node.json", async () => {
    const node = await createNode({ dataDir: root });
    await node.close();

    const state: unknown = JSON.parse(await readFile(join(root, "node.json"), "utf8"));
    expect(state).to.include({ formatVersion: 3, id: node.id });
  });

  it("is refused if placement.pb cannot be read", async () => {
    await mkdir(join(root, "placement.pb"));

    const message = /placement\.pb is unreadable.*EISDIR/;
    await rejects(createNode({ dataDir: root }), { code: "storage-failed", message });
  });

  it("is refused and left unmodified if its store has another format version", async () => {
    const formatFile = join("map", "FORMAT");
    await mkdir(join(root, "map"));
    await writeFile(join(root, formatFile), "dnd-store 3\n");

    await rejects(createNode({ dataDir: root }), { code: "unsupported-format", message: /export/ });

    expect(await readdir(root, { recursive: true })).to.have.members(["map", formatFile]);
  });

  const earlier = { formatVersion: 2, id: "0123456789abcdef0123456789abcdef", cluster: "dnd" };
  const unusableFiles = [
    {
      title: "has no checksum",
      content: JSON.stringify({ ...earlier, formatVersion: 3 }),
      message: /corrupted/,
    },
    {
      title: "has another format version",
      content: JSON.stringify({ ...earlier, checksum: crc32(JSON.stringify(earlier)) }),
      message: /version 2.*version 3.*dnd export/,
    },
    {
      title: "is corrupted",
      content: '{"formatVersion":1,"id":"01',
      message: /corrupted/,
    },
  ];
  for (const { title, content, message } of unusableFiles) {
    it(`is refused and left unmodified if node.json ${title}`, async () => {
      const file = join(root, "node.json");
      await writeFile(file, content);

      await rejects(createNode({ dataDir: root }), { code: "invalid-argument", message });

      expect(await readdir(root)).to.deep.equal(["node.json"]);
      expect(await readFile(file, "utf8")).to.equal(content);
    });
  }
});
