// The policy of every RPC, for both of its ends. `peer.proto` in @dnd/protocol says what each does.
// All fields are required, so a new RPC does not compile until each decision has been made.
import { DndError } from "@dnd/api";
import type { Priority } from "@dnd/async";
import {
  BUCKET_COUNT,
  countFields,
  decode,
  type MessageShape,
  type Messages,
  PARTITION_COUNT,
  POSITIONS_PER_BUCKET,
  RPC_NAMES,
  type RpcName,
} from "@dnd/protocol";
import {
  isRpcError,
  MAX_BUCKETS_PER_PAGE,
  MAX_MESSAGE_BYTES,
  MAX_MESSAGE_ENTRIES,
} from "./transport.ts";

const KIB = 1024;
const MIB = 1024 * KIB;

/** Limits a request's fields. A byte limit is not enough: two bytes can decode to an object. */
const MAX_FIELDS = 100_000;

interface RpcPolicy<Name extends RpcName> {
  /** The default priority, which a request can override. */
  priority: Priority;
  /** The group of pooled connections that carries the RPC. Paced requests use `paced` instead. */
  lane: "prompt" | "pages" | "longPolls";
  /**
   * What it does with entries:
   *
   * - `write`: sends them to the peer
   * - `read`: returns them, or something that is derived from them
   * - `metadata`: nothing, so a store that is older than the purge horizon may use it
   * - `diagnostic`: nothing, and even a member that has been removed may use it
   */
  access: "write" | "read" | "metadata" | "diagnostic";
  /**
   * What it tells the caller about the peer's health:
   *
   * - `latency`: a healthy peer responds at once, and the time is comparable between peers
   * - `silence`: a healthy peer responds within an fsync
   * - `failure`: it may take long, so only its failure counts
   * - `nothing`: it bypasses the circuit breaker
   */
  reveals: "latency" | "silence" | "failure" | "nothing";
  /** Whether a small request can take megabytes to answer, so that only a few may run at once. */
  isExpensive: boolean;
  /** Protects against faulty or hostile callers. See "Limits" in SPEC.md. */
  limits: {
    /** The size of the encoded request. */
    bytes: number;
    /** The field numbers of the nested messages, whose own fields count towards `MAX_FIELDS`. */
    shape?: MessageShape;
    check?(request: Messages[`${Name}Request`]): void;
  };
}

const TABLE_SHAPE: MessageShape = { 1: {}, 4: { 2: {} } };

const UPDATE_LIMITS: RpcPolicy<"Replicate" | "Repair">["limits"] = {
  bytes: 24 * MIB,
  shape: { 1: { 1: {} } },
  check: ({ update }) => checkCount(update?.entries ?? [], "entries"),
};

/** Defaults for an RPC that returns one page of a scan of the peer's store. */
const PAGE = { lane: "pages", access: "read", reveals: "failure", isExpensive: true } as const;

/** Defaults for an RPC that the peer answers from memory, or after a small read or write. */
const CONTROL = { priority: "unpaced", lane: "prompt", isExpensive: false } as const;

/** Defaults for an RPC that the peer holds open until an event occurs. */
const LONG_POLL = { ...CONTROL, lane: "longPolls", access: "read" } as const;

export const RPCS: { readonly [Name in RpcName]: RpcPolicy<Name> } = {
  Read: {
    priority: "client",
    lane: "prompt",
    access: "read",
    reveals: "latency",
    isExpensive: true,
    limits: {
      bytes: 2 * MIB,
      shape: { 11: {} },
      check({ keys, headerKeys, lookups, salvagedPartitions }) {
        checkCount({ length: keys.length + headerKeys.length + lookups.length }, "keys");
        checkCount(salvagedPartitions, "partitions", PARTITION_COUNT);
      },
    },
  },
  Replicate: {
    priority: "client",
    lane: "prompt",
    access: "write",
    reveals: "silence",
    isExpensive: false,
    limits: {
      ...UPDATE_LIMITS,
      check({ update, deadlines, demotedEntries }) {
        checkCount(update?.entries ?? [], "entries");
        checkCount(deadlines, "deadlines");
        checkCount(demotedEntries, "demoted entries");
      },
    },
  },
  Paxos: {
    priority: "client",
    lane: "prompt",
    access: "write",
    reveals: "silence",
    isExpensive: false,
    limits: {
      bytes: 24 * MIB,
      shape: { 1: { 3: { 1: {}, 2: {}, 5: {} } } },
      check: ({ messages }) => checkCount(messages, "messages"),
    },
  },
  Repair: {
    priority: "paced",
    lane: "pages",
    access: "write",
    reveals: "failure",
    isExpensive: false,
    limits: UPDATE_LIMITS,
  },

  List: { ...PAGE, priority: "client", limits: { bytes: 64 * KIB } },
  Scan: {
    ...PAGE,
    priority: "client",
    limits: {
      bytes: 64 * KIB,
      check: ({ position }) => checkRange([position], BUCKET_COUNT * POSITIONS_PER_BUCKET),
    },
  },
  Copy: { ...PAGE, priority: "paced", limits: { bytes: 64 * KIB } },
  ListRecords: { ...PAGE, priority: "unpaced", limits: { bytes: KIB } },
  Count: { ...PAGE, priority: "paced", limits: { bytes: 4 * MIB, check: checkBuckets } },
  ListVersions: { ...PAGE, priority: "paced", limits: { bytes: 64 * KIB, check: checkBuckets } },
  GetDigests: {
    ...PAGE,
    priority: "unpaced",
    isExpensive: false,
    limits: {
      bytes: 4 * MIB,
      shape: { 2: TABLE_SHAPE },
      check({ partitions }) {
        checkCount(partitions, "partitions", PARTITION_COUNT);
        checkRange(partitions, PARTITION_COUNT);
      },
    },
  },

  // The snapshot RPCs are unpaced, because the store already paces the verification of the files. A
  // paced handler would hold the pacer's turn while the store waits for it.
  OpenSnapshot: { ...PAGE, priority: "unpaced", limits: { bytes: 64 * KIB } },
  ReadSnapshot: {
    ...PAGE,
    priority: "unpaced",
    limits: {
      bytes: 64 * KIB,
      check: ({ maxBytes }) => checkRange([maxBytes], MAX_MESSAGE_BYTES + 1),
    },
  },
  CloseSnapshot: {
    ...CONTROL,
    access: "diagnostic",
    reveals: "nothing",
    limits: { bytes: 64 * KIB },
  },

  PollChanges: { ...LONG_POLL, reveals: "nothing", limits: { bytes: 64 * KIB } },
  AwaitHints: {
    ...LONG_POLL,
    reveals: "failure",
    limits: { bytes: 64 * KIB, check: ({ memberIds }) => checkCount(memberIds, "members", 2) },
  },

  Offer: {
    ...CONTROL,
    access: "read",
    reveals: "failure",
    limits: {
      bytes: MIB,
      shape: { 1: {} },
      check: ({ versions, renewedKeys }) => checkCount([...versions, ...renewedKeys], "keys"),
    },
  },
  SyncRoutingTable: {
    ...CONTROL,
    access: "metadata",
    reveals: "failure",
    limits: { bytes: 4 * MIB, shape: { 1: TABLE_SHAPE } },
  },
  Heartbeat: { ...CONTROL, access: "metadata", reveals: "latency", limits: { bytes: 64 * KIB } },
  GetStatus: { ...CONTROL, access: "metadata", reveals: "failure", limits: { bytes: 64 * KIB } },
  GetActivity: { ...CONTROL, access: "metadata", reveals: "nothing", limits: { bytes: 64 * KIB } },
  ProbeTransaction: { ...CONTROL, access: "metadata", reveals: "nothing", limits: { bytes: KIB } },
  Join: { ...CONTROL, access: "metadata", reveals: "failure", limits: { bytes: KIB } },
  PrepareInit: { ...CONTROL, access: "metadata", reveals: "failure", limits: { bytes: KIB } },
  GetTime: { ...CONTROL, access: "diagnostic", reveals: "nothing", limits: { bytes: 64 * KIB } },
  Echo: {
    ...CONTROL,
    access: "diagnostic",
    reveals: "nothing",
    limits: {
      bytes: 64 * KIB,
      check: ({ responseBytes }) => checkRange([responseBytes], 64 * KIB),
    },
  },
};

/** The names of each RPC's messages, which would otherwise be built and hashed for every call. */
export const MESSAGES = Object.fromEntries(
  RPC_NAMES.map((name) => [name, { request: `${name}Request`, response: `${name}Response` }]),
) as { readonly [Name in RpcName]: { request: `${Name}Request`; response: `${Name}Response` } };

export function isRpcName(name: string): name is RpcName {
  return Object.hasOwn(RPCS, name);
}

export function carriesEntries(name: RpcName): boolean {
  return RPCS[name].access === "write" || RPCS[name].access === "read";
}

/** The priority that a request states, or else the default of its RPC. */
export function priorityOf(name: RpcName, request: unknown): Priority {
  const { priority } = request as { priority?: string };
  const isStated = priority === "client" || priority === "unpaced" || priority === "paced";
  return isStated ? priority : RPCS[name].priority;
}

/**
 * Decodes an untrusted request. The transport has checked its size.
 *
 * @throws {DndError} `invalid-request` if it is malformed or exceeds a limit
 */
export function decodeRequest(name: RpcName, body: Uint8Array): unknown {
  const { limits } = RPCS[name] as RpcPolicy<RpcName>;

  try {
    if (countFields(body, { shape: limits.shape, upTo: MAX_FIELDS + 1 }) > MAX_FIELDS) {
      throw new DndError("invalid-request", `The request has more than ${MAX_FIELDS} fields`);
    }
    const request = decode(MESSAGES[name].request, body);
    limits.check?.(request);
    return request;
  } catch (cause) {
    if (isRpcError(cause)) {
      throw cause;
    }
    throw new DndError("invalid-request", `The body is not a valid ${name}Request`, { cause });
  }
}

function checkBuckets({ buckets }: { buckets: number[] }): void {
  checkCount(buckets, "buckets", MAX_BUCKETS_PER_PAGE);
  checkRange(buckets, BUCKET_COUNT);
}

function checkCount(items: { length: number }, noun: string, limit = MAX_MESSAGE_ENTRIES): void {
  if (items.length > limit) {
    const message = `The request has ${items.length} ${noun}, but the limit is ${limit}`;
    throw new DndError("invalid-request", message);
  }
}

function checkRange(indexes: readonly number[], count: number): void {
  const invalid = indexes.find((index) => index >= count);
  if (invalid !== undefined) {
    throw new DndError("invalid-request", `Expected 0 to ${count - 1}, but got ${invalid}`);
  }
}
