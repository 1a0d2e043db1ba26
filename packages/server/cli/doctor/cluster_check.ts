import { decode } from "@dnd/protocol";
import { isRpcError, PeerClient } from "@dnd/replication";
import { CHECK_TIMEOUT_MS, type CheckOptions, type CheckResult, failed, passed } from "./check.ts";

/** Reports that the node has no cluster, and each join that fails because cluster ids differ. */
export async function checkClusterId(
  address: string,
  { cluster, keyring }: CheckOptions,
): Promise<CheckResult[]> {
  const client = new PeerClient({ cluster, id: "doctor", psks: keyring?.psks ?? [] });
  const signal = AbortSignal.timeout(CHECK_TIMEOUT_MS);
  const getStatus = (id: string) =>
    client.send({ id, address, isAlive: true }, { name: "GetStatus", body: Buffer.of(), signal });

  try {
    // An RPC must name its recipient, whose id is not known yet. The node refuses a request for a
    // made-up id, and states its real id in that error.
    const response = await getStatus("no-such-node").catch((error: unknown) =>
      getStatus(isRpcError(error) ? (error.peer?.nodeId ?? "") : ""),
    );
    return decode("GetStatusResponse", response).issues.flatMap(({ code, message }) => {
      // Waiting is normal before `dnd init`, which is when an operator checks the network.
      if (code === "awaiting-cluster") {
        return [passed("cluster", message)];
      }
      return code === "foreign-cluster" ? [failed("cluster", message)] : [];
    });
  } catch {
    // The other checks cover connectivity. A node that is too busy for this can still be joined.
    return [];
  } finally {
    client.close();
  }
}
