import { spawnSync } from "node:child_process";
import { expect } from "chai";
import { createNode } from "../../node/create_node.ts";
import type { DndNode } from "../../node/dnd_node.ts";
import { type CommandResult, runDnd, spawnDnd } from "../_test_utils.ts";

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

describe("dnd import of a list with values", () => {
  let source: DndNode;
  let target: DndNode;

  before(async () => {
    [source, target] = await Promise.all([
      createNode({ ephemeral: true, http: {} }),
      createNode({ ephemeral: true, http: {} }),
    ]);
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

  const toLines = (items: unknown[]) => items.map((item) => JSON.stringify(item)).join("\n");
  const lineForms: Record<string, () => Promise<string>> = {
    "the items of a page": async () => `\uFEFF\n${toLines((await fetchPage()).items)}`,
    "the output of dnd ls": async () =>
      (await runDnd("ls", "--values", "--json", "--url", String(source.httpAddress))).stdout,
  };

  for (const [name, getText] of Object.entries(lineForms)) {
    it(`copies the values, types and TTLs from ${name}`, async () => {
      expect(await importText(await getText())).to.include({ exitCode: 0, stderr: "" });
      expect(await contentsOf(target)).to.deep.equal(await contentsOf(source));
    });
  }

  const entries = ["a", "b"].map((name) => ({ key: `k/${name}`, value: "1" }));
  const otherForms = {
    "a page": JSON.stringify({ items: entries, prefixes: [] }),
    "indented entries": entries.map((entry) => JSON.stringify(entry, undefined, 2)).join("\n"),
    "an array with an entry on each line": `[\n${toLines(entries).replace("\n", ",\n")}\n]`,
    "an array that is wrapped": `[${toLines(entries).replace("\n", ",\n")}]`,
    "an array of pages": JSON.stringify([{ items: [] }, { items: entries }]),
  };

  for (const [name, text] of Object.entries(otherForms)) {
    it(`refuses ${name}, and shows a jq command that converts it`, async function () {
      const { exitCode, stderr } = await importText(text);
      expect(exitCode).to.equal(2);
      expect(await contentsOf(target)).to.deep.equal([]);

      const [, filter = ""] = /jq -c '(.+)'/.exec(stderr) ?? expect.fail(stderr);
      const jq = spawnSync("jq", ["-c", filter], { input: text, encoding: "utf8" });
      if (jq.error !== undefined) {
        console.log("skipped: this test needs jq");
        this.skip();
      }
      expect(jq.stdout.trimEnd()).to.equal(toLines(entries));
    });
  }

  it("reports a malformed line after the first, and imports the others", async () => {
    const { exitCode, stderr } = await importText(toLines(entries).replace("\n", "\n{\n"));

    expect(exitCode).to.equal(1);
    expect(stderr).to.include("line 2:");
    expect(await contentsOf(target)).to.have.length(2);
  });

  it("names the typo of a later line, at its position in that line", async () => {
    const typos = ['{"key":"k/c","value":"1",}', '{"value":"a long text","key" "k/d"}'];
    const { stderr } = await importText([toLines(entries), ...typos].join("\n"));

    expect(stderr).to.match(/^line 3: .*trailing comma.*\nline 4: .*position 29/);
  });

  it("fails the entries of a list without values", async () => {
    const { exitCode, stderr } = await importText(toLines((await fetchPage("limit=1")).items));

    expect(exitCode).to.equal(1);
    expect(stderr).to.include("values=true");
  });

  it("reads an expiry time in every notation of RFC 3339", async () => {
    const times = [
      "2029-03-04T10:00:00+00:00",
      "2029-03-04t10:00:00z",
      "2029-03-04T08:30:00-0130",
      "2029-03-04 11:00:00+01",
      "2029-03-04 11:30:00.000000+01:30",
    ];
    await importText(
      toLines(times.map((expires) => ({ key: `k/${expires}`, value: "1", expires }))),
    );

    const { items } = await target.list();
    expect(items).to.have.length(times.length);
    items.forEach(({ expiresAt }) =>
      expect(expiresAt).to.be.closeTo(Date.UTC(2029, 2, 4, 10), 1000),
    );
  });

  it("refuses an expiry time without a zone", async () => {
    const { stderr } = await importText(
      '{"key":"k/0","value":"1","expires":"2029-03-04T10:00:00"}',
    );

    expect(stderr).to.include("zone");
  });

  it("reports expired entries as skipped", async () => {
    // The client needs two requests for this many lines.
    const line = '{"key":"k/0","value":"1","expires":"2020-01-01T00:00:00Z"}\n';
    const { stdout } = await importText(line.repeat(1001));

    expect(stdout).to.equal("Imported 0 entries; skipped 1001 that had expired\n");
  });
});
