// A prefix delete takes many steps. Here, its node stalls between two of them, and some of the keys
// are written again through another node.
import { request } from "node:http";
import { devNull } from "node:os";
import { setTimeout } from "node:timers/promises";
import { type NodeProcess, startCluster, waitUntil, waitUntilSettled } from "@dnd/harness";
import { expect } from "chai";
import { RawConnection } from "../redis/_test_connection.ts";
import { useNodeProcesses } from "../support/fixtures.ts";

const PREFIX = "redis/0/";
const KEYS = Array.from({ length: 2_000 }, (_, index) => `${PREFIX}${1_000 + index}`);
const REWRITTEN = KEYS.filter((_, index) => index % 20 === 19);

/** Each deletes all keys, and disconnects if the signal aborts. */
const DELETES: Record<string, (node: NodeProcess, signal: AbortSignal) => Promise<unknown>> = {
  "DELETE /kv": ({ url }, signal) =>
    new Promise((resolve) =>
      request(`${url}/kv?prefix=${PREFIX}`, { method: "DELETE", signal, agent: false }, resolve)
        .on("error", resolve)
        .end(),
    ),
  async FLUSHDB(node, signal) {
    using connection = await RawConnection.open(node);
    signal.addEventListener("abort", () => connection[Symbol.dispose]());
    return await connection.send("FLUSHDB");
  },
};

describe("A prefix delete whose node stalls", function () {
  const { define } = useNodeProcesses(this);
  const options = { redis: true, flags: ["--log-level=info"], logFile: devNull };
  const nodes = ["a", "b", "c"].map((name) => define(name, options));
  const [victim, survivor] = nodes as [NodeProcess, NodeProcess];
  const hasLogged = (pattern: RegExp) => victim.log.some((line) => pattern.test(line));

  /** Lets the node date the writes. A client's timestamps may lag by more than this test waits. */
  async function putAll(keys: string[], value: string): Promise<void> {
    const body = JSON.stringify({ ops: keys.map((key) => ({ op: "put", key, value })) });
    const headers = { "content-type": "application/json" };
    const response = await fetch(`${survivor.url}/batch`, { method: "POST", headers, body });
    const { results } = (await response.json()) as { results: { status: number }[] };
    expect(results.filter(({ status }) => status >= 300)).to.deep.equal([]);
  }

  before(() => startCluster(nodes));
  beforeEach(async () => {
    await waitUntilSettled(nodes);
    await putAll(KEYS.slice(0, 1_000), "old");
    await putAll(KEYS.slice(1_000), "old");
    victim.log.length = 0;
  });

  for (const [name, deleteAll] of Object.entries(DELETES)) {
    for (const [situation, { pauseMs, givesUp }] of Object.entries({
      "after a pause": { pauseMs: 1_000, givesUp: false },
      "once its client has given up": { pauseMs: 0, givesUp: true },
    })) {
      it(`keeps the newer keys ${situation} (${name})`, async () => {
        const caller = new AbortController();
        const deleting = deleteAll(victim, caller.signal).catch(() => undefined);
        await waitUntil("the delete has started", () => hasLogged(/ from \S+ started/));

        victim.pause();
        try {
          if (givesUp) {
            caller.abort();
          }
          await setTimeout(20);
          await Promise.all([putAll(REWRITTEN, "new"), setTimeout(pauseMs)]);
        } finally {
          victim.resume();
        }
        await deleting;
        await waitUntil("the delete has ended", () => hasLogged(/keys?, starting at/));

        const results = await survivor.client.batch(REWRITTEN.map((key) => ({ op: "get", key })));
        expect(results.filter(({ item }) => item?.value !== "new")).to.have.length(0);
      });
    }
  }
});
