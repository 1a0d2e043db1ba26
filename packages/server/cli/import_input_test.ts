import assert from "node:assert/strict";
import { expect } from "chai";
import { createNode } from "../node/create_node.ts";
import type { DndNode } from "../node/dnd_node.ts";
import { type CommandResult, runDnd, spawnDnd } from "./_test_utils.ts";
import { readImportLines } from "./import_input.ts";

const VALUES: [value: string | Uint8Array, contentType: string][] = [
  ['"a string"', "application/json"],
  ["null", "application/json"],
  ['{"value":{"value":[1,2]},"key":"x"}', "application/json"],
  ['{"id":9007199254740993}', "application/json"],
  [JSON.stringify(Array.from({ length: 5000 }, (_, index) => index)), "application/json"],
  ['{"not": "JSON"\n', "text/plain"],
  ["", "text/plain"],
  [Uint8Array.of(0, 255, 10), "image/png"],
];

describe("readImportLines", () => {
  const items = [
    { key: 'a"]},\\', value: { items: [1, {}] } },
    { key: "items", value: [] },
  ];
  const itemLines = items.map((item) => JSON.stringify(item));
  const pages = items.map((item) => ({ prefixes: [], items: [item], watchCursor: "1" }));

  async function read(chunks: Iterable<string>): Promise<string[]> {
    const lines = [];
    for await (const line of readImportLines(chunks)) {
      lines.push(line);
    }
    return lines;
  }

  const forms = { items, pages, "an array": [items], "an array of pages": [pages] };
  for (const [name, documents] of Object.entries(forms)) {
    it(`finds the entries in ${name}, however the text is indented and chunked`, async () => {
      for (const indent of [0, 2]) {
        const text = documents.map((each) => JSON.stringify(each, undefined, indent)).join("\n");

        expect(await read([text])).to.deep.equal(itemLines);
        const windowsLines = await read([...`\uFEFF${text}\n`.replaceAll("\n", "\r\n")]);
        expect(windowsLines.map((line) => line.trim())).to.deep.equal(itemLines);
      }
    });
  }

  it("reads pages without a line feed between them, as curl prints them", async () => {
    expect(await read(pages.map((page) => JSON.stringify(page)))).to.deep.equal(itemLines);
  });

  it("keeps numbers exactly, and repairs no mistake", async () => {
    const lines = await read(['[{\n "value": 9007199254740993\n},7, {"value":[1\n2]}]']);

    expect(lines).to.deep.equal(['{"value":9007199254740993}', "7", '{"value":[1\t2]}']);
  });

  it("passes blank and malformed lines on, so that errors have their line numbers", async () => {
    const lines = ['{"key":"a', "", '{"value": [1, 2]} x', "}", '{"key":'];

    expect(await read([lines.join("\n")])).to.deep.equal(lines);
  });

  it("does not let a damaged line of an export swallow the lines after it", async () => {
    const entry = '{"key":"a","value":1}';
    const lines = [entry, "{", entry, "[1,2", entry, "[INFO] done", entry];

    expect(await read([lines.join("\n")])).to.deep.equal(lines);
  });

  it("yields an entry before its array ends, and rejects an array that never does", async () => {
    const lines = readImportLines([`[${itemLines[0]}`]);

    expect((await lines.next()).value).to.equal(itemLines[0]);
    await assert.rejects(lines.next(), /ends inside a JSON document/);
  });
});

describe("dnd import of a list with values @slow", () => {
  let source: DndNode;
  let target: DndNode;

  before(async () => {
    [source, target] = await Promise.all([createNode({ http: {} }), createNode({ http: {} })]);
    for (const [index, [value, contentType]] of VALUES.entries()) {
      await source.put(`k/${index}`, value, { contentType, ttlMs: index === 0 ? 1e7 : undefined });
    }
  });

  afterEach(() => target.deletePrefix("k/"));
  after(() => Promise.all([source.close(), target.close()]));

  function importText(text: string): Promise<CommandResult> {
    const { child, result } = spawnDnd("import", "--url", String(target.httpAddress));
    child.stdin.end(text);
    return result;
  }

  async function fetchPage(query = "values=true"): Promise<{ items: unknown[] }> {
    const response = await fetch(`http://${source.httpAddress}/kv?${query}`);
    return (await response.json()) as { items: unknown[] };
  }

  async function contentsOf(node: DndNode): Promise<unknown[]> {
    const contents = [];
    for await (const { key, value, contentType, expires } of node.export()) {
      contents.push({ key, value, contentType, hasTtl: expires !== undefined });
    }
    return contents;
  }

  const forms: Record<string, () => Promise<string>> = {
    "a page": async () => JSON.stringify(await fetchPage()),
    "an indented array": async () => JSON.stringify((await fetchPage()).items, undefined, 2),
    "the output of dnd ls": async () =>
      (await runDnd("ls", "--values", "--json", "--url", String(source.httpAddress))).stdout,
  };

  for (const [name, getText] of Object.entries(forms)) {
    it(`copies the values, types and TTLs from ${name}`, async () => {
      expect(await importText(await getText())).to.include({ exitCode: 0, stderr: "" });
      expect(await contentsOf(target)).to.deep.equal(await contentsOf(source));
    });
  }

  it("says that a list has no values, or more pages", async () => {
    const { exitCode, stderr } = await importText(JSON.stringify(await fetchPage("limit=1")));

    expect(exitCode).to.equal(1);
    expect(stderr).to.include("has no value").and.to.include("more pages");
  });

  it("reports expired entries as skipped", async () => {
    // The client needs two requests for this many lines.
    const line = '{"key":"k/0","value":"1","expires":"2020-01-01T00:00:00Z"}\n';
    const { stdout } = await importText(line.repeat(1001));

    expect(stdout).to.equal("Imported 0 entries; skipped 1001 that had expired\n");
  });
});
