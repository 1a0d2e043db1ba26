import { createClient } from "@dnd/client";
import { eventually, type NodeProcess, startCluster, waitUntil } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";

/** Far less than the 35 s after which a connection without heartbeats is given up. */
const FAILOVER_LIMIT_MS = 10_000;

/** Keeps a local copy of all keys, as the guide does. */
function copyFrom(nodes: readonly NodeProcess[]) {
  const client = createClient({ urls: nodes.map(({ url }) => url) });
  const copy = { values: new Map<string, unknown>(), syncs: [] as { degraded?: true }[] };
  const watching = (async () => {
    let next = new Map<string, unknown>();
    for await (const change of client.watch({ values: true, initial: true })) {
      if (change.type === "reset") {
        next = new Map();
      } else if (change.type === "synced") {
        copy.values = next;
        copy.syncs.push(change);
      } else if (change.type === "put") {
        next.set(change.key, change.value);
      } else {
        next.delete(change.key);
      }
    }
  })();
  return Object.assign(copy, {
    async [Symbol.asyncDispose]() {
      await client.close();
      await watching;
    },
  });
}

describe("A watch", function () {
  const { define } = useNodeProcesses(this);
  const nodes = [define("a"), define("b"), define("c")] as const;
  const [a, b, c] = nodes;
  before(() => startCluster(nodes));

  it("leaves a node that hangs, although its client makes no call", async () => {
    // The clients of a process take turns in their homes, so one of them watches each node.
    await using first = copyFrom(nodes);
    await using second = copyFrom(nodes);
    await using third = copyFrom(nodes);
    const copies = [first, second, third];
    await waitUntil("all are synced", () => copies.every(({ syncs }) => syncs.length === 1));

    a.pause();
    try {
      const pausedAt = performance.now();
      await b.client.put("flag", "on");
      await waitUntil("all have the flag", () => copies.every(({ values }) => values.has("flag")));
      expect(performance.now() - pausedAt).to.be.below(FAILOVER_LIMIT_MS);
    } finally {
      a.resume();
    }
  });

  it("lists the keys again once a lone node has found its peers", async () => {
    await a.kill();
    await eventually(() => b.client.put("missed", 1, { w: "quorum" }));
    await Promise.all([b.kill(), c.kill()]);
    await a.start();

    await using copy = copyFrom([a]);
    await waitUntil("it is synced", () => copy.syncs.length > 0);
    expect(copy.syncs[0]).to.include({ degraded: true });

    await Promise.all([b.start(), c.start()]);
    await waitUntil("it has the missed key", () => copy.values.has("missed"));
  });

  it("gives an EventSource no error status while its node restarts", async () => {
    const url = `${a.url}/watch`;
    const statuses = new Set<number>();
    let hasRestarted = false;
    const restart = a
      .stop()
      .then(() => a.start())
      .finally(() => (hasRestarted = true));

    const headers = { accept: "text/event-stream", connection: "close" };
    const isRunning = () => !hasRestarted;
    while (isRunning()) {
      // An EventSource reconnects after a network error.
      const response = await fetch(url, { headers }).catch(() => undefined);
      statuses.add(response?.status ?? 200);
      await response?.body?.cancel();
    }
    await restart;

    expect([...statuses]).to.deep.equal([200]);
  });
});
