// Sorts requests into the lanes of admission control.
import { type ConsistencyLevel, needsQuorum } from "@dnd/replication";
import type { RequestContext } from "../request_context.ts";
import type { LaneSpec } from "./admission.ts";

/** The lanes of each workload. There is one for each consistency level. */
const LANES = {
  key: { concurrency: 128, burstSize: 1_000 },
  bulk: { concurrency: 128, burstSize: 1_000 },
  upload: { concurrency: 8, burstSize: 64 },
  export: { concurrency: 4, burstSize: 64 },
  import: { concurrency: 4, burstSize: 64 },
  admin: { concurrency: 32, burstSize: 1_000 },
};

/** A lane that an unresponsive replica can hold up gets a smaller share of the byte budget. */
const LANE_WORKING_BYTES = 64 * 1024 * 1024;
const BLOCKABLE_LANE_WORKING_BYTES = 32 * 1024 * 1024;

/** A request with a larger body belongs to the `upload` workload, whatever its route. */
const UPLOAD_THRESHOLD_BYTES = 256 * 1024;

/** The kinds of requests that admission control keeps apart. */
export type Workload = keyof typeof LANES;

/** What determines the lane of a request, apart from the size of its body. */
export interface RequestKind {
  workload: Workload;
  /** The replicas that the request waits for. Each value has its own lane. */
  waitsFor: string;
}

/** The consistency levels in the query of a request. */
export interface Consistency {
  r?: ConsistencyLevel;
  w?: ConsistencyLevel;
}

export function laneFor({ workload, waitsFor }: RequestKind, bodyBytes: number): LaneSpec {
  // The body of an import is streamed, so its length does not matter.
  const name = bodyBytes > UPLOAD_THRESHOLD_BYTES && workload !== "import" ? "upload" : workload;
  const { concurrency, burstSize } = LANES[name];
  const maxWorkingBytes = waitsFor === "one" ? LANE_WORKING_BYTES : BLOCKABLE_LANE_WORKING_BYTES;
  return { name: `${name}/${waitsFor}`, concurrency, burstSize, maxWorkingBytes };
}

/** Names the replicas whose failure would hold a request up, so that it cannot hold up others. */
export function awaitedReplicas(
  ctx: RequestContext,
  { r = "one", w = "one" }: Consistency,
  { waitsForPrimary = false }: { waitsForPrimary?: boolean } = {},
): string {
  const levels = [r, w].filter(needsQuorum);
  if (levels.length > 0) {
    return levels.every((level) => level === "quorum") ? "quorum" : "all";
  }

  const isConditional = ctx.get("if-match") !== "" || ctx.get("if-none-match") !== "";
  return waitsForPrimary || (isConditional && ctx.method !== "GET") ? "primary" : "one";
}
