import type { DndErrorCode, WriteOutcome } from "../errors.ts";
import type { CallOptions, ConsistencyLevel } from "../options.ts";
import type { ExportLine } from "../wire/export_format.ts";
import type { ImportSource } from "../wire/import_source.ts";
import type { ClusterInfo, KeyDiagnostics, Readiness, Ring } from "./cluster.ts";
import type { History } from "./history.ts";
import type { Top } from "./top.ts";

/** Monitoring, membership and backup operations. Results have the same shape as over HTTP. */
export interface AdminApi {
  /** Describes the responding node and its view of the cluster's membership. */
  cluster(options?: CallOptions): Promise<ClusterInfo>;

  /** Reports the node's requests of the last ten minutes, and the latest cluster events. */
  history(options?: CallOptions): Promise<History>;

  /** Reports the busiest keys and the latest slow operations. It needs the role `admin`. */
  top(options?: CallOptions): Promise<Top>;

  /** Reports whether the node is ready and, if it is not, why. */
  readiness(options?: CallOptions): Promise<Readiness>;

  /** Reports the version of a key on each of its replicas, and which version wins. */
  explain(key: string, options?: CallOptions): Promise<KeyDiagnostics>;

  /** Reports partition assignment, rebalancing progress and the load on each member. */
  ring(options?: CallOptions): Promise<Ring>;

  /** Changes the replication factor. The cluster rebalances in the background. */
  setRing(change: { replicas: number | "all" }, options?: CallOptions): Promise<void>;

  /**
   * Streams entries in key order, and throws if the stream is interrupted. `timeoutMs` limits each
   * wait for data, not the whole export. Use `serializeExport()` to write a file with a checksum.
   *
   * Unless `r` is `one`, the export has each transaction whole. For that, it ends with newer lines
   * for the keys that transactions have written meanwhile, some of which may be `deleted`.
   *
   * @throws {DndError} `quorum-unavailable` if some partition has no quorum, unless `r` is `one`;
   * `timeout` if keys keep being written ahead of the export faster than it is read, or if the
   * reader pauses for minutes while transactions run
   */
  export(options?: ExportOptions): AsyncIterableIterator<ExportLine>;

  /**
   * Stores the lines of an export as new writes, and lists the lines that fail in the result.
   * The source is a file as a stream of bytes or text, such as `createReadStream(path)`, or a
   * sequence of entries or lines.
   *
   * `timeoutMs` applies to each chunk of up to 1,000 lines. The import slows down while the
   * cluster is overloaded, so the HTTP client allows a chunk at least two minutes by default.
   *
   * @throws {DndError} `invalid-argument` for a damaged export, an empty file, or bytes that are
   * not UTF-8; earlier lines may be stored
   */
  import(source: ImportSource, options?: ImportOptions): Promise<ImportResult>;

  /**
   * Founds a cluster on a node that has seeds, once all of them have answered, and waits until the
   * nodes are in sync. If the node or a seed already has a cluster, it changes nothing. A client
   * with several URLs tries another only if the request has had no effect.
   *
   * @throws {DndError} `timeout`, naming the nodes that have not answered or are not in sync;
   * `invalid-argument` if `expect` is not a positive integer
   */
  init(options?: InitOptions): Promise<InitResult>;

  /**
   * Makes the node join a cluster through these seeds, each a gossip address as `host:port`.
   *
   * @throws {DndError} `foreign-cluster` if the node and a seed are already in different clusters
   */
  join(peers: readonly string[], options?: CallOptions): Promise<void>;

  /**
   * Decommissions the node: it hands off its partitions, leaves the cluster and stops. That can
   * take hours, so the default timeout does not apply. The node continues if the call is aborted.
   *
   * @throws {DndError} `invalid-argument` if the client has several URLs, because failover could
   * decommission the wrong node
   */
  leave(options?: CallOptions): Promise<RemovalResult>;

  /**
   * Removes a dead or stopped member, given its id, and reassigns its partitions. A member with a
   * key mismatch counts as dead. Also takes one of the `replacedMembers`.
   *
   * The cluster stops keeping tombstones for the member. If it returns after the purge horizon has
   * passed it, which may happen at once, it quarantines its old data instead of merging it.
   *
   * @throws {DndError} `last-replica` if one of its partitions has no live replica and `force` is
   * not set; `not-found` for an unknown id; `invalid-argument` if the member is running
   */
  forget(node: string, options?: ForgetOptions): Promise<RemovalResult>;

  /** Returns the node's metrics in the Prometheus text format. */
  metrics(options?: CallOptions): Promise<string>;
}

/** Options for {@linkcode AdminApi.export}. `timeoutMs` is for each page, and 30 s by default. */
export interface ExportOptions extends CallOptions {
  /** Exports only keys with this prefix. Default: all keys. */
  prefix?: string | undefined;
  /**
   * With `quorum`, the export reflects every quorum write and delete that was acknowledged before
   * it began. `one` works without a majority, but may miss them. Default: `quorum`.
   */
  r?: ConsistencyLevel | undefined;
}

/** Options for {@linkcode AdminApi.import}. */
export interface ImportOptions extends CallOptions {
  /**
   * How many replicas must store each entry. With `one`, an import through a node that is cut off
   * succeeds, and may later overwrite what the majority has written. Default: `quorum`.
   */
  w?: ConsistencyLevel | undefined;
}

/** Options for {@linkcode AdminApi.init}. */
export interface InitOptions extends CallOptions {
  /**
   * How many nodes must have answered, including this one. Set it if a seed is a DNS name that may
   * not list every node yet. Default: 1.
   */
  expect?: number | undefined;
}

/** The result of {@linkcode AdminApi.init}. */
export interface InitResult {
  /** False if the node or one of its seeds already had a cluster. */
  founded: boolean;
  /** The id of the new or existing cluster. */
  clusterId: string;
}

/** Options for {@linkcode AdminApi.forget}. */
export interface ForgetOptions extends CallOptions {
  /** Removes the member even if keys may be lost with it. Default: false. */
  force?: boolean | undefined;
}

/** The result of {@linkcode AdminApi.leave} and {@linkcode AdminApi.forget}. */
export interface RemovalResult {
  /** For display, if the remaining members lack partitions, or will tolerate no failure. */
  warning?: string;
}

/** The result of {@linkcode AdminApi.import}. */
export interface ImportResult {
  /** The number of entries that were stored. */
  imported: number;
  /** The number of entries that had expired, and were not stored. Absent if there are none. */
  skipped?: number;
  /**
   * The first 1,000 lines that failed, numbered from 1. `outcome` tells whether a line may be
   * stored.
   */
  failed: { line: number; code: DndErrorCode; detail: string; outcome?: WriteOutcome }[];
  /** The number of further lines that failed. Absent if `failed` lists them all. */
  omittedFailures?: number;
}
