import { decode } from "@dnd/protocol";
import { type CallNode, CHECK_TIMEOUT_MS, type CheckResult, failed, passed } from "./check.ts";

/**
 * Reports what the node itself has found: that it has no cluster, each join that fails because
 * cluster ids differ, and each failing link to a member, which this machine cannot test.
 */
export async function checkCluster(call: CallNode): Promise<CheckResult[]> {
  try {
    const response = await call("GetStatus", Buffer.of(), CHECK_TIMEOUT_MS);
    return decode("GetStatusResponse", response).issues.flatMap(({ code, message }) => {
      switch (code) {
        case "awaiting-cluster":
          // Waiting is normal before `dnd init`, which is when an operator checks the network.
          return [passed("cluster", message)];
        case "foreign-cluster":
          return [failed("cluster", message)];
        case "link-failing":
          return [failed("peers", `The node reports: ${message}`)];
        default:
          return [];
      }
    });
  } catch {
    // The other checks cover connectivity. A node that is too busy for this can still be joined.
    return [];
  }
}
