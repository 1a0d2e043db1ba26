import type { Cluster, Host, NamespaceNetwork } from "@dnd/harness";

export interface Server {
  host: Host;
  pid: number;
}

/** A share of the load. Where keys or clients belong to one node, so do all of a store's calls. */
export interface Store {
  get(key: string): Promise<number | undefined>;
  put(key: string, value: number): Promise<unknown>;
  increment(key: string, by: number): Promise<unknown>;
  /**
   * Writes if the key still has the version that the previous call has returned, or, without a
   * version, if the key is absent. Returns the new version, or undefined after a conflict.
   */
  compareAndSet(key: string, value: number, version?: string): Promise<string | undefined>;
  /** Increments two counters in one transaction. They are only ever changed together. */
  incrementBoth?(keys: readonly [string, string], by: number): Promise<unknown>;
}

/** Running servers, and clients that are connected to them. */
export interface Deployment {
  servers: Server[];
  stores: Store[];
  /** Returns the address of the server that the fault should strike now. */
  findVictim(): Promise<string | undefined> | string | undefined;
  /** Waits until reads cannot be stale after a fault. Linearizable reads need no such wait. */
  settle?(): Promise<void>;
  closeClients(): Promise<unknown> | void;
}

export interface System {
  /** The name for `--only`. */
  name: string;
  /** The Markdown label in the results. */
  label: string;
  /** The programs that must be on the PATH. */
  programs: string[];
  /** Whether the load consists of transactions, for which its stores need `incrementBoth`. */
  runsTransactions?: boolean;
  /** Starts processes that belong to the cluster, each on a host of its own. */
  deploy(cluster: Cluster, network: NamespaceNetwork): Promise<Deployment>;
}

/** Converts a reply of a system whose values are strings. */
export function parseValue(reply: string | null): number | undefined {
  return reply === null ? undefined : Number(reply);
}

export function addHosts(network: NamespaceNetwork, count: number): Promise<Host[]> {
  return Promise.all(Array.from({ length: count }, () => network.addHost()));
}
