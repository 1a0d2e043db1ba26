import { DndError } from "@dnd/api";
import { TaskList } from "@dnd/async";
import { expect } from "chai";
import { Admission } from "@dnd/replication";
import { IDLE_LIMITS } from "../_test_utils.ts";
import type { Core } from "../core/core.ts";
import { importLines } from "./backup/backup.ts";
import { runBulkBatch } from "./bulk_batch.ts";

describe("runBulkBatch", () => {
  it("stops retrying once the client has left", async () => {
    let attempts = 0;
    const paceWrites = (batch: () => unknown) => {
      attempts++;
      return batch();
    };
    const core = { replicator: { coordinator: { paceWrites } }, settings: {} } as unknown as Core;
    const admission = new Admission(IDLE_LIMITS);
    admission.isOverloadedBy = () => true;
    const limits = { admission, tryReserve: () => true };

    const [result] = await runBulkBatch(core, [{ op: "delete", key: "a" }], {
      client: { hasBackpressure: false, hasLeft: () => attempts >= 2 },
      limits,
      timeoutMs: 5_000,
    });

    expect(attempts).to.equal(2);
    expect(result?.error).to.include({ code: "too-many-requests", outcome: "not-applied" });
  });
});

describe("an import on an overloaded node", () => {
  it("retries rejected lines, and keeps the order of each key", async () => {
    const stored: string[] = [];
    let rejectionsLeft = 2;
    const executeRun = async (run: { key: string; value: Uint8Array }[]) => {
      if (run[0]?.key === "a" && rejectionsLeft-- > 0) {
        throw new DndError("too-many-requests", "Overloaded");
      }
      stored.push(...run.map(({ key, value }) => key + Buffer.from(value).toString()));
      return { results: run.map((entry) => ({ status: "fulfilled", value: { entry } })) };
    };
    const core = {
      replicator: {
        membership: { hasJoined: true },
        coordinator: {
          executeAll: (runs: Parameters<typeof executeRun>[0][]) => runs.map(executeRun),
          paceWrites: (batch: () => unknown) => batch(),
        },
      },
      tasks: new TaskList(),
      settings: { maxValueBytes: 100 },
    } as unknown as Core;
    const lines = ["a", "b", "a"].map((key, index) => JSON.stringify({ key, value: `${index}` }));

    expect(await importLines(core, lines)).to.deep.equal({ imported: 3, failed: [] });
    expect(stored).to.deep.equal(["b1", "a0", "a2"]);
  });
});
