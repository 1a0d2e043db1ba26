// The application data that each node attaches to its gossip record.
import { createHash } from "node:crypto";
import type { GossipMember, GossipNode } from "@dnd/gossip";
import type { VersionedMap } from "@dnd/store";
import { isHostPort } from "../../addresses.ts";
import type { NodeSettings } from "../../options.ts";

const MACHINE_HASH_LENGTH = 8;

export interface NodeMetadata {
  zone?: string;
  group?: string;
  weight?: number;
  /** A hash of the machine's name, for which there is no room. */
  host?: string;
  /** The `host:port` of the HTTP API. */
  http?: string;
  /** The HTTP port for browsers, on the same host. */
  webPort?: number;
  /** The `host:port` of the Redis Cluster port, while clients should use it. */
  redisCluster?: string;
  /** True while that port is about to be withdrawn. */
  draining?: boolean;
  /** Free disk space, rounded down. Absent for an ephemeral node. */
  availableBytes?: number;
  /** True while the node is being decommissioned. */
  leaving?: boolean;
}

/** Returns the fields that do not change while the node runs. */
export function fixedMetadata({ zone, group, weight, machine }: NodeSettings): NodeMetadata {
  const hash = machine && createHash("sha256").update(machine).digest("base64url");
  const host = hash?.slice(0, MACHINE_HASH_LENGTH);
  return { zone, group, weight, host };
}

/** Reads the metadata of a member. It came over the network, so invalid fields are dropped. */
export function readMetadata({ metadata }: GossipMember): NodeMetadata {
  const { zone, group, weight, host, availableBytes, leaving } = metadata;
  const { http, webPort, redisCluster, draining } = metadata;

  return {
    zone: typeof zone === "string" ? zone : undefined,
    group: typeof group === "string" ? group : undefined,
    weight: typeof weight === "number" && weight > 0 ? weight : undefined,
    host: typeof host === "string" ? host : undefined,
    http: typeof http === "string" ? http : undefined,
    webPort: Number.isInteger(webPort) ? (webPort as number) : undefined,
    redisCluster: isHostPort(redisCluster) ? redisCluster : undefined,
    draining: draining === true,
    availableBytes: typeof availableBytes === "number" ? availableBytes : undefined,
    leaving: leaving === true,
  };
}

/** Updates this node's metadata field by field, and gossips it only when it has changed. */
export class MetadataPublisher {
  readonly #gossip: GossipNode;
  #current: NodeMetadata;

  /** @param initial the metadata with which gossip was started */
  constructor(gossip: GossipNode, initial: NodeMetadata) {
    this.#gossip = gossip;
    this.#current = initial;
  }

  async publish(fields: NodeMetadata): Promise<void> {
    const updated = { ...this.#current, ...fields };
    if (JSON.stringify(updated) === JSON.stringify(this.#current)) {
      return;
    }

    this.#current = updated;
    await this.#gossip.setMetadata(updated);
  }

  /**
   * Publishes the free disk space, which other nodes check before they hand off partitions. It is
   * rounded down to one significant digit, so that small changes cause no gossip.
   */
  async publishDiskSpace(map: VersionedMap): Promise<void> {
    const exactBytes = await map.disk.availableBytes();
    const magnitude = 10 ** Math.floor(Math.log10(Math.max(exactBytes, 1)));
    await this.publish({ availableBytes: Math.floor(exactBytes / magnitude) * magnitude });
  }
}
