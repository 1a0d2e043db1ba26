// Preloaded into a node, this keeps its bootstraps from finishing until it receives SIGUSR2.
import process from "node:process";

const url = new URL("rebalance/rebalancer.js", import.meta.resolve("@dnd/replication"));
const { Rebalancer } = (await import(url.href)) as {
  Rebalancer: { prototype: { finishTransfers: () => Promise<boolean> } };
};

const { finishTransfers } = Rebalancer.prototype;
Rebalancer.prototype.finishTransfers = () => Promise.resolve(false);
process.once("SIGUSR2", () => {
  Rebalancer.prototype.finishTransfers = finishTransfers;
});
