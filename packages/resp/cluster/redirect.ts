// When to answer MOVED. No command needs a redirect, because this node can serve any key. But MOVED
// is the only way to tell a client that its map is out of date, so it is sent in two cases:
//
//   - The slot has a better master, such as a node that has returned. Redirects lead only to a
//     higher score, so nodes whose maps differ cannot send a client in a circle.
//   - A master has disappeared. Several clients would wait for it forever, so each connection gets
//     a *refresh redirect*: a single MOVED, even for a slot of this node, to reload the map.
//
// Many clients do not follow a redirect within a pipeline or a transaction, so neither starts one.
import { DndError, slotOf } from "@dnd/api";
import { performance } from "@dnd/async";
import { type CommandSpec, keyArguments } from "../commands/command.ts";
import type { ClusterState } from "../host.ts";
import { ReplyError } from "../reply.ts";
import { type ClusterNode, endpointOf, partitionOfSlot, type SlotMap } from "./slot_map.ts";

/** After the first refresh redirect, a client may load the map of a node unaware of the loss. */
const SECOND_REFRESH_DELAY_MS = 2_000;

/** A redirected command can be overtaken, so a refresh redirect waits this long for a read. */
const READ_PREFERENCE_MS = 250;

/** Commands that were sent before a redirect reached their client arrive within this time. */
const FOLLOW_MS = 1_000;

/**
 * A client with a pool retries a redirected command on another connection, where further refresh
 * redirects would use up its few attempts. So a slot carries only one within this time, which must
 * be short, because clients that use only one hot key each wait for their turn.
 */
const RETRY_WINDOW_MS = 250;

/**
 * Every node lists all keys, and applications use them on the connection that has listed them,
 * where no redirect is followed. That connection is not sent to a better master for this long.
 */
const LISTING_GRACE_MS = 60_000;

/** Shared by the connections of a node. */
const refreshTimesBySlot = new WeakMap<SlotMap, Map<number, number>>();

/** The reply MOVED. */
export class Redirect extends ReplyError {}

/** A command whose keys are in one slot. Times are those of `performance.now()`. */
export interface RoutedCommand {
  slot: number;
  now: number;
  isRead: boolean;
  /** Whether it is no part of a pipeline. */
  isLone: boolean;
  /** Whether its connection has just been redirected for this slot. */
  followsRedirect: boolean;
  /** When its connection was opened, or last got a refresh redirect. */
  refreshedAt: number;
  /** When its connection last sent SCAN or KEYS, if it has. */
  listedKeysAt?: number | undefined;
  /** Whether any connection has just received a refresh redirect for this slot. */
  mayBeRetry?: boolean;
}

export type Routing = { action: "serve" } | { action: "redirect" | "refresh"; target: ClusterNode };

export function decideRouting(
  { map, masterLostAt = -Infinity }: Extract<ClusterState, { status: "up" }>,
  command: RoutedCommand,
): Routing {
  const { slot, now, isRead, isLone, followsRedirect, refreshedAt } = command;
  if (!isLone && !followsRedirect) {
    return { action: "serve" };
  }

  // A client may have avoided the master because it knows of a failure before this node does. If
  // it were sent back, node-redis would try to connect for good, and load no further map.
  const isUsable = (node: ClusterNode) => node !== map.self && node.seemsAlive?.() !== false;
  // The map gives a node without partitions one slot. A redirect for that slot would come back.
  const isListedFor = (node: ClusterNode) =>
    map.ranges.find(({ last }) => last >= slot)?.master === node;

  const partition = partitionOfSlot(slot);
  const master = map.masters[partition] ?? map.self;
  if (master !== map.self && !isUsable(master)) {
    return { action: "serve" };
  }

  const hasHigherScore =
    master !== map.self && master.scoreFor(partition) > map.self.scoreFor(partition);
  const mayUseListedKey = now - (command.listedKeysAt ?? -Infinity) < LISTING_GRACE_MS;
  if (hasHigherScore && !mayUseListedKey && isListedFor(master)) {
    return { action: "redirect", target: master };
  }

  const delayMs = isRead ? 0 : READ_PREFERENCE_MS;
  const isDue = (time: number) => refreshedAt < time && time + delayMs <= now;
  const needsRefresh = isDue(masterLostAt) || isDue(masterLostAt + SECOND_REFRESH_DELAY_MS);
  if (!isLone || !needsRefresh || command.mayBeRetry === true) {
    return { action: "serve" };
  }

  // A MOVED to its own sender is the last resort: ioredis then replaces its connection, and older
  // versions of redis-py take the node for a replica. Any other node serves or redirects back.
  const target = new Set([master, ...map.masters]).values().find(isUsable) ?? map.self;
  return { action: "refresh", target };
}

/** Carries out {@linkcode decideRouting} for one connection. */
export class Router {
  readonly #clusterState: () => ClusterState;
  /** The times of the recent redirects by slot, oldest first. */
  readonly #redirectTimes = new Map<number, number>();
  #refreshedAt = performance.now();
  #listedKeysAt: number | undefined;
  #isAsking = false;

  constructor(clusterState: () => ClusterState) {
    this.#clusterState = clusterState;
  }

  /** Returns MOVED or CLUSTERDOWN, or undefined if this node is to serve the request. */
  route(
    request: readonly Buffer[],
    spec: CommandSpec,
    { isLone, isInTransaction }: { isLone: boolean; isInTransaction: boolean },
  ): ReplyError | undefined {
    const wasAsking = this.#isAsking;
    this.#isAsking = spec.name === "asking";
    if (spec.name === "scan" || spec.name === "keys") {
      this.#listedKeysAt = performance.now();
    }

    const state = this.#clusterState();
    const keys = keyArguments(request, spec);
    if (state.status === "down") {
      const usesData = keys.length > 0 || spec.access === "write" || spec.name === "exec";
      return usesData ? clusterDownError(state) : undefined;
    }

    const slot = isInTransaction || wasAsking ? undefined : keys[0] && slotOf(keys[0]);
    if (slot === undefined || keys.some((key, at) => at > 0 && slotOf(key) !== slot)) {
      return undefined;
    }

    const now = performance.now();
    const refreshTimes = refreshTimesBySlot.get(state.map);
    const routing = decideRouting(state, {
      slot,
      now,
      isRead: spec.access === "read" && spec.group !== "scripting",
      isLone,
      followsRedirect: now - (this.#redirectTimes.get(slot) ?? -Infinity) < FOLLOW_MS,
      refreshedAt: this.#refreshedAt,
      listedKeysAt: this.#listedKeysAt,
      mayBeRetry: now - (refreshTimes?.get(slot) ?? -Infinity) < RETRY_WINDOW_MS,
    });
    if (routing.action === "serve") {
      return undefined;
    }

    if (routing.action === "refresh") {
      this.#refreshedAt = now;
      refreshTimesBySlot.getOrInsert(state.map, new Map()).set(slot, now);
    } else if (isLone) {
      this.#recordRedirect(slot, now);
    }
    return new Redirect(`MOVED ${slot} ${endpointOf(routing.target)}`);
  }

  #recordRedirect(slot: number, now: number): void {
    for (const [oldestSlot, time] of this.#redirectTimes) {
      if (now - time < FOLLOW_MS) {
        break;
      }
      this.#redirectTimes.delete(oldestSlot);
    }
    this.#redirectTimes.delete(slot);
    this.#redirectTimes.set(slot, now);
  }
}

export function clusterDownError({ reason }: { reason: string }): ReplyError {
  const cause = new DndError("unavailable", reason, { status: 503 });
  return new ReplyError(`CLUSTERDOWN ${reason}`, { cause });
}
