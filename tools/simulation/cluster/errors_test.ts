import assert from "node:assert/strict";
import { DndError } from "@dnd/api";
import { inVirtualTime } from "../virtual_time.ts";
import { InjectedFault, tolerateFault } from "./errors.ts";

describe("tolerateFault", () => {
  const simulate = (error: Error) => inVirtualTime(1, async () => tolerateFault(error));

  it("accepts a refused request and an injected fault", async () => {
    await simulate(new DndError("quorum-unavailable", "No quorum"));
    await simulate(new InjectedFault("node0 is down"));
  });

  it("ends the simulation at any other error", async () => {
    await assert.rejects(simulate(new Error("Unexplained")), /Unexplained/);
  });

  it("finds a TypeError that a node has reported as a failure of its disk", async () => {
    const error = new DndError("storage-failed", "I/O error", { cause: new TypeError() });

    await assert.rejects(simulate(error), TypeError);
  });
});
