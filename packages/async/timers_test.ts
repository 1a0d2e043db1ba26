import { expect } from "chai";
import { setTimeout } from "./timers.ts";

describe("setTimeout", () => {
  it("fires without a process warning if its time has already passed", async () => {
    const warnings: string[] = [];
    const onWarning = ({ name }: Error) => warnings.push(name);
    process.on("warning", onWarning);

    await new Promise((resolve) => setTimeout(resolve, -0.5));
    process.off("warning", onWarning);

    expect(warnings).not.to.include("TimeoutNegativeWarning");
  });
});
