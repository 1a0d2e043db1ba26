// The single definition of a node's options. The command-line flags and their help text, the
// environment variables, the options of `createNode()` and the reference page all derive from it.
import { isIP } from "node:net";
import { parseDuration } from "@dnd/api";
import { z } from "zod";
import { bracketIpv6, isHostPort, toBindAddress } from "./addresses.ts";

const HOST_PATTERN = String.raw`(\[[\da-fA-F:.]+\]|\w([\w.-]*\w)?)`;

/** Matches the numbers from 1 to 65535. Unlike a refinement, a pattern also appears in OpenAPI. */
const PORT_PATTERN = String.raw`([1-9]\d{0,3}|[1-5]\d{4}|6[0-4]\d{3}|65[0-4]\d{2}|655[0-2]\d|6553[0-5])`;

function integerBetween(noun: string, { min, max }: { min: number; max: number }) {
  const error = `expected ${noun} from ${min} to ${max}`;
  return z.int({ error }).min(min, { error }).max(max, { error });
}

function stringMatching(pattern: RegExp, expected: string) {
  const error = `expected ${expected}`;
  return z.string({ error }).regex(pattern, { error });
}

function oneOf<const Choices extends readonly string[]>(...choices: Choices) {
  return z.enum(choices, { error: `expected one of ${choices.join(", ")}` });
}

const port = integerBetween("a port", { min: 0, max: 65_535 });
const portOrOff = z.union([port, z.literal("off")], {
  error: "expected a port from 0 to 65535, or off",
});
const flag = z.boolean({ error: "expected true (or 1, on) or false (or 0, off)" });
const path = stringMatching(/./, "a path");
const label = stringMatching(/^.{1,64}$/u, "1 to 64 characters");
const hostName = stringMatching(new RegExp(`^${HOST_PATTERN}$`), "a host name");
const hostWithOptionalPort = z
  .string({ error: "expected host or host:port" })
  // Kubernetes and other tools provide an IPv6 address without brackets.
  .overwrite(bracketIpv6)
  .regex(new RegExp(`^${HOST_PATTERN}(:${PORT_PATTERN})?$`), {
    error: "expected host or host:port",
  })
  .refine((text) => isHostPort(text, 0), { error: "expected a valid host name or IP address" });
const origin = stringMatching(/^https?:\/\/[^/?#\s]+$/, "an origin such as https://example.org");

/** The zone and the group share the 512 bytes of JSON that a node can gossip with its addresses. */
const MAX_PLACEMENT_LABEL_BYTES = 64;

// Two names that look alike would place replicas differently, for no visible reason.
const placementLabel = stringMatching(
  /^(?!\s)[^\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]+(?<!\s)$/u,
  "a name of printable characters that neither starts nor ends with a space",
).refine(
  (name) => Buffer.byteLength(JSON.stringify(name).slice(1, -1)) <= MAX_PLACEMENT_LABEL_BYTES,
  {
    error: `expected at most ${MAX_PLACEMENT_LABEL_BYTES} bytes, counting quotes and backslashes twice`,
  },
);

const addressError = { error: "expected an IP address" };
const bindAddress = z
  .string(addressError)
  // An IPv6 address may be written in brackets, as in a URL.
  .transform((address) => address.replace(/^\[(.*)\]$/, "$1"))
  .refine((address) => address === "localhost" || isIP(address) !== 0, addressError)
  .transform(toBindAddress);

const weightError = { error: "expected a number from 0.01 to 100" };
const weight = z.number(weightError).min(0.01, weightError).max(100, weightError);

const durationError = {
  error: "expected a duration up to 99999d, such as 30s, 10m or 1h30m, or off",
};
const durationOrOff = z
  .string(durationError)
  .refine((text) => text === "off" || parseDuration(text) !== undefined, durationError);

const SIZE_UNITS: Record<string, number> = { KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30 };
const SIZE_PATTERN = /^(?<amount>\d+(\.\d+)?)(?<unit>[KMG]iB)$/;
const size = stringMatching(SIZE_PATTERN, "a size such as 256MiB or 2GiB");

/** Converts a size that the schema has accepted, such as `1.5GiB`, to whole bytes. */
export function parseSize(text: string): number {
  const { amount = "", unit = "" } = SIZE_PATTERN.exec(text)?.groups ?? {};
  return Math.floor(Number(amount) * (SIZE_UNITS[unit] ?? NaN));
}

/** The address of a node's peer port, as `host:port`. */
export const hostPortSchema: z.ZodString = stringMatching(
  new RegExp(`^${HOST_PATTERN}:${PORT_PATTERN}$`),
  "host:port, such as 10.0.0.1:5000 or [::1]:5000",
);

/** The number of replicas of each key, or "all" to store every key on every member. */
export const replicationFactorSchema = z.union(
  // An enum, because clients from openapi-python-client cannot parse a union with a literal.
  [integerBetween("an integer", { min: 1, max: 255 }), z.enum(["all"])],
  { error: "expected an integer from 1 to 255, or all" },
);

/** All options. The fields of each `meta()` call are described by {@linkcode OptionInfo}. */
export const optionsSchema = z.strictObject({
  port: port.default(5000).meta({
    description: "Port for gossip (UDP) and RPCs between nodes (TCP); 0 picks a free port",
    shortFlag: "p",
    placeholder: "port",
  }),
  serverPort: portOrOff.default(6000).meta({
    description: "Port of the HTTP API, or off; 0 picks a free port",
    placeholder: "port",
  }),
  webPort: portOrOff.optional().meta({
    description: "Second port of the HTTP API, or off; browsers and fetch() block port 6000",
    placeholder: "port",
    defaultDescription: "server port + 80",
  }),
  redisPort: portOrOff.default("off").meta({
    description: "Port for Redis clients, or off; 0 picks a free port",
    placeholder: "port",
  }),
  redisClusterPort: portOrOff.default("off").meta({
    description:
      "Port for Redis Cluster clients, which route keys and fail over, or off; 0 picks a free port",
    placeholder: "port",
  }),
  redisClusterAdvertise: hostWithOptionalPort.optional().meta({
    description: "Address at which Redis Cluster clients reach this node",
    placeholder: "host[:port]",
    defaultDescription: "the advertised host",
  }),
  consistency: oneOf("prefer-quorum", "quorum", "one")
    .default("prefer-quorum")
    .meta({
      description:
        "Consistency level of the reads, lists and writes that name none. prefer-quorum uses a " +
        "majority while one can answer, and otherwise what is reachable",
      placeholder: "level",
    }),
  redisConsistency: oneOf("quorum", "one").default("quorum").meta({
    description: "Consistency level of the commands of Redis clients",
    placeholder: "level",
  }),
  redisRenewalSlack: durationOrOff.default("off").meta({
    description:
      "Skip an EXPIRE, PEXPIRE or GETEX that would extend a key's life by less than this, and by " +
      "less than 5% of the new TTL, or off",
    placeholder: "duration",
  }),
  address: bindAddress.prefault("localhost").meta({
    description: "IP address to bind; :: means all IPv4 and IPv6 interfaces",
    defaultDescription: "127.0.0.1",
    shortFlag: "a",
    placeholder: "address",
  }),
  serverAddress: bindAddress.optional().meta({
    description: "IP address to bind for the HTTP API and the Redis ports",
    placeholder: "address",
    defaultDescription: "the bind address",
  }),
  advertise: hostWithOptionalPort.optional().meta({
    description: "Address at which other nodes reach this node",
    placeholder: "host[:port]",
    defaultDescription: "the bind address",
  }),
  dataDir: path.optional().meta({
    description: "Directory for the database, the node id and the member list",
    placeholder: "directory",
    defaultDescription: ".dnd/<port>",
  }),
  ephemeral: flag.default(false).meta({
    description: "Keep data in a temporary directory; the node leaves the cluster when it stops",
  }),
  durability: oneOf("sync", "async").default("sync").meta({
    description: "Acknowledge a write after it is flushed to disk (sync) or before (async)",
    placeholder: "mode",
  }),
  cacheSize: size.optional().meta({
    description: "Memory for cached records, at least 1MiB; it is taken only as it is needed",
    placeholder: "size",
    defaultDescription: "half of the memory beyond 768MiB, from 32MiB to 1GiB",
  }),
  cluster: label.default("dnd").meta({
    description: "Cluster name; nodes with different cluster names do not communicate",
    placeholder: "name",
  }),
  name: label.optional().meta({
    description: "Display name of the node; a new node replaces a dead member with the same name",
    placeholder: "name",
    defaultDescription: "<hostname>:<port>",
  }),
  keyFile: path.optional().meta({
    description:
      "File of shared keys that encrypt traffic between nodes, one per line; the first key " +
      "encrypts and any key decrypts (see dnd keygen)",
    placeholder: "file",
  }),
  tokenFile: path.optional().meta({
    description:
      "File of bearer tokens, which are also the passwords of Redis clients, one " +
      "`<role> <token> [prefix]` per line; the roles are read, write and admin, and a prefix " +
      "limits a read or write token to the keys that start with it",
    placeholder: "file",
  }),
  tlsCert: path.optional().meta({
    description: "TLS certificate (PEM); serves the HTTP API and the Redis ports over TLS",
    placeholder: "file",
  }),
  tlsKey: path.optional().meta({
    description: "Private key (PEM) of the TLS certificate",
    placeholder: "file",
  }),
  tlsClientCa: path.optional().meta({
    description: "Require client certificates signed by this CA (PEM), except for health checks",
    placeholder: "file",
  }),
  allowHost: z.array(hostName).default([]).meta({
    description: "Additional name to accept in the Host header when bound to a loopback address",
    placeholder: "name",
  }),
  allowOrigin: z.array(origin).default([]).meta({
    description: "Origin whose web pages may call the HTTP API (CORS)",
    placeholder: "origin",
  }),
  insecure: flag.default(false).meta({
    description: "Allow binding a non-loopback address without encryption or authentication",
  }),
  replicas: replicationFactorSchema.default(3).meta({
    description: "Replication factor, or all; applies only to the node that founds a cluster",
    placeholder: "n",
  }),
  replaceAfter: durationOrOff.default("10m").meta({
    description:
      "How long a member may be down before it is removed and its partitions are " +
      "re-replicated, or off",
    placeholder: "duration",
  }),
  rejoin: flag.default(false).meta({
    description: "Let a decommissioned data directory join its cluster again",
  }),
  moveTo: stringMatching(/^[0-9a-f]{16}$/, "a cluster id of 16 hexadecimal digits")
    .optional()
    .meta({
      description:
        "Move the node to the cluster with this id, and merge its data into that cluster",
      placeholder: "id",
    }),
  zone: placementLabel.optional().meta({
    description: "Failure domain of the node, such as a rack; replicas are spread across zones",
    placeholder: "name",
  }),
  group: placementLabel.optional().meta({
    description: "Replica group of the node; the members of a group store the same partitions",
    placeholder: "name",
  }),
  machine: stringMatching(/^[!-~]{1,253}$/, "a host name of up to 253 characters")
    .optional()
    .meta({
      description:
        "Machine on which the node's container runs; replicas are spread across machines",
      placeholder: "name",
    }),
  weight: weight.default(1).meta({
    description: "Capacity relative to other nodes; a higher weight is assigned more partitions",
    placeholder: "n",
  }),
  profile: oneOf("local", "lan", "wan").default("lan").meta({
    description: "Failure detection timing for one machine, one data centre or several regions",
    placeholder: "preset",
  }),
  maxValueBytes: integerBetween("a number of bytes", { min: 1, max: 16_777_216 })
    .default(1_048_576)
    .meta({
      description: "Maximum size of a value in bytes",
      placeholder: "n",
    }),
  logLevel: oneOf("trace", "debug", "info", "warn", "error", "silent").default("info").meta({
    description: "Minimum level of log messages",
    placeholder: "level",
  }),
  slowThreshold: durationOrOff.default("100ms").meta({
    description: "Operations that take this long are listed by dnd top and SLOWLOG, or off",
    placeholder: "duration",
  }),
  accessLog: flag.default(false).meta({
    description: "Log every HTTP request",
  }),
  seeds: z
    .array(hostPortSchema)
    .default([])
    .meta({
      description:
        "Gossip addresses of the nodes through which to join a cluster. An empty node with seeds " +
        "waits for a member or for dnd init; one without seeds founds a cluster",
      placeholder: "host:port",
    }),
});

export type OptionName = keyof typeof optionsSchema.shape;

/** The JSON Schema of one option, with extra fields for the help text and the documentation. */
export interface OptionInfo {
  description: string;
  type?: "integer" | "number" | "boolean" | "string" | "array";
  default?: string | number | boolean | string[];
  enum?: string[];
  /** A one-letter alias, such as "p" for `-p`. */
  shortFlag?: string;
  /** The name of the value, such as "file" in `--key-file <file>`. Absent for boolean options. */
  placeholder?: string;
  /** Describes a default that depends on other options. */
  defaultDescription?: string;
}

/** Describes every option, keyed by its camelCase name. */
export function describeOptions(): Record<OptionName, OptionInfo> {
  const { properties } = z.toJSONSchema(optionsSchema, { io: "input" });
  return properties as Record<OptionName, OptionInfo>;
}
