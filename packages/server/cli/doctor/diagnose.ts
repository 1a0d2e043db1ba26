import { ADDRCONFIG } from "node:dns";
import { lookup } from "node:dns/promises";
import { formatHostPort, type HostPort } from "@dnd/gossip";
import { type CheckOptions, type CheckResult, failed } from "./check.ts";
import { checkClusterId } from "./cluster_check.ts";
import { checkGossip } from "./gossip_check.ts";
import { checkRpc } from "./rpc_check.ts";

/**
 * Checks everything that a joining node needs from the node at `target`: DNS, peer RPCs over TCP,
 * gossip over UDP, and a synchronised clock. It also reports the joins that the node has seen fail
 * because of the cluster id. It does not join the cluster.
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
  return [rpcResult, ...gossipResults, ...(await checkClusterId(address, options))];
}
