import type { ImportResult } from "@dnd/api";
import { expect } from "chai";
import { useNode } from "../_test_utils.ts";

const ALL_BYTE_VALUES = Uint8Array.from({ length: 256 }, (_, index) => index);

describe("/export and /import", () => {
  const source = useNode();
  const target = useNode();

  async function postImport(body: string | Buffer): Promise<ImportResult> {
    const response = await target.request("POST /import", { body });
    return JSON.parse(response.body) as ImportResult;
  }

  async function copyPrefix(prefix: string): Promise<ImportResult> {
    const response = await fetch(`http://${source.address}/export?prefix=${prefix}`);
    return postImport(await response.text());
  }

  it("preserves binary values, JSON and newlines", async () => {
    await source.node.put("values/bytes", ALL_BYTE_VALUES, { contentType: "image/png" });
    await source.node.put("values/\n", "line\nend");
    await source.node.put("values/json", { a: [1, "é"] });

    expect(await copyPrefix("values/")).to.deep.equal({ imported: 3, failed: [] });

    expect(await target.node.get("values/bytes")).to.deep.equal(ALL_BYTE_VALUES);
    expect(await target.node.get("values/\n")).to.equal("line\nend");
    expect(await target.node.get("values/json")).to.deep.equal({ a: [1, "é"] });
  });

  it("preserves the TTL", async () => {
    await source.node.put("session/1", 1, { ttlMs: 600_000 });

    await copyPrefix("session/");

    const entry = await target.node.entry("session/1");
    expect(entry?.expiresAt).to.be.greaterThan(Date.now());
  });

  it("reports invalid lines by number, and imports the others", async () => {
    const lines = [
      Buffer.from('{"key":"first","value":"1"}'),
      Buffer.from(""),
      Buffer.from("not JSON"),
      Buffer.from('{"key":"","value":""}'),
      Buffer.alloc(25 * 1024 * 1024, "x"),
      Buffer.from('{"key":"latin1","value":"grüße"}', "latin1"),
      Buffer.from('{"key":"last","value":"2"}'),
    ];
    const body = Buffer.concat(lines.flatMap((line) => [line, Buffer.from("\n")]));

    const { imported, failed } = await postImport(body);

    expect(imported).to.equal(2);
    expect(failed.map(({ line, code }) => ({ line, code }))).to.deep.equal([
      { line: 3, code: "invalid-json" },
      { line: 4, code: "invalid-json" },
      { line: 5, code: "invalid-json" },
      { line: 6, code: "invalid-json" },
    ]);
  });

  it("lists the first 1,000 failed lines and counts the rest", async () => {
    const { failed, omittedFailures } = await postImport("x\n".repeat(1200));

    expect(failed).to.have.length(1000);
    expect(omittedFailures).to.equal(200);
  });
});
