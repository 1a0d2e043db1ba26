import { equal, rejects } from "node:assert/strict";
import { once } from "node:events";
import { DndError } from "@dnd/api";
import { reportProgress } from "@dnd/async";
import { STILL_TRANSFERRING } from "@dnd/replication";
import type { Core } from "../core/core.ts";
import { execute, withDeadline } from "./execute.ts";

const hang = () => new Promise<never>(() => undefined);

describe("withDeadline", () => {
  it("prefers the error with which the operation reacts to the timeout", async () => {
    const write = async (signal: AbortSignal) => {
      await once(signal, "abort");
      throw new DndError("timeout", "Too few acknowledgements", { outcome: "partial", acked: 1 });
    };

    await rejects(withDeadline(write, { timeoutMs: 1 }), { outcome: "partial", acked: 1 });
  });

  it("rejects with the reason of the caller's signal", async () => {
    const controller = new AbortController();
    const reason = new Error("Cancelled by the caller");

    const result = withDeadline(hang, { signal: controller.signal });
    controller.abort(reason);

    await rejects(result, reason);
  });

  it("reports an unexpected error as internal", async () => {
    const fail = () => Promise.reject(new TypeError("A bug"));

    await rejects(withDeadline(fail), { code: "internal", status: 500 });
  });
});

describe("execute", () => {
  it("lets a read outlast its timeout while a replica is sending the value", async () => {
    let attemptCount = 0;
    let transferCount = 0;
    async function executeRun(_operations: unknown, { signal }: { signal: AbortSignal }) {
      if (++attemptCount === 1) {
        throw new DndError("timeout", "Timed out", { cause: STILL_TRANSFERRING });
      }
      reportProgress(signal, performance.now() + 1);
      return [{ status: "fulfilled", value: { key: "large" } }];
    }
    const replicator = { executeRun, mayTransferLong: () => false };
    const core = { replicator, settings: {} } as unknown as Core;
    const onTransfer = () => void transferCount++;

    const entry = await execute(core, { op: "get", key: "large" }, { onTransfer });

    equal(entry?.key, "large");
    equal(transferCount, 1);
  });
});
