// Three etcd members that are tuned for a fast election. The fault strikes the leader.
import { eventually } from "@dnd/harness";
import { findLeader, startMembers } from "../../comparison/systems/etcd.ts";
import { NODE_COUNT } from "../../comparison/systems/system.ts";
import { requireOnDemand } from "../../on_demand.ts";
import { addHosts, parseValue, type Store, type System } from "./system.ts";

/** Each member has a network namespace of its own, in which the default ports are free. */
const PORTS = { port: 2379, peerPort: 2380 };

/** Half the defaults, which etcd's tuning guide allows on a local network. */
const TUNING_FLAGS = ["--heartbeat-interval=50", "--election-timeout=500"];

/** Without a deadline, the client would never retry a call to a hung member. */
const ATTEMPT_TIMEOUT_MS = 500;

/** How long the client avoids a member at which a call has failed: longer than a fault lasts. */
const AVOID_MS = 15_000;

interface EtcdPut extends PromiseLike<unknown> {
  value(value: number): EtcdPut;
}

interface EtcdTransaction {
  then(...puts: EtcdPut[]): EtcdTransaction;
  commit(): Promise<{ succeeded: boolean }>;
}

interface EtcdClient {
  put(key: string): EtcdPut;
  get(key: string): PromiseLike<string | null>;
  if(key: string, column: "Create" | "Value", operator: "==", value: unknown): EtcdTransaction;
  close(): void;
}

export const etcd: System = {
  name: "etcd",
  label: "etcd, `etcd3`, both tuned",
  programs: ["etcd"],

  async deploy(cluster, network) {
    const { Etcd3 } = requireOnDemand("etcd3") as { Etcd3: new (options: object) => EtcdClient };
    const members = (await addHosts(network, NODE_COUNT)).map((host) => ({ host, ...PORTS }));
    const servers = startMembers(cluster, members, TUNING_FLAGS);
    await eventually(() => findLeader(members));

    const client = new Etcd3({
      hosts: members.map(({ host, port }) => `${host.address}:${port}`),
      defaultCallOptions: () => ({ deadline: Date.now() + ATTEMPT_TIMEOUT_MS }),
      faultHandling: { host: createBreakers() },
      // The members are on a private network, which a proxy from the environment cannot reach.
      grpcOptions: { "grpc.enable_http_proxy": 0 },
    });

    return {
      servers,
      stores: members.map(() => storeOf(client)),
      findVictim: async () => (await findLeader(members)).host.address,
      closeClients: () => client.close(),
    };
  },
};

export const etcdWithTransactions: System = {
  ...etcd,
  name: "etcd-transactions",
  label: "etcd, transactions, both tuned",
  runsTransactions: true,
};

/**
 * Returns a factory of circuit breakers that stay closed unless another member works. During an
 * election, calls time out on every member. The default breakers would all open, and refuse calls
 * for seconds after etcd has recovered. Without any, every third call would try a failed member.
 */
function createBreakers() {
  const members: { failedAt?: number | undefined }[] = [];

  return () => {
    const member: (typeof members)[number] = {};
    members.push(member);

    return {
      async execute(call: () => Promise<unknown>): Promise<unknown> {
        const hasFailed =
          member.failedAt !== undefined && performance.now() - member.failedAt < AVOID_MS;
        if (hasFailed && members.some(({ failedAt }) => failedAt === undefined)) {
          throw new Error("The client avoids this member");
        }

        try {
          const result = await call();
          member.failedAt = undefined;
          return result;
        } catch (error) {
          member.failedAt = performance.now();
          throw error;
        }
      },
    };
  };
}

function storeOf(client: EtcdClient): Store {
  /** The value serves as the version. An absent key has the creation revision 0. */
  async function setAll(
    keys: readonly [string, ...string[]],
    value: number,
    version: string | undefined,
  ): Promise<boolean> {
    const transaction =
      version === undefined
        ? client.if(keys[0], "Create", "==", 0)
        : client.if(keys[0], "Value", "==", version);
    const puts = keys.map((key) => client.put(key).value(value));
    return (await transaction.then(...puts).commit()).succeeded;
  }

  /** etcd has no increment, so an application reads, and repeats a compare-and-set that fails. */
  async function incrementAll(keys: readonly [string, ...string[]], by: number): Promise<void> {
    while (true) {
      const count = (await client.get(keys[0])) ?? undefined;
      if (await setAll(keys, Number(count ?? 0) + by, count)) {
        return;
      }
    }
  }

  return {
    get: async (key) => parseValue(await client.get(key)),
    put: async (key, value) => await client.put(key).value(value),
    compareAndSet: async (key, value, version) =>
      (await setAll([key], value, version)) ? String(value) : undefined,
    increment: (key, by) => incrementAll([key], by),
    incrementBoth: incrementAll,
  };
}
