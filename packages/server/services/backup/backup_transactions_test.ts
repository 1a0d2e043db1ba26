import { rejects } from "node:assert/strict";
import { Readable } from "node:stream";
import { mock } from "node:test";
import { type AdminApi, type ExportLine, PACED_TIMEOUT_MS, serializeExport } from "@dnd/api";
import { sleep } from "@dnd/async";
import { createClient } from "@dnd/client";
import { JOURNAL_SPAN_MS, Replicator } from "@dnd/replication";
import { VersionedMap } from "@dnd/store";
import { Clock, diskFullError } from "@dnd/store/replica";
import { expect } from "chai";
import { GENEROUS_TIMEOUT, TEST_TIMEOUT_MS, waitUntil } from "../../_test_utils.ts";
import { createNode } from "../../node/create_node.ts";
import type { DndNode } from "../../node/dnd_node.ts";
import { createTestCluster, type TestCluster } from "../../testing.ts";

/** They put the keys `bank/a...` and `bank/z...` on different pages. */
const FILLERS = Array.from({ length: 1_100 }, (_, index) => `bank/m${index}`);

describe("An export beside transactions", function () {
  this.timeout(TEST_TIMEOUT_MS);
  let cluster: TestCluster;
  let node: DndNode;

  async function start(options: { nodes: number; replicas?: number }): Promise<void> {
    cluster = await createTestCluster({ ...options, http: {} });
    [node] = cluster.nodes as [DndNode];
    await node.import(FILLERS.map((key) => JSON.stringify({ key, value: "0" })));
  }
  afterEach(() => {
    mock.reset();
    return cluster.close();
  });

  const transfer = (from: string, to: string, { through = node, logBytes = 0 } = {}) =>
    through.transaction(
      [
        { op: "increment", key: from, by: -1 },
        { op: "increment", key: to, by: 1 },
        { op: "put", key: "log", value: "x".repeat(logBytes) },
      ],
      GENEROUS_TIMEOUT,
    );

  /** Exports `bank/`, and runs a function after each line. */
  async function* exportWith(afterLine: (line: ExportLine) => unknown) {
    for await (const line of node.export({ prefix: "bank/" })) {
      yield line;
      await afterLine(line);
    }
  }

  /** Imports an export into an empty node, and returns its values apart from the fillers. */
  async function restore(lines: AsyncIterable<ExportLine>): Promise<Record<string, unknown>> {
    await using target = await createNode({ ephemeral: true });
    const file = await Array.fromAsync(serializeExport(lines));
    const withoutFillers = file
      .join("")
      .split("\n")
      .filter((line) => /"bank\/[^m]|other/.test(line));
    expect((await target.import(withoutFillers)).failed).to.deep.equal([]);

    const entries = await Array.fromAsync(target.entries({ values: true }));
    return Object.fromEntries(entries.map(({ key, value }) => [key, value]));
  }

  /** Makes the clocks of all nodes run ahead, in steps. */
  function controlClock(): (ms: number) => void {
    let offsetMs = 0;
    for (const name of ["now", "earliest", "latest"] as const) {
      const read = Reflect.get(Clock.prototype, name);
      mock.method(Clock.prototype, name, function (this: Clock) {
        return read.call(this) + offsetMs;
      });
    }
    return (ms) => (offsetMs += ms);
  }

  it("has the keys that one creates, changes and deletes behind its position", async () => {
    await start({ nodes: 1 });
    await node.put("bank/a1", "old");
    await node.put("bank/a2", "old");
    await node.put("bank/a3", "old");

    const lines = exportWith(async ({ key }) => {
      if (key === FILLERS[0]) {
        await node.transaction([
          { op: "put", key: "bank/a0", value: "new" },
          { op: "put", key: "bank/a1", value: "new" },
          { op: "delete", key: "bank/a2" },
          { op: "put", key: "bank/z", value: "new" },
          { op: "put", key: "other", value: "new" },
        ]);
      }
    });

    const expected = { "bank/a0": "new", "bank/a1": "new", "bank/a3": "old", "bank/z": "new" };
    expect(await restore(lines)).to.deep.equal(expected);
  });

  it("does not bring back what a later write, delete or expiry has replaced", async () => {
    await start({ nodes: 1 });
    await node.put("bank/a", "old");
    const advance = controlClock();

    const lines = await Array.fromAsync(
      exportWith(async ({ key }) => {
        if (key === FILLERS[0]) {
          await node.transaction([
            { op: "put", key: "bank/a", value: "new", ttlMs: 20_000 },
            { op: "put", key: "other", value: 1 },
          ]);
          await transfer("bank/z1", "bank/z2");
          await node.put("bank/z1", "later");
          await node.delete("bank/z2");
        }
      }),
    );
    advance(30_000);

    expect(await restore(Readable.from(lines))).to.deep.equal({ "bank/z1": "later" });
  });

  it("completes one that runs while it reads the changed keys again", async () => {
    await start({ nodes: 1 });
    // More keys than it reads at a time. It reads the first of them last.
    const keys = Array.from({ length: 100 }, (_, index) => `bank/a${100 + index}`);
    let hasRun = false;

    const lines = exportWith(async ({ key }) => {
      if (key === FILLERS[0]) {
        await node.transaction(keys.map((each) => ({ op: "put", key: each, value: 0 })));
      } else if (keys.includes(key) && !hasRun) {
        hasRun = true;
        await transfer("bank/z1", "bank/z2");
        await transfer("bank/z2", "bank/a100");
      }
    });

    expect(await restore(lines)).to.include({ "bank/z1": -1, "bank/z2": 0, "bank/a100": 1 });
  });

  it("may take longer than a journal reaches back, but fails if it pauses for that long", async () => {
    await start({ nodes: 1 });
    const more = ["n", "o"].flatMap((letter) => FILLERS.map((key) => `${key}${letter}`));
    await node.import(more.map((key) => JSON.stringify({ key, value: "0" })));
    const advance = controlClock();
    const exportPausing = (pauseMs: number) => {
      let count = 0;
      return exportWith(async () => {
        if (count++ % 1_000 === 0) {
          await transfer("bank/a", "bank/z");
          advance(pauseMs);
        }
      });
    };

    expect(await restore(exportPausing(0.4 * JOURNAL_SPAN_MS))).to.deep.equal({
      "bank/a": -4,
      "bank/z": 4,
    });
    await rejects(restore(exportPausing(1.1 * JOURNAL_SPAN_MS)), { code: "timeout" });
  });

  it("has balances that add up, and repeats no key once the transfers have ended @slow", async () => {
    await start({ nodes: 4, replicas: 3 });
    await using client = createClient({ urls: [`http://${cluster.nodes[1]?.httpAddress}`] });
    const accounts = ["a1", "z1", "a2", "z2", "a3", "z3"].map((name) => `bank/${name}`);
    let isRunning = true;
    let transferCount = 0;
    const transfers = cluster.nodes.slice(1).map(async (through, first) => {
      // A record of this size gives up its values, unless a backup is running.
      const options = { through, logBytes: 3_000 };
      for (let turn = 2 * first; isRunning; turn++) {
        await transfer(accounts[turn % 6] as string, accounts[(turn + 1) % 6] as string, options);
        transferCount++;
      }
    });

    try {
      await waitUntil("transfers are running", () => transferCount > 10);
      for (const api of [node, client, node, client] as AdminApi[]) {
        const balances = Object.values(await restore(api.export())) as number[];
        expect(balances.reduce((sum, balance) => sum + balance)).to.equal(0);
      }
    } finally {
      isRunning = false;
      await Promise.all(transfers);
    }

    expect(await Array.fromAsync(client.export())).to.have.length(
      FILLERS.length + accounts.length + 1,
    );
  });

  it("keeps its client waiting while it reads a long journal @slow", async () => {
    await start({ nodes: 1 });
    const timeoutMs = 0.4 * PACED_TIMEOUT_MS;
    const exportJournal = Reflect.get(Replicator.prototype, "exportJournal");
    mock.method(Replicator.prototype, "exportJournal", function (this: Replicator, options: never) {
      const journal = exportJournal.call(this, options);
      mock.method(journal, "follow", () => sleep(timeoutMs + 500), { times: 1 });
      return journal;
    });
    await using client = createClient({ urls: [`http://${node.httpAddress}`] });

    expect(await Array.fromAsync(client.export({ timeoutMs }))).to.have.length(FILLERS.length);
  });

  it("names the disk as a cause if it cannot store its pin, and gives its advice once", async () => {
    await start({ nodes: 1 });
    await transfer("bank/a", "bank/z");
    mock.method(VersionedMap.prototype, "merge", () => Promise.reject(diskFullError()));

    const error = await Array.fromAsync(node.export()).catch((thrown: unknown) => thrown);

    expect(String(error)).to.include("disks are completely full");
    expect(String(error).match(/r=one/g)).to.have.length(1);
  });

  it("refuses a line that has both a value and `deleted`", async () => {
    await start({ nodes: 1 });
    const { failed } = await node.import(['{"key":"bank/m0","value":"1","deleted":true}']);

    expect(failed[0]).to.include({ code: "invalid-argument" });
    expect(await node.get("bank/m0")).to.equal(0);
  });
});
