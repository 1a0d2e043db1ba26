// A member of a gossip cluster, in a child process. Its arguments are its name and its seeds.
import process from "node:process";
import { GossipNode } from "@dnd/gossip";

export type ChildMessage =
  { type: "started"; address: string } | { type: "change"; name: string; state: string };

const [name, ...seeds] = process.argv.slice(2);
const gossip = new GossipNode({ name, seeds });
gossip.on("change", ({ name, state }) => process.send?.({ type: "change", name, state }));

await gossip.start();
process.send?.({ type: "started", address: gossip.address });
