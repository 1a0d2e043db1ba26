// Three etcd members with the data set of the uniform workload, and that workload's commands in
// etcd's terms. Its keys have no leases, and every request goes to its leader, both of which save
// it work. An increment takes two requests.
import { once } from "node:events";
import { connect } from "node:http2";
import type { Cluster } from "@dnd/harness";
import { deployEtcd } from "../../comparison/systems/etcd.ts";
import { callKv, increment, type Requests } from "../../comparison/systems/etcd_client.ts";
import { HOST } from "../../comparison/systems/system.ts";
import type { Send } from "../checked_commands.ts";
import { createValue, sessionKey } from "../data_set.ts";

/** The default of etcd's `--max-txn-ops`. */
const PUTS_PER_TRANSACTION = 128;

/** With the default of Node.js, the client itself would refuse requests during a backlog. */
const MAX_BACKLOG_MEGABYTES = 1000;

/**
 * Starts and fills the members, which run until `cluster` is closed.
 *
 * @param timeoutMs the deadline of each request, which etcd is told. Default: none.
 */
export async function startEtcd(
  cluster: Cluster,
  keyCount: number,
  timeoutMs?: number,
): Promise<{ pids: number[]; send: Send }> {
  const deployment = await deployEtcd(cluster);
  const session = connect(`http://${HOST}:${await deployment.findPort()}`, {
    maxSessionMemory: MAX_BACKLOG_MEGABYTES,
  });
  await once(session, "connect");
  // The calls on a broken connection report the failure.
  session.on("error", () => undefined);

  for (let start = 0; start < keyCount; start += PUTS_PER_TRANSACTION) {
    const length = Math.min(PUTS_PER_TRANSACTION, keyCount - start);
    const success = Array.from({ length }, (_, offset) => start + offset).map((index) => ({
      requestPut: { key: Buffer.from(sessionKey(index)), value: createValue(index) },
    }));
    await callKv(session, "Txn", { success });
  }
  const deadline = timeoutMs === undefined ? {} : { "grpc-timeout": `${timeoutMs}m` };
  const requests: Requests = { request: (headers) => session.request({ ...headers, ...deadline }) };
  return { pids: deployment.pids, send: translateCommands(requests) };
}

function translateCommands(session: Requests): Send {
  return async (command, name, value) => {
    const key = Buffer.from(String(name));
    switch (command) {
      case "get":
        return (await callKv(session, "Range", { key })).kvs?.[0]?.value;
      case "set":
        await callKv(session, "Put", { key, value });
        return "OK";
      case "expire":
        // This is the request that would move the key to another lease.
        await callKv(session, "Put", { key, ignoreValue: true });
        return 1;
      case "incr":
        return increment(session, key);
      default:
        throw new RangeError(`Cannot send ${command} to etcd`);
    }
  };
}
