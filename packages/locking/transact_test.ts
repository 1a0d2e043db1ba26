// The contract suite covers transactions on real nodes. This test needs a load at a fixed rate, so
// it runs in virtual time against a model of a node.
import {
  DndError,
  type ItemWithValue,
  type Transaction,
  type TransactionOperation,
} from "@dnd/api";
import { Semaphore, sleep } from "@dnd/async";
import { expect } from "chai";
import { inVirtualTime } from "./_test_utils.ts";
import { runTransact } from "./transact.ts";

const REQUEST_MS = 5;

/** Keeps only the version of each key, and serves one request at a time. */
class ModelNode {
  readonly versions = new Map<string, number>();
  readonly #cpu = new Semaphore(1);

  work(durationMs: number): Promise<unknown> {
    return this.#cpu.run(() => sleep(durationMs));
  }

  async entry<T>(key: string): Promise<ItemWithValue<T>> {
    await this.work(REQUEST_MS);
    return { key, version: this.#versionOf(key), contentType: "text/plain" } as ItemWithValue<T>;
  }

  entries(): never {
    throw new Error("These tests list nothing");
  }

  async transaction(operations: readonly TransactionOperation[]): Promise<never[]> {
    await this.work(REQUEST_MS);
    const index = operations.findIndex(
      (each) => each.op === "check" && each.ifMatch !== this.#versionOf(each.key),
    );
    if (index >= 0) {
      throw new DndError("precondition-failed", "The check has failed", { index });
    }
    for (const { key } of operations.filter(({ op }) => op === "put")) {
      this.versions.set(key, Number(this.#versionOf(key)) + 1);
    }
    return [];
  }

  #versionOf(key: string): string {
    return String(this.versions.get(key) ?? 0);
  }
}

describe("runTransact()", () => {
  it("recovers from a pause while transactions on one busy key keep arriving", () =>
    inVirtualTime(async () => {
      const node = new ModelNode();
      const order = (id: number) => async (tx: Transaction) => {
        await tx.get(`orders/${id}`);
        await tx.get("stock");
        await sleep(10);
        tx.put("stock", id);
      };
      void node.work(2_000);

      const outcomes: Promise<unknown>[] = [];
      while (outcomes.length < 450) {
        const running = runTransact(node, order(outcomes.length), { timeoutMs: 10_000 });
        outcomes.push(Promise.allSettled([running]));
        await sleep(1000 / 28);
      }
      await Promise.all(outcomes);

      expect(node.versions.get("stock")).to.equal(450);
    }));

  it("takes no turns for a key that its transactions only read", () =>
    inVirtualTime(async () => {
      const node = new ModelNode();
      const job = (id: number) => async (tx: Transaction) => {
        await tx.get("settings");
        await sleep(400);
        tx.put(`jobs/${id}`, id);
      };
      void sleep(1_000).then(() => node.versions.set("settings", 1));

      const outcomes: Promise<PromiseSettledResult<void>[]>[] = [];
      while (outcomes.length < 36) {
        const running = runTransact(node, job(outcomes.length), { timeoutMs: 2_000 });
        outcomes.push(Promise.allSettled([running]));
        await sleep(1000 / 6);
      }

      const failures = (await Promise.all(outcomes)).filter(
        ([each]) => each?.status === "rejected",
      );
      expect(failures).to.have.length(0);
    }));
});
