// The server side of the peer RPCs. `peer.proto` in @dnd/protocol specifies each of them.
import { DndError } from "@dnd/api";
import {
  encode,
  type MessageInput,
  type Messages,
  partitionOf,
  type ReplicaStatus,
  type RpcName,
  type RpcResponse,
} from "@dnd/protocol";
import { encodeDigests, requireDigests, waitForDigests } from "../anti_entropy/digests.ts";
import { listVersions } from "../anti_entropy/version_pages.ts";
import { voteOnAll } from "../atomic/acceptor.ts";
import { mergeReplicated, mergeWhatFits, type NodeContext } from "../context.ts";
import { listLocal } from "../coordinator/list.ts";
import { replicateAsync } from "../coordinator/replicate.ts";
import { scanLocal } from "../coordinator/scan_page.ts";
import type { Heartbeats } from "../heartbeat/heartbeats.ts";
import type { HintDelivery } from "../hints/delivery.ts";
import { PartitionSet } from "../placement/partition_set.ts";
import type { Placement } from "../placement/placement.ts";
import { readBatch, readHeaders } from "./read_batch.ts";
import { decodeRequest } from "./request_limits.ts";
import { isOverload, MAX_MESSAGE_ENTRIES, type RpcHandler } from "./transport.ts";

export interface HandlerContext extends NodeContext {
  readonly hintDelivery: HintDelivery;
  readonly heartbeats: Heartbeats;
  localStatus(): Promise<RpcResponse<"GetStatus">>;
}

type Handlers = {
  [Name in RpcName]: (
    context: HandlerContext,
    request: Messages[`${Name}Request`],
  ) => Promise<MessageInput<`${Name}Response`>>;
};

const handlers: Handlers = {
  async SyncRoutingTable({ placement }, { table }) {
    await placement.mergeRoutingTable(table);
    return { table: placement.routingTable.toMessage() };
  },

  async Replicate(context, { update }) {
    const { placement } = context;
    const entries = update?.entries ?? [];
    // Entries of draining partitions are dropped below. The response must list those partitions
    // even if they stop draining before it is sent, or the coordinator would count an
    // acknowledgement.
    const wereDraining = placement.states.draining;
    const accepted = entries.filter(({ key }) => !placement.states.isDraining(partitionOf(key)));
    const { stored, refused } = await mergeWhatFits(context, accepted, "write");

    for (const entry of stored) {
      // This node is handing the partition off, so it forwards the entry. The coordinator may not
      // know the new replicas yet.
      if (!placement.shouldReplicate(partitionOf(entry.key))) {
        replicateAsync(context, entry);
      }
    }

    const drainingPartitions = [...new Set([...wereDraining, ...placement.states.draining])];
    const refusedEntries = refused.map((entry) => entries.indexOf(entry));
    return { drainingPartitions, refusedEntries, status: replicaStatus(placement) };
  },

  async Repair(context, { update }) {
    const stored = await mergeReplicated(context, update?.entries ?? []);
    return { storedCount: stored.length, status: replicaStatus(context.placement) };
  },

  async Read({ map, placement }, { keys, headerKeys, requireCaughtUp }) {
    const { states } = placement;
    const eligiblePartitions = () => (requireCaughtUp ? states.caughtUp : states.inSync);

    // A partition counts only if it was eligible both before and after the read.
    const before = eligiblePartitions();
    const [batch, { headers }] = await Promise.all([
      readBatch(map, keys),
      readHeaders(map, headerKeys),
    ]);
    const inSync = before.intersection(eligiblePartitions());
    return { status: replicaStatus(placement, inSync), headers, ...batch };
  },

  async FetchPartitions({ map, placement }, { partitions, after }) {
    // The extra key reveals whether there is another page.
    const limit = MAX_MESSAGE_ENTRIES + 1;
    const keys = await map.reader.keysInPartitions(partitions, limit, after);
    const { entries, remainingKeys } = await readBatch(map, keys);

    const lastKeyRead = keys[keys.length - remainingKeys.length - 1];
    const nextCursor = remainingKeys.length > 0 ? lastKeyRead : undefined;
    return { entries, nextCursor, status: replicaStatus(placement) };
  },

  async List(context, request) {
    const partitions = PartitionSet.fromBytes(request.partitions);
    const { entries, nextCursor, covered } = await listLocal(context, request, partitions);
    return { entries, nextCursor, status: replicaStatus(context.placement, covered) };
  },

  async Scan(context, request) {
    const { keys, end, covered } = await scanLocal(context, request);
    return { keys, end, status: replicaStatus(context.placement, covered) };
  },

  PollChanges({ changeFeed }, request) {
    return changeFeed.handlePoll(request);
  },

  async Paxos(context, { messages }) {
    const { states } = context.placement;
    const before = states.inSync;
    const votes = await voteOnAll(context, messages);
    return { votes, status: replicaStatus(context.placement, before.intersection(states.inSync)) };
  },

  async GetDigests({ map, placement }, { partitions, table }) {
    // Merge the caller's table before reading the digests. A bootstrapping caller then misses no
    // write: either the write is in the digests, or its acknowledgement carries the new routing
    // digest, which makes its coordinator learn of the caller and send it the write as well.
    await placement.mergeRoutingTable(table);

    await waitForDigests(map);
    const local = requireDigests(map);
    const digests =
      partitions.length === 0
        ? [local.partitions]
        : partitions.map((partition) => local.bucketsOf(partition));
    return {
      digests: encodeDigests(digests),
      status: replicaStatus(placement),
      drainingPartitions: placement.states.draining,
      table: table && placement.routingTable.toMessage(),
    };
  },

  async ListVersions({ map, placement }, request) {
    const page = await listVersions(map, request);
    return { ...page, status: replicaStatus(placement) };
  },

  async AwaitHints({ hintDelivery }, { memberIds }) {
    return { isPending: await hintDelivery.awaitLocalHints(memberIds) };
  },

  GetStatus(context) {
    return context.localStatus();
  },

  async GetTime({ map }) {
    return { timeMs: Math.max(0, Math.floor(map.clock.wallClock())) };
  },

  async Heartbeat({ heartbeats, placement }, request) {
    return { ...heartbeats.respond(request), status: replicaStatus(placement) };
  },
};

/**
 * Returns the function that decodes a request, runs its handler and encodes the response.
 *
 * @throws {DndError} `invalid-request` if the body is malformed or exceeds a limit; `overloaded`
 *   if a queue of the store is full; also whatever the handler throws
 */
export function createRpcHandler(context: HandlerContext): RpcHandler {
  return async function handleRpc(name, body, senderId) {
    context.quarantine.checkRpc(name, senderId);
    // A provisional node must not tell a peer that it is in sync, and a peer's first RPC can arrive
    // before gossip reports that peer.
    context.placement.endProvisional();
    const request = decodeRequest(name, body);

    // TypeScript cannot tell that the request and the handler belong to the same RPC.
    const handler = handlers[name] as (
      context: HandlerContext,
      request: unknown,
    ) => Promise<RpcResponse<RpcName>>;
    try {
      return encode(`${name}Response`, await handler(context, request));
    } catch (cause) {
      throw isOverload(cause)
        ? new DndError("overloaded", (cause as Error).message, { cause })
        : cause;
    }
  };
}

function replicaStatus(
  { states, routingTable }: Placement,
  inSync: PartitionSet = states.inSync,
): ReplicaStatus {
  return { inSyncPartitions: inSync.toBytes(), routingDigest: routingTable.digest };
}
