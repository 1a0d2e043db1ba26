import { rejects } from "node:assert/strict";
import { Readable } from "node:stream";
import { gzipSync } from "node:zlib";
import { expect } from "chai";
import { type ImportSource, readImportLines } from "./import_source.ts";

const LINES = ['{"key":"é","value":"👋"}', "", '{"key":"b","value":"2"}'];
const FILE = Buffer.from(LINES.join("\n"));

const read = (source: ImportSource) => Array.fromAsync(readImportLines(source));

function piecesOf(file: Buffer, size: number): Buffer[] {
  const count = Math.ceil(file.length / size);
  return Array.from({ length: count }, (_, at) => file.subarray(at * size, (at + 1) * size));
}

describe("readImportLines()", () => {
  it("finds the same lines in a file, wherever its pieces end", async () => {
    for (let size = 1; size <= FILE.length; size++) {
      const pieces = piecesOf(FILE, size);
      const text = Readable.from(pieces, { objectMode: false, highWaterMark: 1 });

      expect(await read(pieces)).to.deep.equal(LINES);
      expect(await read(ReadableStream.from(pieces))).to.deep.equal(LINES);
      expect(await read(text.setEncoding("utf8"))).to.deep.equal(LINES);
    }
  });

  it("joins other strings once one has a line feed", async () => {
    expect(await read(["a\nb", "c", "\nd\n"])).to.deep.equal(["a", "bc", "d"]);
  });

  it("takes strings without line feeds as lines, beside entries", async () => {
    const entry = { key: "c", encoding: "utf8", value: "3", contentType: "text/plain" } as const;

    expect(await read(Readable.from([...LINES, entry]))).to.deep.equal([
      ...LINES,
      JSON.stringify(entry),
    ]);
  });

  it("refuses an empty file, as a failed export leaves, but not an empty list", async () => {
    const file = Readable.from([], { objectMode: false });

    await rejects(read(file), { code: "invalid-argument", message: /empty/ });
    expect(await read([])).to.deep.equal([]);
  });

  it("drops a byte order mark", async () => {
    expect(await read(piecesOf(Buffer.from(`\ufeff${FILE}`), 2))).to.deep.equal(LINES);
  });

  for (const [message, bytes] of [
    [/compressed/, gzipSync(FILE)],
    [/UTF-16/, Buffer.from(`\ufeff${FILE}`, "utf16le")],
    [/line 2 is not valid UTF-8/, Buffer.from("{}\né", "latin1")],
  ] as const) {
    it(`refuses a file with the reason ${message}`, () =>
      rejects(read([bytes]), { code: "invalid-argument", message }));
  }
});
