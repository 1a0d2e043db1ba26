import { setMaxListeners } from "node:events";
import { Semaphore, sleep, withTimeout } from "@dnd/async";
import { partitionOf } from "@dnd/protocol";
import { expect } from "chai";
import { LiveCluster, type LiveNode, patiently, textEntry, textOf } from "../_test_utils.ts";
import { runWithin } from "./_test_utils.ts";
import { BLOCKED_INPUT_BYTES, Bulkhead, BULKHEAD_BYTES } from "./bulkhead.ts";
import { ClientRequest } from "./client_request.ts";
import { ConcurrencyLimits } from "./concurrency_limits.ts";
import type { Operation } from "../coordinator/operation.ts";
import type { ExecuteOptions } from "../request_coordinator.ts";

const KEYS = Array.from({ length: 2_000 }, (_, index) => `user/${index}`);

const putOf = (key: string) => ({ op: "put", ...textEntry(key, "Jack") }) as const;

/** Starts more operations than a bulkhead has room for, and ignores how they end. */
function flood(node: LiveNode, operations: Operation[], options: ExecuteOptions = {}): void {
  expect(operations).to.have.length.above(300);
  for (const operation of operations) {
    node.replicator.coordinator.execute(operation, options).catch(() => undefined);
  }
}

/** Runs a function while the commits of a node are blocked. */
function whileDiskHangs({ map }: LiveNode, run: () => Promise<void>): Promise<void> {
  return (map.writer as unknown as Pausable).whilePaused(run);
}

interface Pausable {
  whilePaused(run: () => Promise<void>): Promise<void>;
}

describe("Bulkhead", () => {
  /** Resolves to how many of a hundred blocked operations start, once another has passed them. */
  async function countBlocked(bytes: number): Promise<number> {
    const bulkhead = new Bulkhead(new Semaphore(BLOCKED_INPUT_BYTES));
    const shareOf = (isBlocked: boolean) => ({
      bulkhead,
      bytes,
      claim: {
        request: new ClientRequest(),
        signal: new AbortController().signal,
        isBlocked: () => isBlocked,
        inputBytes: 0,
      },
    });
    let startedCount = 0;
    for (let index = 0; index < 100; index++) {
      void bulkhead.acquire(shareOf(true)).then(() => startedCount++);
    }

    await withTimeout(bulkhead.acquire(shareOf(false)), { timeoutMs: 60_000 });
    return startedCount;
  }

  it("limits the memory of the blocked operations too, and lets the others pass them", async () => {
    expect(await countBlocked(BULKHEAD_BYTES / 4)).to.equal(4);
  });

  it("limits their number until it has seen that the CPU is idle", async () => {
    expect(await countBlocked(1)).to.be.at.most(64);
  });
});

describe("Operations that wait for a failed part", () => {
  it("are refused beyond one allowance for all queues, which they return when they end", async () => {
    const limits = new ConcurrencyLimits();
    const bytes = 1024 * 1024;
    const allowedCount = BLOCKED_INPUT_BYTES / bytes;

    for (let outage = 0; outage < 2; outage++) {
      const end = new AbortController();
      const hang = new Promise((resolve) => end.signal.addEventListener("abort", resolve));
      const write = (level: "one" | "quorum" | "all", isBlocked: boolean) =>
        runWithin(
          limits,
          { kind: "write", level, bytes },
          async () => void (isBlocked && (await hang)),
          {
            request: new ClientRequest(),
            signal: end.signal,
            isBlocked: () => isBlocked,
          },
        );
      setMaxListeners(0, end.signal);

      const errors: unknown[] = [];
      const writes = Array.from({ length: 100 }, (_, index) =>
        write(index % 2 === 0 ? "all" : "quorum", true).catch((error) => errors.push(error)),
      );
      await withTimeout(Promise.all([write("all", false), write("quorum", false)]), {
        timeoutMs: 60_000,
      });

      // Running writes are never refused, so those of the second queue may exceed the allowance.
      expect(100 - errors.length).to.be.within(allowedCount, allowedCount + BULKHEAD_BYTES / bytes);
      expect(errors[0]).to.include({ code: "too-many-requests", outcome: "not-applied" });
      end.abort();
      await Promise.all(writes);
    }
  });

  it("leave room for reads and writes through a node whose disk hangs", async () => {
    await using cluster = new LiveCluster();
    const [node] = (await cluster.addBalanced(3)) as [LiveNode];
    const { coordinator } = node.replicator;
    await coordinator.execute(putOf("cached"), { w: "all" });

    await whileDiskHangs(node, async () => {
      flood(node, KEYS.slice(0, 400).map(putOf), { w: "one" });
      await sleep(10);

      expect(textOf(await coordinator.execute({ op: "get", key: "cached" }))).to.equal("Jack");
      expect(await coordinator.execute(putOf("rerouted"), { w: "one" })).to.include({ acked: 1 });
      expect(await coordinator.execute(putOf("rerouted"))).to.include({ acked: 2 });
    });
  });

  it("leave room for the keys that do not need a peer whose disk hangs", async () => {
    await using cluster = new LiveCluster();
    const [node, stalled] = (await cluster.addBalanced(5)) as [LiveNode, LiveNode];
    const affected = new Set(stalled.replicator.status.inSyncPartitions);
    const isAffected = (key: string) => affected.has(partitionOf(key));

    await whileDiskHangs(stalled, async () => {
      flood(node, KEYS.filter(isAffected).map(putOf), { w: "all", ...patiently() });
      const other = putOf(KEYS.find((key) => !isAffected(key)) as string);

      expect(await node.replicator.coordinator.execute(other, { w: "all" })).to.include({
        acked: 3,
      });
    });
  });
});
