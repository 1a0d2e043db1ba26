import { rejects } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { createReadStream, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type AdminApi, type ExportLine, type ImportResult, serializeExport } from "@dnd/api";
import { createClient } from "@dnd/client";
import { expect } from "chai";
import { createNode } from "../../node/create_node.ts";
import type { DndNode } from "../../node/dnd_node.ts";
import { type CommandResult, runDnd, spawnDnd, useTemporaryDirectory } from "../_test_utils.ts";

/** Characters that decoders drop or replace, or that some readers take for the end of a line. */
const UNUSUAL_TEXT = '\ufeff\u2028\u2029\u0085\r\n\0\x7f\ufffd"\\é€😀 ';

const urlOf = (node: DndNode) => `http://${node.httpAddress}`;
const clientOf = (node: DndNode) => createClient({ urls: [urlOf(node)] });

async function contentsOf(api: AdminApi): Promise<ExportLine[]> {
  const lines: ExportLine[] = [];
  for await (const line of api.export()) {
    lines.push({ ...line, etag: "" });
  }
  return lines;
}

describe("the integrity of an import", () => {
  const directory = useTemporaryDirectory();
  let source: DndNode;
  let target: DndNode;
  let accounts: string;

  function importFile(content: string | Buffer, ...flags: string[]): Promise<CommandResult> {
    const file = join(directory(), "input.ndjson");
    writeFileSync(file, content);
    return runDnd("import", file, "--url", urlOf(target), ...flags);
  }

  function importStream(content: string | Buffer, ...flags: string[]): Promise<CommandResult> {
    const { child, result } = spawnDnd("import", "--url", urlOf(target), ...flags);
    child.stdin.end(content);
    return result;
  }

  /** Each resolves to whether the import has succeeded. */
  const importers: Record<string, (content: string) => Promise<boolean>> = {
    "dnd import <file>": async (content) => (await importFile(content)).exitCode === 0,
    "dnd import": async (content) => (await importStream(content)).exitCode === 0,
    "POST /import": async (body) =>
      (await fetch(`${urlOf(target)}/import`, { method: "POST", body })).ok,
    "Client.import()": (content) => importPieces(clientOf(target), content),
    "DndNode.import()": (content) => importPieces(target, content),
    "Client.import() of a text stream": (content) =>
      succeeds(clientOf(target).import(openAsFile(content, "utf8"))),
    "DndNode.import() of a byte stream": (content) => succeeds(target.import(openAsFile(content))),
  };

  function openAsFile(content: string, encoding?: "utf8"): AsyncIterable<string | Buffer> {
    const file = join(directory(), "input.ndjson");
    writeFileSync(file, content);
    return createReadStream(file, encoding);
  }

  /** Passes several lines at a time, as `serializeExport()` yields them. */
  function importPieces(api: AdminApi, content: string): Promise<boolean> {
    return succeeds(api.import(content.match(/([^\n]*\n){1,3}/g) ?? []));
  }

  function succeeds(importing: Promise<ImportResult>): Promise<boolean> {
    return importing.then(
      ({ failed }) => failed.length === 0,
      () => false,
    );
  }

  before(async () => {
    source = await createNode({ ephemeral: true, http: {} });
    await source.put("account/a/1", "balance=1005");
    await source.put("account/b/1", "balance=7");
    await source.put("number", " 12345678901234567890.10\n", { contentType: "application/json" });
    await source.put("invalid", Buffer.from([0x61, 0xed, 0xa0, 0x80]), {
      contentType: "text/plain",
    });
    await source.put("empty", "", { ttlMs: 3_600_000 });
    for (let index = 0; index < 8; index++) {
      await source.put(`${UNUSUAL_TEXT}${index}`, UNUSUAL_TEXT.repeat(5_000));
      await source.put(`binary/${index}`, randomBytes(200_000));
    }
    accounts = await text(serializeExport(source.export({ prefix: "account/" })));
  });

  after(() => source.close());

  beforeEach(async () => {
    target = await createNode({ ephemeral: true, http: {} });
  });

  afterEach(() => target.close());

  it("starts from the same export, whichever interface writes it", async () => {
    const file = join(directory(), "output.ndjson");
    await runDnd("export", file, "--url", urlOf(source));

    const exports = new Set([
      readFileSync(file, "utf8"),
      (await runDnd("export", "--url", urlOf(source))).stdout,
      await (await fetch(`${urlOf(source)}/export`)).text(),
      await text(serializeExport(clientOf(source).export())),
      await text(serializeExport(source.export())),
    ]);

    expect(exports.size).to.equal(1);
    rmSync(file);
  });

  it("preserves the output of dnd ls --values --json", async () => {
    const { stdout } = await runDnd("ls", "--values", "--json", "--url", urlOf(source));

    expect(await importStream(stdout)).to.include({ exitCode: 0 });
    expect(await contentsOf(target)).to.deep.equal(await contentsOf(source));
  });

  for (const [name, importContent] of Object.entries(importers)) {
    it(`preserves megabytes of unusual bytes through ${name}, despite CRLF`, async () => {
      const content = await text(serializeExport(source.export()));

      expect(await importContent(content.replaceAll("\n", "\r\n"))).to.equal(true);
      expect(await contentsOf(target)).to.deep.equal(await contentsOf(source));
    });

    it(`refuses a flipped bit through ${name}`, async () => {
      expect(await importContent(accounts.replace("=1005", "=9005"))).to.equal(false);
      expect(await contentsOf(target)).to.deep.equal([]);
    });
  }

  it("refuses every flipped bit of an export", async () => {
    const bytes = Buffer.from(accounts.trimEnd());
    for (let bit = 0; bit < 8 * bytes.length; bit++) {
      const damaged = bytes.map((byte, index) =>
        index === bit >> 3 ? byte ^ (1 << (bit % 8)) : byte,
      );

      await rejects(target.import(damaged.toString().split("\n")), { code: "invalid-argument" });
    }
  });

  it("refuses input that is not UTF-8, instead of replacing its bytes", async () => {
    const latin1 = Buffer.from('{"key":"a","value":"1"}\n{"key":"café","value":"1"}\n', "latin1");

    for (const { exitCode, stderr } of [await importFile(latin1), await importStream(latin1)]) {
      expect(exitCode).to.equal(2);
      expect(stderr).to.include("line 2");
    }
    expect(await contentsOf(target)).to.deep.equal([]);
  });

  it("refuses a lone surrogate, instead of replacing it", async () => {
    const lines = ['{"key":"a\ud800","value":"1"}', '{"key":"a","value":"\\"\ud800\\""}'];

    for (const api of [target, clientOf(target)]) {
      expect((await api.import(lines)).failed).to.have.lengthOf(2);
    }
  });

  describe("--prefix", () => {
    it("imports only the matching keys", async () => {
      expect(await importFile(accounts, "--prefix", "account/b")).to.include({ exitCode: 0 });
      expect((await contentsOf(target)).map(({ key }) => key)).to.deep.equal(["account/b/1"]);
    });

    it("still verifies the whole stream", async () => {
      const damaged = accounts.replace("account/b", "account/c");

      expect(await importStream(damaged, "--prefix", "account/b")).to.include({ exitCode: 2 });
    });

    it("refuses an empty prefix, which would overwrite every key", async () => {
      expect(await importFile(accounts, "--prefix", "")).to.include({ exitCode: 2 });
    });
  });

  describe("--dry-run", () => {
    it("predicts the result without writing", async () => {
      const others = ['{"key":"old","value":"1","expiresAt":1}', '{"key":"","value":"1"}', "{"];
      const content = accounts + others.join("\n");

      const dryRun = await importFile(content, "--dry-run", "--json");
      expect(await contentsOf(target)).to.deep.equal([]);
      const real = await importFile(content, "--json");

      expect(dryRun.exitCode).to.equal(1);
      expect(JSON.parse(dryRun.stdout)).to.deep.equal({ ...JSON.parse(real.stdout), dryRun: true });
    });

    it("refuses a damaged export", async () => {
      const damaged = accounts.replace("=1005", "=9005");

      expect(await importStream(damaged, "--dry-run")).to.include({ exitCode: 2 });
    });
  });
});
