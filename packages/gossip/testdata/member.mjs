// Runs a GossipNode in a child process, for tests.
//
// Arguments: the URL of the package's entry point, and the node's options as JSON.
// To the parent: the messages that ChildMessage in _test_utils.ts describes.
// From the parent: { blockMs }, which blocks the main thread for that long.
import process from "node:process";

const [packageUrl, optionsJson] = process.argv.slice(2);
const { GossipNode } = await import(packageUrl);

const gossip = new GossipNode(JSON.parse(optionsJson));
gossip.on("change", ({ name, state }) => process.send({ type: "change", name, state }));
process.on("message", ({ blockMs }) => {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, blockMs);
});

await gossip.start();
process.send({ type: "started", address: gossip.address });
