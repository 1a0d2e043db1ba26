import { type Cluster, type Fault, FAULTS } from "@dnd/harness";
import type { Load } from "./load.ts";

/** Longer than the client's timeout, so that calls can expire in the queues. */
const SURGE_MS = 12_000;

/** A disturbance of a cluster, or of its load. */
export interface FaultUnderLoad extends Omit<Fault, "inject"> {
  inject: (cluster: Cluster, durationMs: number, load: Load) => Promise<string>;
}

export const FAULTS_UNDER_LOAD: readonly FaultUnderLoad[] = [
  ...FAULTS,
  { name: "surge", needsNetwork: false, inject: (_cluster, _durationMs, load) => surge(load) },
];

async function surge(load: Load): Promise<string> {
  await load.surge(SURGE_MS);
  return "raised the load tenfold";
}
