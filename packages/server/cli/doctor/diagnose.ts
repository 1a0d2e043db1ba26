import { ADDRCONFIG } from "node:dns";
import { lookup } from "node:dns/promises";
import { withTimeout } from "@dnd/async";
import { formatHostPort, type HostPort } from "@dnd/gossip";
import { isRpcError, RpcClient } from "@dnd/replication";
import {
  type CallNode,
  CHECK_TIMEOUT_MS,
  type CheckOptions,
  type CheckResult,
  failed,
} from "./check.ts";
import { checkCluster } from "./cluster_check.ts";
import { checkGossip } from "./gossip_check.ts";
import { checkMtu } from "./mtu_check.ts";
import { checkRpc } from "./rpc_check.ts";

/**
 * Checks everything that a joining node needs from the node at `target`: DNS, peer RPCs over TCP,
 * gossip over UDP, a synchronised clock, and large messages. It also reports the joins and the
 * links that the node has seen fail. It does not join the cluster.
 *
 * The checks stop at the first failure, because each depends on the ones before it. For example, a
 * node with a different key ignores gossip, which would look like a blocked UDP port.
 */
export async function diagnose(target: HostPort, options: CheckOptions): Promise<CheckResult[]> {
  let ipAddress: string;
  try {
    ipAddress = (await lookup(target.host, { hints: ADDRCONFIG })).address;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return [failed("name", `Cannot resolve the host ${target.host} (${code})`)];
  }

  const address = formatHostPort(ipAddress, target.port);
  const rpcResult = await checkRpc(address, options);
  if (!rpcResult.isOk) {
    return [rpcResult];
  }

  const gossipResults = await checkGossip({ host: ipAddress, port: target.port }, options);
  return [rpcResult, ...gossipResults, ...(await checkByRpcs(address, options))];
}

async function checkByRpcs(
  address: string,
  { cluster, keyring }: CheckOptions,
): Promise<CheckResult[]> {
  const client = new RpcClient({ cluster, id: "doctor", psks: keyring?.psks ?? [] });
  const callerOf =
    (id: string): CallNode =>
    (name, body, timeoutMs) =>
      withTimeout((signal) => client.send({ id, address, isAlive: true }, { name, body, signal }), {
        timeoutMs,
      });

  try {
    // An RPC must name its recipient, whose id is not known yet. The node refuses a request for a
    // made-up id, and states its real id in that error.
    const refusal = await callerOf("no-such-node")("Echo", Buffer.of(), CHECK_TIMEOUT_MS).catch(
      (error: unknown) => error,
    );
    const call = callerOf(isRpcError(refusal) ? (refusal.peer?.nodeId ?? "") : "");
    const [mtuResult, clusterResults] = await Promise.all([checkMtu(call), checkCluster(call)]);
    return [mtuResult, ...clusterResults];
  } finally {
    client.close();
  }
}
