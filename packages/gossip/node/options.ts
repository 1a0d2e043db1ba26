import { BlockList, isIP } from "node:net";
import { KEY_BYTES } from "@dnd/protocol";
import { MAX_PORT, parseHostPort } from "../net/host_port.ts";
import { CLUSTER_ID_PATTERN } from "../swim/discovery/cluster_identity.ts";
import {
  MAX_METADATA_BYTES,
  MAX_NAME_BYTES,
  MEMBER_ID_PATTERN,
} from "../swim/membership/member_update.ts";
import type { SavedMembership } from "../swim/saved_membership.ts";
import { type Profile, TIMINGS } from "../swim/timing.ts";
import type { GossipLogger } from "./logger.ts";
import type { GossipMember, Metadata } from "./member.ts";

/** Options of {@linkcode GossipNode}. */
export interface GossipOptions {
  /** The UDP port to bind. Default: 0, which picks a free port. */
  readonly port?: number;

  /** The IP address to bind. Default: `127.0.0.1`. */
  readonly address?: string;

  /** The `host[:port]` at which other members contact this node. Default: the bound address. */
  readonly advertise?: string;

  /** The `host:port` addresses of nodes to join. Default: the seeds in `savedMembership`. */
  readonly seeds?: readonly string[];

  /** The cluster name, 1 to 64 bytes. Packets of other clusters are dropped. Default: `dnd`. */
  readonly cluster?: string;

  /**
   * The cluster id, 16 lowercase hexadecimal digits. Nodes with different ids refuse each other.
   * With `null`, the node waits for {@linkcode GossipNode.setClusterId}. An id in `savedMembership`
   * takes precedence. Default: sixteen zeros.
   */
  readonly clusterId?: string | null;

  /**
   * A human-readable label of at most 64 bytes. A new node replaces a dead or stopped member that
   * has the same name; see `mayForget`. Default: the advertised address.
   */
  readonly name?: string;

  /** The member id, 32 lowercase hexadecimal digits. Persist it with your data. Default: random. */
  readonly id?: string;

  /**
   * Encryption keys of 32 bytes each. The first key encrypts outgoing packets, and any of them
   * decrypts incoming ones. Default: no encryption.
   */
  readonly keys?: readonly Uint8Array[];

  /** Allows binding a non-loopback address without `keys`. Default: false. */
  readonly insecure?: boolean;

  /** The timing preset. Default: `lan`. */
  readonly profile?: Profile;

  /** Application data to gossip, at most 512 bytes as JSON. Default: `{}`. */
  readonly metadata?: Metadata;

  /** Whether this node has no persistent state, and so leaves when it stops. Default: false. */
  readonly ephemeral?: boolean;

  /** Whether the application has data from before this start. Default: false. */
  readonly established?: boolean;

  /** The result of {@linkcode GossipNode.savedMembership} from before a restart. */
  readonly savedMembership?: SavedMembership;

  /** Default: no logging. */
  readonly logger?: GossipLogger;

  /**
   * A fallback probe over another transport, like memberlist's TCP ping. It is called when a member
   * has failed this node's UDP probe. If it resolves to true, that failure does not lead to the
   * member being declared dead. The signal aborts after one second.
   */
  readonly probe?: (member: GossipMember, signal: AbortSignal) => Promise<boolean>;

  /**
   * Decides whether this node may forget a member that has been down for six days (one hour if it
   * is ephemeral), or that is down and has this node's name. It is called repeatedly until it
   * resolves to true. Default: always true.
   */
  readonly mayForget?: (member: GossipMember) => Promise<boolean>;

  /**
   * Called when this node learns that it was forgotten while it was down or unreachable, or that it
   * left in an earlier run. The node rejoins once the promise resolves, so the application can
   * first deal with outdated state. If the promise rejects, the function is called again after ten
   * seconds.
   */
  readonly onForgotten?: () => Promise<void>;
}

/** Validated options with their defaults filled in. Plain data, so it can be sent to a worker. */
export interface GossipSettings {
  readonly port: number;
  readonly address: string;
  readonly advertise: string | undefined;
  readonly seeds: readonly string[];
  readonly cluster: string;
  readonly clusterId: string | null | undefined;
  readonly name: string | undefined;
  readonly keys: readonly Uint8Array[];
  readonly profile: Profile;

  /** See {@linkcode serializeMetadata}. */
  readonly metadata: string;
  readonly ephemeral: boolean;
  readonly established: boolean;
  readonly savedMembership: SavedMembership | undefined;
}

const MAX_CLUSTER_NAME_BYTES = 64;

const OPTION_TYPES: Record<keyof GossipOptions, string> = {
  port: "number",
  address: "string",
  advertise: "string",
  cluster: "string",
  clusterId: "string",
  name: "string",
  id: "string",
  profile: "string",
  seeds: "array",
  keys: "array",
  insecure: "boolean",
  ephemeral: "boolean",
  established: "boolean",
  metadata: "object",
  savedMembership: "object",
  logger: "object",
  probe: "function",
  mayForget: "function",
  onForgotten: "function",
};

/**
 * Validates options and fills in their defaults.
 *
 * @throws {TypeError} if an option is invalid, or if the node would be open to the network
 */
export function resolveOptions(options: GossipOptions): GossipSettings {
  checkTypes(options);
  const settings: GossipSettings = {
    port: options.port ?? 0,
    address: options.address ?? "127.0.0.1",
    advertise: options.advertise,
    seeds: options.seeds ?? [],
    cluster: options.cluster ?? "dnd",
    clusterId: options.clusterId,
    name: options.name,
    keys: options.keys ?? [],
    profile: options.profile ?? "lan",
    metadata: serializeMetadata(options.metadata ?? {}),
    ephemeral: options.ephemeral ?? false,
    established: options.established ?? false,
    savedMembership: options.savedMembership,
  };

  checkAddresses(settings);
  checkIdentity(settings, options.id);
  checkKeys(settings.keys);

  const { profile, savedMembership, address, keys } = settings;
  if (!Object.hasOwn(TIMINGS, profile)) {
    throw invalidOption("profile", profile, "local, lan or wan");
  }
  if (savedMembership !== undefined && !isSavedMembership(savedMembership)) {
    throw new TypeError(
      "Invalid savedMembership: expected the result of GossipNode.savedMembership()",
    );
  }
  if (!isLoopback(address) && keys.length === 0 && !options.insecure) {
    throw new TypeError(
      `Cannot gossip on ${address} without keys: any host that can reach it could join the ` +
        "cluster. Provide keys, or set the insecure option",
    );
  }

  return settings;
}

/** @throws {TypeError} unless the id has the right form */
export function checkClusterId(clusterId: string): void {
  if (!CLUSTER_ID_PATTERN.test(clusterId)) {
    throw invalidOption("clusterId", clusterId, "16 lowercase hexadecimal digits");
  }
}

/** @throws {TypeError} unless every key has the right length */
export function checkKeys(keys: readonly Uint8Array[]): void {
  for (const [index, key] of keys.entries()) {
    if (!(key instanceof Uint8Array) || key.length !== KEY_BYTES) {
      throw new TypeError(`Invalid key ${index + 1}: expected ${KEY_BYTES} bytes`);
    }
  }
}

/**
 * Returns metadata in its wire form: JSON text, or an empty string for an empty object.
 *
 * @throws {TypeError} unless the metadata is a JSON object within the size limit
 */
export function serializeMetadata(metadata: Metadata): string {
  const json: string | undefined = JSON.stringify(metadata);
  if (!json?.startsWith("{")) {
    throw new TypeError("Invalid metadata: expected a JSON object");
  }

  const sizeBytes = Buffer.byteLength(json);
  if (sizeBytes > MAX_METADATA_BYTES) {
    throw new TypeError(
      `Invalid metadata of ${sizeBytes} bytes: expected at most ${MAX_METADATA_BYTES} as JSON`,
    );
  }

  return json === "{}" ? "" : json;
}

/** A misspelled `seeds` would start another cluster, and `insecure: "false"` would be true. */
function checkTypes(options: GossipOptions): void {
  const typeOf = (value: unknown) => (Array.isArray(value) ? "array" : typeof value);
  if (typeOf(options) !== "object") {
    throw invalidOption("options", options, "an object, such as { port: 5000 }");
  }

  for (const [name, value] of Object.entries(options)) {
    if (!Object.hasOwn(OPTION_TYPES, name)) {
      throw invalidOption("option", name, `one of ${Object.keys(OPTION_TYPES).join(", ")}`);
    }
    // The error leaves out the value, which may be a key.
    const type = OPTION_TYPES[name as keyof GossipOptions];
    if (value != null && typeOf(value) !== type) {
      throw new TypeError(`Invalid ${name} of type ${typeOf(value)}: expected the type ${type}`);
    }
  }
}

function checkAddresses({ port, address, seeds, advertise }: GossipSettings): void {
  if (!Number.isInteger(port) || port < 0 || port > MAX_PORT) {
    throw invalidOption("port", port, `an integer from 0 to ${MAX_PORT}`);
  }
  if (isIP(address) === 0) {
    throw invalidOption("address", address, "an IP address of this machine");
  }

  for (const seed of seeds) {
    parseHostPort(seed);
  }
  if (advertise !== undefined) {
    parseHostPort(advertise, port);
  }
}

function checkIdentity({ cluster, clusterId, name }: GossipSettings, id: string | undefined): void {
  if (cluster === "" || Buffer.byteLength(cluster) > MAX_CLUSTER_NAME_BYTES) {
    throw invalidOption("cluster", cluster, `1 to ${MAX_CLUSTER_NAME_BYTES} bytes`);
  }
  if (clusterId !== undefined && clusterId !== null) {
    checkClusterId(clusterId);
  }
  if (name !== undefined && Buffer.byteLength(name) > MAX_NAME_BYTES) {
    throw invalidOption("name", name, `at most ${MAX_NAME_BYTES} bytes`);
  }
  if (id !== undefined && !MEMBER_ID_PATTERN.test(id)) {
    throw invalidOption("id", id, "32 lowercase hexadecimal digits");
  }
}

function isSavedMembership({ members, incarnation, clusterId }: SavedMembership): boolean {
  if (!Array.isArray(members) || !Number.isSafeInteger(incarnation)) {
    return false;
  }
  return clusterId === undefined ? members.length === 0 : CLUSTER_ID_PATTERN.test(clusterId);
}

function isLoopback(ip: string): boolean {
  const loopback = new BlockList();
  loopback.addSubnet("127.0.0.0", 8, "ipv4");
  loopback.addAddress("::1", "ipv6");
  return loopback.check(ip, isIP(ip) === 6 ? "ipv6" : "ipv4");
}

function invalidOption(name: string, value: unknown, expected: string): TypeError {
  return new TypeError(`Invalid ${name} ${JSON.stringify(value)}: expected ${expected}`);
}
