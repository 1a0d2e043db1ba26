import type { Cluster, Host, NamespaceNetwork } from "@dnd/harness";

export interface Server {
  host: Host;
  pid: number;
}

/** A share of the load. Where keys or clients belong to one node, so do all of a writer's calls. */
export interface Writer {
  put(key: string, value: string): PromiseLike<unknown>;
  get(key: string): PromiseLike<unknown>;
}

/** Running servers, and clients that are connected to them. */
export interface Deployment {
  servers: Server[];
  writers: Writer[];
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
  /** Starts processes that belong to the cluster, each on a host of its own. */
  deploy(cluster: Cluster, network: NamespaceNetwork): Promise<Deployment>;
}

export function addHosts(network: NamespaceNetwork, count: number): Promise<Host[]> {
  return Promise.all(Array.from({ length: count }, () => network.addHost()));
}
