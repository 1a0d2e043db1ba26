// How the HTTP port treats each operation. Every route that is not public names one.
import { type OperationName, OPERATIONS } from "@dnd/api";
import type { QueueName } from "@dnd/replication";

/**
 * The operations that do not address a single key. `isTraffic` puts one into the traffic history,
 * which monitoring and long-running streams would distort.
 */
export const OTHER_OPERATIONS = {
  /** It is admitted like an operation on a key, and so are its later runs (services/batch.ts). */
  batch: { queue: undefined, isTraffic: true },
  /** It is admitted like an update of a single key. */
  transaction: { queue: undefined, isTraffic: true },
  list: { queue: "list", isTraffic: true },
  deletePrefix: { queue: "delete", isTraffic: true },
  /** Its route records each entry instead. */
  import: { queue: "import", isTraffic: false },
  export: { queue: "export", isTraffic: false },
  watch: { queue: undefined, isTraffic: false },
  routing: { queue: undefined, isTraffic: false },
  administration: { queue: "cluster", isTraffic: false },
} as const satisfies Record<string, { queue: QueueName | undefined; isTraffic: boolean }>;

export type RouteOperation = OperationName | keyof typeof OTHER_OPERATIONS;

export function isKeyOperation(op: RouteOperation | undefined): op is OperationName {
  return op !== undefined && op in OPERATIONS;
}
