/** The properties of a member that determine its partitions. */
export interface PlacementMember {
  readonly id: string;
  /** Its share of the partitions, relative to the other members. Default: 1. */
  readonly weight?: number | undefined;
  /** Its failure domain. The replicas of a partition go to different zones where possible. */
  readonly zone?: string | undefined;
  /** Its machine. As far as the zones allow, the replicas of a partition go to different hosts. */
  readonly host?: string | undefined;
  /** Its replica group, whose members are assigned the same partitions. Default: its id. */
  readonly group?: string | undefined;
}

/** Another member of the cluster, as the membership protocol reports it. */
export interface Peer extends PlacementMember {
  /** The `host:port` of its peer RPC server. */
  readonly address: string;
  /** A label for messages. Default: the address. */
  readonly name?: string;
  /**
   * Whether the failure detector considers it alive. A member that is down keeps its partitions,
   * and catches up through anti-entropy when it returns.
   */
  readonly isAlive: boolean;
  /** It is down because it has shut down gracefully, and not because contact was lost. */
  readonly isStopped?: boolean;
  /** Its event loop is blocked, so its responses may be slow. */
  readonly isStalled?: boolean;
  /** It is being decommissioned, so no partition is assigned to it. */
  readonly isLeaving?: boolean;
}

export function displayName({ name, address }: Peer): string {
  return name ?? address;
}
