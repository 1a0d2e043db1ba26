import { rejects } from "node:assert/strict";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { finished } from "node:stream/promises";
import { setImmediate } from "node:timers/promises";
import { DndError } from "@dnd/api";
import { expect } from "chai";
import tar from "tar-stream";
import { type ArchiveFile, openArchive, writeArchive } from "./archive.ts";
import { serializeMetadata, type SnapshotMetadata } from "./metadata.ts";

const METADATA: SnapshotMetadata = {
  format: 1,
  cluster: "dnd",
  clusterId: "0123456789abcdef",
  node: "db1",
  time: "2027-01-01T03:00:00.000Z",
  consistency: "quorum",
  replicationFactor: 3,
  partitions: [0, 1],
  keys: 1,
  bytes: 4,
};
const LOG: ArchiveFile = { name: "000003.log", content: Buffer.from("rows") };
const INVALID = { code: "invalid-argument" };

function archiveOf(files: ArchiveFile[], metadata = METADATA): Promise<Buffer> {
  return buffer(writeArchive(metadata, Readable.from(files)));
}

async function verify(bytes: Uint8Array): Promise<void> {
  await readToEnd(Readable.from([bytes]));
}

async function readToEnd(chunks: AsyncIterable<Uint8Array>): Promise<void> {
  const archive = await openArchive(chunks, "backup.tar");
  await finished(Readable.from(archive.readFiles()).resume());
}

describe("A snapshot file", () => {
  it("is refused with a flipped bit in any byte but its padding", async () => {
    const bytes = await archiveOf([LOG]);
    await verify(bytes);

    for (const [offset, byte] of bytes.entries()) {
      if (byte > " ".charCodeAt(0)) {
        await rejects(verify(bytes.with(offset, byte ^ 1)), INVALID, `offset ${offset}`);
      }
    }
  });

  it("is refused wherever it is cut off", async () => {
    const bytes = await archiveOf([LOG]);

    for (let length = 0; length < bytes.length; length += 32) {
      await rejects(verify(bytes.subarray(0, length)), INVALID, `length ${length}`);
    }
  });

  it("is refused with two files of one name, despite valid checksums", async () => {
    await rejects(verify(await archiveOf([LOG, LOG], { ...METADATA, bytes: 8 })), INVALID);
  });

  for (const type of ["symlink", "link"] as const) {
    it(`is refused with a ${type}`, async () => {
      const pack = tar.pack();
      pack.entry({ name: "snapshot.json" }, serializeMetadata({ ...METADATA, bytes: 0 }));
      pack.entry({ name: "map/CURRENT", type, linkname: "/etc/passwd" });
      pack.entry({ name: "checksums.json" }, '{"CURRENT":0}');
      pack.finalize();

      await rejects(verify(await buffer(pack as AsyncIterable<Buffer>)), INVALID);
    });
  }

  it("is refused without the files that its metadata describes", async () => {
    await rejects(verify(await archiveOf([])), INVALID);
  });

  it("asks for an upgrade if its format is newer", async () => {
    await rejects(verify(await archiveOf([], { ...METADATA, format: 3 as 1 })), /Upgrade/);
  });

  it("carries the error of its node, although the connection then breaks", async () => {
    async function* files(): AsyncGenerator<ArchiveFile> {
      yield LOG;
      throw new DndError("storage-failed", "A table is damaged");
    }
    async function* response(): AsyncGenerator<Buffer> {
      try {
        yield* writeArchive(METADATA, files());
      } catch {
        throw new DndError("unreachable", "The connection was closed");
      }
    }

    await rejects(readToEnd(response()), { code: "storage-failed" });
  });

  it("reads few files ahead of a stalled reader", async () => {
    let readCount = 0;
    async function* files(): AsyncGenerator<ArchiveFile> {
      while (readCount < 100) {
        yield { name: `${readCount++}.log`, content: Buffer.alloc(100_000) };
      }
    }

    const chunks = writeArchive(METADATA, files());
    await chunks.next();
    await setImmediate();
    await chunks.return();

    expect(readCount).to.be.at.most(2);
  });
});
