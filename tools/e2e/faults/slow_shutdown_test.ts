import { once } from "node:events";
import { request } from "node:http";
import { startCluster } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";

describe("A graceful shutdown", function () {
  const { define } = useNodeProcesses(this);
  // This profile waits longest for peers to acknowledge the shutdown.
  const node = define("node", { flags: ["--profile=wan"] });
  const peer = define("peer");

  it("exits with 0 although both a client and a peer use up their time limits", async () => {
    await startCluster([node, peer]);

    const stalledUpload = request(`${node.url}/kv/key`, {
      method: "PUT",
      headers: { "content-length": 1, expect: "100-continue" },
    });
    await once(stalledUpload, "continue");
    const disconnected = once(stalledUpload, "error");
    peer.pause();

    expect(await node.stop()).to.equal(0);
    await disconnected;
  });
});
