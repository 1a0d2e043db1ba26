// The limits on the contents of an RPC request ("Limits" in the protocol's SPEC.md). A node never
// exceeds them, so they only stop a faulty or hostile caller.
import { DndError } from "@dnd/api";
import {
  BUCKET_COUNT,
  countFields,
  decode,
  type MessageShape,
  type Messages,
  PARTITION_COUNT,
  type RpcName,
} from "@dnd/protocol";
import { END_POSITION } from "./replica/scan_page.ts";
import { MAX_BUCKETS_PER_PAGE } from "./replica/version_pages.ts";
import { isRpcError, MAX_MESSAGE_ENTRIES, MAX_REQUEST_BYTES } from "./rpc/transport.ts";

/** Two bytes on the wire can decode to a whole object, so a limit in bytes is not enough. */
const MAX_FIELDS = 100_000;

interface RequestLimits<Name extends RpcName> {
  /** The field numbers of the nested messages, whose own fields also count towards `MAX_FIELDS`. */
  shape?: MessageShape;
  check?(request: Messages[`${Name}Request`]): void;
}

const TABLE_SHAPE: MessageShape = { 1: {}, 4: { 2: {} } };

const UPDATE_LIMITS: RequestLimits<"Replicate" | "Repair"> = {
  shape: { 1: { 1: {} } },
  check: ({ update }) => checkCount(update?.entries ?? [], "entries"),
};

const BUCKETS_LIMITS: RequestLimits<"ListVersions" | "Count"> = {
  check({ buckets }) {
    checkCount(buckets, "buckets", MAX_BUCKETS_PER_PAGE);
    checkRange(buckets, BUCKET_COUNT);
  },
};

const LIMITS: { [Name in RpcName]: RequestLimits<Name> } = {
  SyncRoutingTable: { shape: { 1: TABLE_SHAPE } },
  Replicate: UPDATE_LIMITS,
  Repair: UPDATE_LIMITS,
  Offer: {
    shape: { 1: {} },
    check: ({ versions, renewedKeys }) => checkCount([...versions, ...renewedKeys], "keys"),
  },
  Read: {
    shape: { 11: {} },
    check({ keys, headerKeys, lookups, salvagedPartitions }) {
      checkCount([...keys, ...headerKeys, ...lookups], "keys");
      checkCount(salvagedPartitions, "partitions", PARTITION_COUNT);
    },
  },
  Copy: {},
  List: {},
  Scan: { check: ({ position }) => checkRange([position], END_POSITION) },
  Count: BUCKETS_LIMITS,
  PollChanges: {},
  Paxos: {
    shape: { 1: { 3: { 1: {}, 2: {} } } },
    check: ({ messages }) => checkCount(messages, "messages"),
  },
  GetDigests: {
    shape: { 2: TABLE_SHAPE },
    check({ partitions }) {
      checkCount(partitions, "partitions", PARTITION_COUNT);
      checkRange(partitions, PARTITION_COUNT);
    },
  },
  ListVersions: BUCKETS_LIMITS,
  AwaitHints: { check: ({ memberIds }) => checkCount(memberIds, "members", 2) },
  GetStatus: {},
  Echo: { check: ({ responseBytes }) => checkRange([responseBytes], MAX_REQUEST_BYTES.Echo) },
  GetTime: {},
  Heartbeat: {},
  Join: {},
  PrepareInit: {},
};

/**
 * Decodes an untrusted request.
 *
 * @throws {DndError} `invalid-request` if it is malformed or exceeds a limit
 */
export function decodeRequest(name: RpcName, body: Uint8Array): unknown {
  const limits = LIMITS[name] as RequestLimits<RpcName>;

  try {
    if (countFields(body, { shape: limits.shape, upTo: MAX_FIELDS + 1 }) > MAX_FIELDS) {
      throw new DndError("invalid-request", `The request has more than ${MAX_FIELDS} fields`);
    }
    const request = decode(`${name}Request`, body);
    limits.check?.(request);
    return request;
  } catch (cause) {
    if (isRpcError(cause)) {
      throw cause;
    }
    throw new DndError("invalid-request", `The body is not a valid ${name}Request`, { cause });
  }
}

function checkCount(items: readonly unknown[], noun: string, limit = MAX_MESSAGE_ENTRIES): void {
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
