import type { Scenario } from "../scenario.ts";
import { FAULT_SCENARIOS } from "./faults.ts";
import { ISOLATION_SCENARIOS } from "./isolation.ts";
import { PATIENCE_SCENARIOS } from "./patience.ts";
import { RECOVERY_SCENARIOS } from "./recovery.ts";
import { SETTLING_SCENARIOS } from "./settling.ts";

export const TRANSACTION_SCENARIOS: readonly Scenario[] = [
  ...ISOLATION_SCENARIOS,
  ...SETTLING_SCENARIOS,
  ...RECOVERY_SCENARIOS,
  ...PATIENCE_SCENARIOS,
  ...FAULT_SCENARIOS,
];
