import type { GossipMember } from "@dnd/gossip";
import { expect } from "chai";
import { pino } from "pino";
import { DataLossReport } from "./data_loss_report.ts";

describe("The DataLossReport of an ephemeral node", () => {
  const cases: [history: string, isReported: boolean][] = [
    ["a dead, b dead, loss, healthy", true],
    ["a dead, b dead, loss, healthy, a alive", true],
    ["a dead, b dead, loss, healthy, a alive, b alive", false],
    ["a dead, healthy, b dead, loss, b alive", false],
    ["a dead, degraded, b dead, loss, b alive", true],
    ["a dead, healthy, a alive, healthy, a dead, b dead, loss, b alive", true],
    ["loss, healthy", true],
  ];

  for (const [history, isReported] of cases) {
    it(`${isReported ? "lasts" : "is withdrawn"} after: ${history}`, async () => {
      const members = new Map<string, GossipMember>();
      const report = new DataLossReport(undefined, pino({ level: "silent" }), () => [
        ...members.values(),
      ]);

      for (const event of history.split(", ")) {
        const [id = "", state] = event.split(" ");
        if (state !== undefined) {
          members.set(id, { id, state } as GossipMember);
        } else if (event === "loss") {
          await report.record(1);
        } else {
          report.observeHealth(() => event === "healthy");
        }
      }

      expect(report.issues()).to.have.length(isReported ? 1 : 0);
    });
  }

  it("stops waiting for missing members after more than 1,024 losses in turn", async () => {
    const ids = Array.from({ length: 1_025 }, (_, index) => String(index));
    let members: GossipMember[] = [];
    const report = new DataLossReport(undefined, pino({ level: "silent" }), () => members);
    for (const id of ids) {
      members = [{ id, state: "dead" } as GossipMember];
      await report.record(1);
    }

    members = ids.map((id) => ({ id, state: "alive" }) as GossipMember);

    expect(report.issues()).to.have.length(1);
  });
});
