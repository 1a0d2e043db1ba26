// Three etcd members with the default options. The fault strikes the leader.
import { eventually } from "@dnd/harness";
import { findLeader, startMembers } from "../../comparison/systems/etcd.ts";
import { NODE_COUNT } from "../../comparison/systems/system.ts";
import { requireOnDemand } from "../../on_demand.ts";
import { addHosts, type System, type Writer } from "./system.ts";

/** Each member has a network namespace of its own, in which the default ports are free. */
const PORTS = { port: 2379, peerPort: 2380 };

/** Without a deadline, the client would never retry a call to a hung member. */
const ATTEMPT_TIMEOUT_MS = 1000;

/**
 * During an election, calls time out on every member. The default circuit breakers would all open,
 * and refuse calls for seconds after etcd has recovered.
 */
const NO_CIRCUIT_BREAKER = { execute: (call: () => unknown) => call() };

interface EtcdClient {
  put(key: string): { value(value: string): PromiseLike<unknown> };
  get(key: string): PromiseLike<string | null>;
  close(): void;
}

export const etcd: System = {
  name: "etcd",
  label: "etcd, `etcd3` tuned",
  programs: ["etcd"],

  async deploy(cluster, network) {
    const { Etcd3 } = requireOnDemand("etcd3") as { Etcd3: new (options: object) => EtcdClient };
    const members = (await addHosts(network, NODE_COUNT)).map((host) => ({ host, ...PORTS }));
    const servers = startMembers(cluster, members);
    await eventually(() => findLeader(members));

    const client = new Etcd3({
      hosts: members.map(({ host, port }) => `${host.address}:${port}`),
      defaultCallOptions: () => ({ deadline: Date.now() + ATTEMPT_TIMEOUT_MS }),
      faultHandling: { host: () => NO_CIRCUIT_BREAKER },
      // The members are on a private network, which a proxy from the environment cannot reach.
      grpcOptions: { "grpc.enable_http_proxy": 0 },
    });
    const writer: Writer = {
      put: (key, value) => client.put(key).value(value),
      get: (key) => client.get(key),
    };

    return {
      servers,
      writers: members.map(() => writer),
      findVictim: async () => (await findLeader(members)).host.address,
      closeClients: () => client.close(),
    };
  },
};
