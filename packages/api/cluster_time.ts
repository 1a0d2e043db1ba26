/**
 * The key of the method by which a client or a node tells the adapters the cluster's time. It is
 * registered, because an application may have loaded several copies of this package.
 */
export const CLUSTER_TIME: unique symbol = Symbol.for("dnd.clusterTime");

/** The earliest and the latest that a time can be, in milliseconds. */
export interface TimeBounds {
  minMs: number;
  maxMs: number;
}

/** A client or a node, as a source of the time that dates versions and TTLs. */
export interface ClusterTimeSource {
  /** Returns the present time since the Unix epoch, or undefined if it is not known. */
  [CLUSTER_TIME](): TimeBounds | undefined;
}
