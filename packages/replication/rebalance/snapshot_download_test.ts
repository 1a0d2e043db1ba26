import { rejects } from "node:assert/strict";
import { encode, type MessageInput } from "@dnd/protocol";
import { expect } from "chai";
import { StaticCluster } from "../_test_utils.ts";
import { nextChunkBytes, SnapshotDownload } from "./snapshot_download.ts";

describe("nextChunkBytes", () => {
  const links = [
    ["a fast link", 1e9, 2 * 1024 * 1024],
    ["5 Mbit/s", 625_000, 62_500],
    ["a link that hardly moves", 1000, 16 * 1024],
  ] as const;

  for (const [title, bytesPerSecond, expectedBytes] of links) {
    it(`settles at ${expectedBytes} bytes on ${title}`, () => {
      let bytes = 100_000;
      for (let chunk = 0; chunk < 10; chunk++) {
        bytes = nextChunkBytes(bytes, (1000 * bytes) / bytesPerSecond);
      }
      expect(bytes).to.be.closeTo(expectedBytes, 1);
    });
  }
});

describe("SnapshotDownload", () => {
  let cluster: StaticCluster;
  beforeEach(async () => (cluster = await StaticCluster.create(1)));
  afterEach(() => cluster[Symbol.asyncDispose]());

  /** Downloads a snapshot of 100 bytes from a peer that gives the same response to every read. */
  async function downloadFrom(response: MessageInput<"ReadSnapshotResponse">): Promise<void> {
    cluster.network.attach("faulty", {
      membersChanged() {},
      handleRpc: async (name) =>
        name === "OpenSnapshot"
          ? encode("OpenSnapshotResponse", { totalBytes: 100 })
          : encode("ReadSnapshotResponse", response),
    });
    const source = cluster.node(0).rpc.to({ id: "faulty", address: "faulty", isAlive: true });
    const download = new SnapshotDownload(source, new AbortController().signal);
    await download.open();
    for await (const { content } of download.files(() => {})) {
      expect(content).to.have.length(response.fileBytes ?? 0);
    }
  }

  const content = new Uint8Array(30);
  const faults = [
    ["ends early", {}, /100 bytes too early/],
    ["states a huge file", { name: "a", fileBytes: 4e9 }, /too large/],
    ["sends more files than it has announced", { name: "a", fileBytes: 30, content }, /too large/],
    ["makes no progress", { name: "a", fileBytes: 50 }, /stated 50 bytes/],
    ["overruns a file", { name: "a", fileBytes: 50, content }, /stated 50 bytes/],
  ] as const;

  it("repeats a read whose connection has failed", async () => {
    let readCount = 0;
    cluster.network.intercept = ({ name }) => {
      if (name === "ReadSnapshot" && readCount++ === 0) {
        throw new Error("ECONNRESET");
      }
    };
    await rejects(downloadFrom({}), /too early/);
  });

  for (const [title, response, message] of faults) {
    it(`gives up a source that ${title}`, () => rejects(downloadFrom(response), message));
  }
});
