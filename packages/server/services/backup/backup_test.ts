import { rejects } from "node:assert/strict";
import { existsSync, mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { AdminApi, ExportLine } from "@dnd/api";
import { createClient } from "@dnd/client";
import { expect } from "chai";
import { generateKeys, TEST_TIMEOUT_MS, waitUntil } from "../../_test_utils.ts";
import { runDnd, startStubServer, useTemporaryDirectory } from "../../cli/_test_utils.ts";
import { createNode } from "../../node/create_node.ts";
import type { DndNode } from "../../node/dnd_node.ts";

/** More keys than fit on one page. */
const KEYS = generateKeys(1100);

const lineFor = (key: string) => JSON.stringify({ key, value: "1" });

async function keysOf(lines: AsyncIterable<ExportLine>): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of lines) {
    keys.push(key);
  }
  return keys;
}

describe("backup and restore without a quorum", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const directory = useTemporaryDirectory();
  let node: DndNode;
  let url: string;
  /** An export that has read its first page while there was a quorum. */
  let startedExport: AsyncIterableIterator<ExportLine>;

  before(async () => {
    const start = (seeds: string[]) => {
      const dataDir = mkdtempSync(join(directory(), "node-"));
      return createNode({ profile: "local", port: 0, http: {}, dataDir, seeds });
    };
    node = await start([]);
    url = `http://${node.httpAddress}`;
    await using peer = await start([node.gossipAddress]);
    await waitUntil("both nodes are in sync", async () => {
      const { members, partitions } = await peer.ring();
      return members.filter(({ inSync }) => inSync === partitions).length === 2;
    });

    await node.import(KEYS.map(lineFor));
    startedExport = node.export();
    await startedExport.next();
  });

  after(() => node.close());

  it("fails an export that loses its quorum midway", async () => {
    const error = await keysOf(startedExport).catch((error: unknown) => error);
    expect(error).to.include({ code: "quorum-unavailable" });
  });

  it("reports why a node has interrupted its response", async () => {
    await using server = await startStubServer((_request, response) => {
      const failure = { dnd: "error", code: "quorum-unavailable", detail: "Try r=one" };
      response.write(`${lineFor("first")}\n${JSON.stringify(failure)}\n`);
    });
    const lines = createClient({ urls: [`http://${server.address}`] }).export();
    await lines.next();
    await server.close();

    expect(await keysOf(lines).catch(String)).to.include("r=one");
  });

  const apis: Record<string, () => AdminApi> = {
    embedded: () => node,
    client: () => createClient({ urls: [url] }),
  };
  for (const [name, api] of Object.entries(apis)) {
    it(`exports only with r=one (${name})`, async () => {
      const error = await keysOf(api().export()).catch((error: unknown) => error);
      expect(error).to.include({ code: "quorum-unavailable" });
      expect(String(error)).to.include("r=one");

      expect(await keysOf(api().export({ prefix: "key", r: "one" }))).to.deep.equal(KEYS);
    });

    it(`refuses an unknown level for an export (${name})`, async () => {
      const error = await keysOf(api().export({ r: "most" as "one" })).catch(
        (error: unknown) => error,
      );
      expect(error).to.include({ code: "invalid-argument" });
    });

    it(`imports only with w=one (${name})`, async () => {
      const { failed } = await api().import([lineFor(name)]);
      expect(failed[0]).to.include({ code: "quorum-unavailable", outcome: "not-applied" });
      expect(await node.get(name, { r: "one" })).to.equal(undefined);

      expect(await api().import([lineFor(name)], { w: "one" })).to.include({ imported: 1 });
    });
  }

  it("needs --consistency one for dnd export", async () => {
    const file = join(directory(), "export.ndjson");
    expect(await runDnd("export", file, "--url", url)).to.include({ exitCode: 1 });
    expect(existsSync(file)).to.equal(false);

    expect(await runDnd("export", file, "--url", url, "--consistency=one")).to.include({
      exitCode: 0,
    });
  });

  it("needs --consistency one for dnd import", async () => {
    const file = join(directory(), "import.ndjson");
    writeFileSync(file, lineFor("cli"));

    expect(await runDnd("import", file, "--url", url)).to.include({ exitCode: 1 });
    expect(await runDnd("import", file, "--url", url, "--consistency=one")).to.include({
      exitCode: 0,
    });
  });

  it("still lists values with dnd ls", async () => {
    expect(await runDnd("ls", "--values", "--url", url)).to.include({ exitCode: 0 });
  });
});

describe("an import that has to wait", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const WAIT_MS = 100;

  async function* slowly(expiresAt: number): AsyncGenerator<string> {
    yield JSON.stringify({ key: "session", value: "1", expiresAt });
    await setTimeout(WAIT_MS);
  }

  it("keeps the exact expiry time", async () => {
    await using node = await createNode({ ephemeral: true });
    const expiresAt = Date.now() + 3_600_000;

    await node.import(slowly(expiresAt));

    expect(await node.entry("session")).to.include({ expiresAt });
  });

  it("skips an entry that expires meanwhile", async () => {
    await using node = await createNode({ ephemeral: true });
    await node.put("session", "current");

    const result = await node.import(slowly(Date.now() + WAIT_MS / 2));

    expect(result).to.deep.equal({ imported: 0, skipped: 1, failed: [] });
    expect(await node.get("session")).to.equal("current");
  });
});

describe("an export that races with ascending keys", function () {
  this.timeout(4 * TEST_TIMEOUT_MS);
  const MAX_KEYS = 50_000;
  const keyAt = (index: number) => `log/${String(index).padStart(6, "0")}`;

  /** Writes one key for each that it reads, so the reader never gains on the writer. */
  async function race(node: DndNode, reader: AdminApi, value: string): Promise<void> {
    let writtenCount = 0;
    const append = (length: number) =>
      node.import(
        Array.from({ length }, () => JSON.stringify({ key: keyAt(writtenCount++), value })),
      );
    await append(4_000);

    let readCount = 0;
    for await (const { key } of reader.export()) {
      expect(key).to.equal(keyAt(readCount++));
      if (readCount % 500 === 0 && writtenCount < MAX_KEYS) {
        await append(500);
      }
    }
  }

  it("fails with the remedy, and skips no entry", async () => {
    await using node = await createNode({ ephemeral: true });

    await rejects(race(node, node, "1"), { code: "timeout", message: /written faster/ });
  });

  it("tells a slow HTTP client the remedy @slow", async () => {
    await using node = await createNode({ ephemeral: true, http: {} });
    const client = createClient({ urls: [`http://${node.httpAddress}`] });
    // The initial keys must not fit in the buffers of the sockets.
    const value = JSON.stringify("x".repeat(8_000));

    await rejects(race(node, client, value), { code: "timeout", message: /written faster/ });
  });
});
