import { expect } from "chai";
import { createNode } from "../node/create_node.ts";
import type { DndNode } from "../node/dnd_node.ts";
import { type CommandResult, runDnd, spawnDnd } from "./_test_utils.ts";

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
    "an indented page": async () => JSON.stringify(await fetchPage(), undefined, 2),
    "its items": async () => (await fetchPage()).items.map((i) => JSON.stringify(i)).join("\n"),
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
    const { stdout } = await importText(
      '{"key":"k/0","value":"1","expires":"2020-01-01T00:00:00Z"}',
    );

    expect(stdout).to.equal("Imported 0 entries; skipped 1 that had expired\n");
  });
});
