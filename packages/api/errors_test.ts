import { expect } from "chai";
import { DndError } from "./errors.ts";

describe("DndError", () => {
  it("derives the status, the outcome and the retry delay from the code", () => {
    const error = new DndError("too-many-requests", "The queue is full");

    expect(error).to.include({ status: 429, outcome: "not-applied", retryAfterMs: 1000 });
  });

  it("has an unknown outcome if the failure can interrupt a write, unless told otherwise", () => {
    for (const code of ["internal", "storage-failed", "closed", "timeout"] as const) {
      expect(new DndError(code, "Failed").outcome).to.equal("unknown");
    }
    expect(new DndError("timeout", "Failed", { outcome: "not-applied" }).outcome).to.equal(
      "not-applied",
    );
  });

  it("keeps the reason when it shortens a message that quotes a long input", () => {
    const { message } = new DndError("timeout", `Cannot read "${"k".repeat(5_000)}": b is down`);

    expect(message).to.match(/^Cannot read "k+\.{3}k+": b is down$/);
    expect(message).to.have.length.at.most(2048);
  });

  it("adds nothing to the details of a response", () => {
    const error = new DndError("not-ready", "Starting", { status: 503 });

    expect(error).to.include({ outcome: undefined, retryAfterMs: undefined });
  });
});
