// The child process that runs one benchmarked server, so that its CPU time can be measured apart
// from the load generator's. servers.ts starts it with a JSON `ServerConfig` as its argument.
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { monitorEventLoopDelay } from "node:perf_hooks";
import process from "node:process";
import { setImmediate } from "node:timers/promises";
import { createNode, type NodeOptions } from "@dnd/server";
import Router from "@koa/router";
import Koa from "koa";
import { preciseNow } from "./measure.ts";
import { VALUE } from "./workload.ts";

/** A dnd node, or the baseline: a Koa application that responds with a constant. */
export type ServerConfig = { type: "node"; options: NodeOptions } | { type: "baseline" };

/** A request from the parent process. The reply is one number. */
export type ControlRequest =
  /** Replies with the CPU time used so far, in microseconds. */
  | { type: "cpu-usage" }
  /** Replies with the longest event-loop stall since the previous such request, in ms. */
  | { type: "longest-stall" }
  /** Decommissions the node, and replies with the time at which it has left. */
  | { type: "leave" }
  /** Replies with the time, in epoch milliseconds, at which the key became readable. */
  | { type: "await-key"; key: string };

async function serveBaseline(): Promise<void> {
  const router = new Router()
    .get("/kv/*key", (ctx) => (ctx.body = VALUE))
    .put("/kv/*key", (ctx) => (ctx.body = "OK"));
  const server = new Koa().use(router.routes()).listen(0, "127.0.0.1");
  await once(server, "listening");

  const { port } = server.address() as AddressInfo;
  process.send?.({ httpAddress: `127.0.0.1:${port}` });
}

async function serveNode(options: NodeOptions): Promise<void> {
  const node = await createNode({ ...options, http: {} });

  async function replyWhenReadable(key: string): Promise<void> {
    while ((await node.get(key)) === undefined) {
      await setImmediate();
    }
    process.send?.(preciseNow());
  }

  process.on("message", (request: ControlRequest) => {
    if (request.type === "await-key") {
      void replyWhenReadable(request.key);
    } else if (request.type === "leave") {
      void node.leave().then(() => process.send?.(preciseNow()));
    }
  });
  process.once("SIGTERM", () => void node.close().then(() => process.exit()));
  process.send?.({ id: node.id, httpAddress: node.httpAddress, gossipAddress: node.gossipAddress });
}

const eventLoopDelay = monitorEventLoopDelay();
eventLoopDelay.enable();

process.on("message", (request: ControlRequest) => {
  if (request.type === "longest-stall") {
    process.send?.(eventLoopDelay.max / 1e6);
    eventLoopDelay.reset();
  } else if (request.type === "cpu-usage") {
    const { user, system } = process.cpuUsage();
    process.send?.(user + system);
  }
});

// Do not outlive a benchmark that was interrupted.
process.on("disconnect", () => process.exit());

const config = JSON.parse(process.argv[2] ?? "") as ServerConfig;
if (config.type === "node") {
  await serveNode(config.options);
} else {
  await serveBaseline();
}
