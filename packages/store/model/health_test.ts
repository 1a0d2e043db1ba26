import { expect } from "chai";
import {
  type HealthEvent,
  type HealthState,
  HEALTHY,
  needsRecovery,
  nextHealth,
} from "./health.ts";

const REPAIR: HealthEvent[] = ["corruption-found", "salvaged"];

const CASES: [events: HealthEvent[], state: HealthState, isRecoveryDue: boolean][] = [
  [["write-failed"], "healthy", true],
  [["write-failed", "reopened"], "healthy", false],
  [["corruption-found", "reopened", "scrubbed"], "needs-repair", true],
  [[...REPAIR, "row-vanished"], "repaired", false],
  [[...REPAIR, "write-failed", "reopened"], "repaired", false],
  [[...REPAIR, "scrubbed"], "healthy", false],
  [[...REPAIR, "scrubbed", "corruption-found"], "needs-repair", true],
  [[...REPAIR, "corruption-found", "scrubbed"], "unrecoverable", false],
  [["rows-hidden", "scrubbed"], "inconsistent", false],
  [[...REPAIR, "rows-hidden", "scrubbed"], "unrecoverable", false],
  [["row-vanished", "scrubbed"], "inconsistent", false],
  [["row-vanished", "corruption-found"], "needs-repair", true],
  [["reset-requested", ...REPAIR], "needs-reset", true],
  [["row-vanished", "reset-requested", "set-aside", "salvaged"], "repaired", false],
];

describe("nextHealth", () => {
  for (const [events, state, isRecoveryDue] of CASES) {
    it(`is ${state} after ${events.join(", ")}`, () => {
      const health = events.reduce(nextHealth, HEALTHY);

      expect([health.state, needsRecovery(health)]).to.deep.equal([state, isRecoveryDue]);
    });
  }
});
