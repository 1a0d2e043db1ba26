/**
 * A cluster of real dnd processes, and the faults that checks and benchmarks inject into it.
 *
 * @module
 */
export { type Fault, FAULTS } from "./faults.ts";
export { mutantExecArgv } from "./mutant.ts";
export { canCreateNamespaces, isIsolated, NamespaceNetwork, rerunIsolated } from "./network.ts";
export { NodeProcess } from "./node_process.ts";
export { ProcessCluster, type ProcessClusterOptions } from "./process_cluster.ts";
