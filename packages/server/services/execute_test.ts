import { rejects } from "node:assert/strict";
import { once } from "node:events";
import { DndError } from "@dnd/api";
import { ClientRequest } from "@dnd/replication";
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
  it("says what to do about a timeout", async () => {
    const executeRun = (_: unknown, { request }: { request: ClientRequest }) =>
      request.withinDeadline(hang);
    const core = {
      replicator: { coordinator: { executeRun } },
      settings: {},
    } as unknown as Core;

    const write = execute(
      core,
      { op: "delete", key: "a" },
      { request: new ClientRequest({ timeoutMs: 20 }) },
    );

    await rejects(write, { code: "timeout", outcome: "unknown", message: /longer timeout/ });
  });
});
