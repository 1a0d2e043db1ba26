// Dispatches the RPCs of peers. `peer.proto` in @dnd/protocol specifies each of them.
import { DndError } from "@dnd/api";
import {
  encodeUnchecked,
  type MessageInput,
  type Messages,
  type ReplicaStatus,
  type RpcName,
  type RpcResponse,
} from "@dnd/protocol";
import type { ChangeFeed } from "./changes/change_feed.ts";
import type { Heartbeats } from "./heartbeat/heartbeats.ts";
import type { HintDelivery } from "./hints/hint_delivery.ts";
import { checkMessage } from "./paxos/acceptor.ts";
import { PartitionSet } from "./placement/partition_set.ts";
import { voteOnAll } from "./replica/acceptor.ts";
import { countLocal } from "./replica/count_page.ts";
import { handleGetDigests } from "./replica/digests.ts";
import type { InboundValues } from "./replica/inbound_values.ts";
import type { Settler } from "./paxos/transaction.ts";
import { omitKnownValues } from "./replica/known_values.ts";
import { listLocal } from "./replica/list_page.ts";
import type { Quarantine } from "./replica/quarantine.ts";
import { handleCopy, handleRead } from "./replica/read.ts";
import { listRecords } from "./replica/record_page.ts";
import { type ReplicaContext, replicaStatus } from "./replica/replica.ts";
import { scanLocal } from "./replica/scan_page.ts";
import type { SnapshotSource } from "./replica/snapshot_source.ts";
import { listVersions } from "./replica/version_pages.ts";
import { handleReplicate, mergeReplicated } from "./replica/write.ts";
import { decodeRequest, MESSAGES, priorityOf } from "./rpc/catalog.ts";
import { isOverload, type RpcHandler } from "./rpc/transport.ts";

/** Serves the RPCs about the cluster id, which the caller of a `Replicator` keeps. */
export interface FoundingHandlers {
  handleJoin(): MessageInput<"JoinResponse">;
  handlePrepareInit(candidateAddress: string): MessageInput<"PrepareInitResponse">;
}

interface HandlerContext extends ReplicaContext {
  readonly quarantine: Quarantine;
  readonly inbound: InboundValues;
  readonly settler: Settler;
  readonly snapshots: SnapshotSource;
  readonly changeFeed: ChangeFeed;
  readonly hintDelivery: HintDelivery;
  readonly heartbeats: Heartbeats;
  readonly founding?: (() => FoundingHandlers | undefined) | undefined;
  readonly activity?: (() => MessageInput<"GetActivityResponse">) | undefined;
  localStatus(): Promise<RpcResponse<"GetStatus">>;
}

type Handlers = {
  [Name in RpcName]: (
    context: HandlerContext,
    request: Messages[`${Name}Request`],
  ) => Promise<MessageInput<`${Name}Response`>>;
};

const handlers: Handlers = {
  Replicate: handleReplicate,
  Read: handleRead,
  Copy: handleCopy,
  OpenSnapshot: ({ snapshots }, request) => snapshots.open(request),
  ReadSnapshot: ({ snapshots }, request) => snapshots.read(request),
  CloseSnapshot: ({ snapshots }, request) => snapshots.close(request),
  ListRecords: listRecords,
  Count: countLocal,
  GetDigests: handleGetDigests,
  PollChanges: ({ changeFeed }, request) => changeFeed.handlePoll(request),
  ProbeTransaction: async ({ settler }, { record }) => ({ isRunning: settler.isRunning(record) }),
  GetStatus: (context) => context.localStatus(),
  GetActivity: async ({ activity }) => activity?.() ?? {},
  Echo: async (_context, { responseBytes }) => ({ padding: new Uint8Array(responseBytes) }),
  Join: async (context) => foundingOf(context).handleJoin(),
  PrepareInit: async (context, { address }) => foundingOf(context).handlePrepareInit(address),

  async SyncRoutingTable({ placement }, { table }) {
    await placement.mergeRoutingTable(table);
    return { table: placement.routingTable.toMessage() };
  },

  async Repair(context, { update }) {
    const entries = update?.entries ?? [];
    const release = () => context.inbound.release(entries.map(({ key }) => key));
    const stored = await mergeReplicated(context, entries).finally(release);
    return { storedCount: stored.length, status: replicaStatus(context.placement) };
  },

  async Offer({ inbound, placement }, request) {
    return { ...(await inbound.offer(request)), status: replicaStatus(placement) };
  },

  async List(context, request) {
    const partitions = PartitionSet.fromBytes(request.partitions);
    const { covered, ...page } = await listLocal(context, request, partitions);
    return { ...page, status: replicaStatus(context.placement, covered) };
  },

  async Scan(context, request) {
    const priority = priorityOf("Scan", request);
    const { keys, end, covered } = await scanLocal(context, { ...request, priority });
    return { keys, end, status: replicaStatus(context.placement, covered) };
  },

  async Paxos(context, { messages }) {
    messages.forEach(checkMessage);
    const { votes, covered } = await voteOnAll(context, messages);
    const sent = votes.map((vote, position) =>
      omitKnownValues(vote, messages[position]?.knownVersion),
    );
    return { votes: sent, status: replicaStatus(context.placement, covered) };
  },

  async ListVersions({ map, placement }, request) {
    const page = await listVersions(map, request);
    return { ...page, status: replicaStatus(placement) };
  },

  async AwaitHints({ hintDelivery }, { memberIds }) {
    return { isPending: await hintDelivery.awaitLocalHints(memberIds) };
  },

  async GetTime({ map }) {
    return { timeMs: Math.max(0, Math.floor(map.clock.wallClock())) };
  },

  async Heartbeat({ heartbeats, placement }, request) {
    return { ...heartbeats.respond(request), status: replicaStatus(placement) };
  },
};

function foundingOf({ founding }: HandlerContext): FoundingHandlers {
  const handlers = founding?.();
  if (handlers === undefined) {
    throw new DndError("unavailable", "This node is starting: try again");
  }
  return handlers;
}

/**
 * Returns the function that decodes a request, runs its handler and encodes the response.
 *
 * @throws {DndError} `invalid-request` if the body is malformed or exceeds a limit; `overloaded`
 *   if a queue of the store is full; also whatever the handler throws
 */
export function createRpcHandler(context: HandlerContext): RpcHandler {
  return async function handleRpc(name, body, senderId, admit) {
    context.quarantine.checkRpc(name, senderId);
    const request = decodeRequest(name, body);
    const priority = priorityOf(name, request);
    if (priority === "client") {
      context.pacer.recordRequest();
    }

    const serveNow = () => serve(context, name, request, senderId);
    const serveInTurn = priority === "paced" ? () => context.pacer.run(serveNow) : serveNow;
    try {
      return await (admit?.(serveInTurn, priority) ?? serveInTurn());
    } catch (cause) {
      throw isOverload(cause)
        ? new DndError("overloaded", (cause as Error).message, { cause })
        : cause;
    }
  };
}

async function serve(
  context: HandlerContext,
  name: RpcName,
  request: unknown,
  senderId: string | undefined,
): Promise<Uint8Array> {
  const { quarantine } = context;
  // Check again: either node may have been removed from the cluster while the request was queued.
  quarantine.checkRpc(name, senderId);
  quarantine.checkSource(name, (request as { repairedAt?: number }).repairedAt);

  // TypeScript cannot tell that the request and the handler belong to the same RPC.
  const handler = handlers[name] as (
    context: HandlerContext,
    request: unknown,
  ) => Promise<RpcResponse<RpcName>>;

  // Read `repairedAt` before the handler runs. If a quarantine ended meanwhile, the response would
  // otherwise carry outdated entries with a current `repairedAt`, and the peer would accept them.
  const { repairedAt } = quarantine;
  const response = await handler(context, request);
  const { status } = response as { status?: ReplicaStatus };
  if (status !== undefined) {
    status.repairedAt = repairedAt;
  }
  return encodeUnchecked(MESSAGES[name].response, response);
}
