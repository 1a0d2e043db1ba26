// Finds a peer that answers heartbeats, although replication to it does not work.
//
// Heartbeats and the probes of the circuit breaker fit into one packet. On a link with a wrong MTU
// they all arrive, while every larger message vanishes (RFC 2923). So a small success proves
// nothing here, and each kind of failure lasts until something of its own kind has worked:
//
//     writes          a write as large as the lost ones has arrived, or no hints are left
//     sessions        a session has succeeded, or has moved entries
//     send, receive   a large message has arrived in that direction
//
// The last two are tested with padded `Echo` RPCs. Those tell a wrong MTU from other causes, keep
// the verdict steady whatever clients write, and find the fault in an idle cluster.
//
// On a link that carries less than the clients write, nothing fails, but the peer falls ever
// further behind. That shows in the delay of its send queue.
//
// The verdict is only reported. Requests still go to the peer, because the small ones work.
import { hasCode, type Issue } from "@dnd/api";
import type { RpcName } from "@dnd/protocol";
import type { ReplicationEvents } from "../events.ts";
import { displayName, type Peer } from "../peer.ts";
import type { NodeContext } from "../peers/context.ts";
import { publicReason } from "../rpc/transport.ts";
import {
  type Echo,
  FULL_PACKET_BYTES,
  LARGE_MESSAGE_BYTES,
  MTU_REMEDY,
  probeMtu,
} from "./mtu_probe.ts";

/** A routine echo only exceeds an Ethernet frame, which keeps an idle cluster quiet. */
const ROUTINE_ECHO = { bytes: FULL_PACKET_BYTES, intervalMs: 10_000 };

/** Three lost echoes must fit into a minute. */
const ECHO_TIMEOUT_MS = 8_000;

/** An overloaded node suspects all its peers, and must not add to its load by testing them all. */
const MAX_CONCURRENT_TESTS = 4;

/** What it takes for a streak to be reported. A restart or a lost connection causes less. */
const LASTING = { failures: 3, durationMs: 15_000 };

/** A streak ends if nothing has failed for this long. Retries are much more frequent. */
const STREAK_EXPIRY_MS = 60_000;

/** A peer that has answered nothing for this long is left to the circuit breaker to report. */
const OUTAGE_MS = 12_000;

/** A single large value on a narrow link takes less. */
const MAX_WRITE_DELAY_MS = 40_000;

const WRITE_RPCS: ReadonlySet<RpcName> = new Set(["Replicate", "Repair", "Paxos"]);
const TRANSFER_RPCS: ReadonlySet<RpcName> = new Set(["Repair", "Read", "Copy"]);

const DIRECTIONS = ["send", "receive"] as const;
type Direction = (typeof DIRECTIONS)[number];
type Kind = "writes" | "sessions" | Direction;

/** Consecutive failures of one kind. */
interface Streak {
  firstAt: number;
  lastAt: number;
  count: number;
  /** The size of the largest request that has failed. */
  bytes: number;
  error: unknown;
}

interface Link {
  readonly streaks: Map<Kind, Streak>;
  /** Kept up to date only during a streak. */
  respondedAt: number;
  testedAt: number;
}

export class LinkMonitor {
  readonly #context: NodeContext;
  /** By the id of each live peer. */
  readonly #links = new Map<string, Link>();
  readonly #linksUnderTest = new Set<Link>();
  #routineEchoAt = performance.now();

  constructor(context: NodeContext) {
    this.#context = context;
    context.events.on("rpc", (rpc) => this.#recordRpc(rpc));
    context.events.on("sync", ({ peer }) => this.#linkTo(peer).streaks.delete("sessions"));
    context.events.on("syncFailure", ({ peer, error }) => {
      // A member takes writes while it rebuilds its digests, or cannot read one key.
      if (peer !== undefined && !hasCode(error, "unavailable", "storage-failed")) {
        this.#recordFailure(peer, "sessions", error);
      }
    });
  }

  get issues(): Issue[] {
    return this.#context.placement.livePeers.flatMap((peer): Issue[] => {
      const message = this.failureOf(peer);
      return message === undefined ? [] : [{ code: "link-failing", message, member: peer.id }];
    });
  }

  /** Describes what keeps failing between this node and a peer, if anything does. */
  failureOf(peer: Peer): string | undefined {
    const { streaks } = this.#linkTo(peer);
    const name = displayName(peer);

    const lost = DIRECTIONS.filter((direction) => isLasting(streaks.get(direction)));
    if (lost.length > 0) {
      const ways = lost.map((direction) => (direction === "send" ? "to" : "from")).join(" and ");
      return `Large messages ${ways} ${name} are lost, although small ones arrive. ${MTU_REMEDY}`;
    }

    if (this.#context.rpc.to(peer).writeDelayMs > MAX_WRITE_DELAY_MS) {
      return (
        `Writes to ${name} have waited for over ${MAX_WRITE_DELAY_MS / 1000} s. ` +
        "Write less, or give it a faster link or disk"
      );
    }

    const kind = (["writes", "sessions"] as const).find((each) => isLasting(streaks.get(each)));
    if (kind === undefined) {
      return undefined;
    }
    const work = kind === "writes" ? "writes to it" : "anti-entropy sessions with it";
    return (
      `${name} responds, but ${work} keep failing: ${publicReason(streaks.get(kind)?.error)}. ` +
      `Check its log, and run \`dnd doctor ${peer.address}\``
    );
  }

  /** Forgets the failures of peers that are down, so that they do not count after a restart. */
  membersChanged(): void {
    this.#context.placement.retainLivePeers(this.#links);
  }

  /**
   * Ends obsolete streaks, and tests the links that have one. Call this once a second.
   *
   * @param hintedIds the peers that have yet to receive writes from this node
   */
  takeTurn(hintedIds: readonly string[]): void {
    const { placement, rpc } = this.#context;
    const now = performance.now();

    for (const peer of placement.livePeers) {
      const { streaks, respondedAt } = this.#linkTo(peer);
      const isOutage = rpc.to(peer).failure !== undefined && now - respondedAt > OUTAGE_MS;
      for (const [kind, { lastAt }] of streaks) {
        const isDelivered = kind === "writes" && !hintedIds.includes(peer.id);
        if (isOutage || isDelivered || now - lastAt > STREAK_EXPIRY_MS) {
          streaks.delete(kind);
        }
      }
    }

    const candidates = placement.livePeers
      .filter((peer) => rpc.to(peer).failure === undefined)
      .filter((peer) => !this.#linksUnderTest.has(this.#linkTo(peer)))
      .sort((a, b) => this.#linkTo(a).testedAt - this.#linkTo(b).testedAt);
    for (const peer of candidates) {
      if (this.#linksUnderTest.size < MAX_CONCURRENT_TESTS) {
        void this.#testIfDue(peer);
      }
    }
  }

  async #testIfDue(peer: Peer): Promise<void> {
    const link = this.#linkTo(peer);
    const now = performance.now();
    let echoes: Promise<void>[];

    if (link.streaks.size > 0 && now - link.testedAt >= ECHO_TIMEOUT_MS) {
      echoes = DIRECTIONS.map((direction) => this.#echo(peer, [direction], LARGE_MESSAGE_BYTES));
    } else if (link.streaks.size === 0 && now - this.#routineEchoAt >= ROUTINE_ECHO.intervalMs) {
      this.#routineEchoAt = now;
      echoes = [this.#echo(peer, DIRECTIONS, ROUTINE_ECHO.bytes)];
    } else {
      return;
    }

    link.testedAt = now;
    this.#linksUnderTest.add(link);
    await Promise.all(echoes);
    this.#linksUnderTest.delete(link);
  }

  /** Records only a loss. An echo that arrives is recorded like any other RPC. */
  async #echo(peer: Peer, directions: readonly Direction[], bytes: number): Promise<void> {
    const channel = this.#context.rpc.to(peer);
    const echo: Echo = (request, timeoutMs) => channel.echo(request, timeoutMs);
    const request = {
      padding: new Uint8Array(directions.includes("send") ? bytes : 0),
      responseBytes: directions.includes("receive") ? bytes : 0,
    };
    if ((await probeMtu(echo, request, ECHO_TIMEOUT_MS)) === "vanishes") {
      directions.forEach((direction) => this.#recordFailure(peer, direction));
    }
  }

  #recordRpc({ name, peer, error, sentBytes, receivedBytes }: ReplicationEvents["rpc"][0]): void {
    if (error !== undefined) {
      const isUnreadableKey = name === "Repair" && hasCode(error, "storage-failed");
      if (WRITE_RPCS.has(name) && !isUnreadableKey) {
        this.#recordFailure(peer, "writes", error, sentBytes);
      }
      return;
    }

    const link = this.#linkTo(peer);
    const { streaks } = link;
    if (streaks.size === 0) {
      return;
    }

    link.respondedAt = performance.now();
    const lostBytes = Math.min(streaks.get("writes")?.bytes ?? 0, LARGE_MESSAGE_BYTES);
    if (WRITE_RPCS.has(name) && sentBytes >= lostBytes) {
      streaks.delete("writes");
    }
    if (TRANSFER_RPCS.has(name) && sentBytes + receivedBytes >= LARGE_MESSAGE_BYTES) {
      streaks.delete("sessions");
    }
    if (sentBytes >= LARGE_MESSAGE_BYTES) {
      streaks.delete("send");
    }
    if (receivedBytes >= LARGE_MESSAGE_BYTES) {
      streaks.delete("receive");
    }
  }

  #recordFailure(peer: Peer, kind: Kind, error?: unknown, bytes = 0): void {
    // A member reports its own full disk.
    if (hasCode(error, "storage-full")) {
      return;
    }

    const link = this.#linkTo(peer);
    const now = performance.now();
    if (link.streaks.size === 0) {
      link.respondedAt = now;
    }

    const previous = link.streaks.get(kind) ?? { firstAt: now, count: 0, bytes };
    link.streaks.set(kind, {
      firstAt: previous.firstAt,
      lastAt: now,
      count: previous.count + 1,
      bytes: Math.max(previous.bytes, bytes),
      error,
    });
  }

  #linkTo({ id }: Peer): Link {
    let link = this.#links.get(id);
    if (link === undefined) {
      link = { streaks: new Map(), respondedAt: 0, testedAt: 0 };
      this.#links.set(id, link);
    }
    return link;
  }
}

function isLasting(streak: Streak | undefined): boolean {
  return (
    streak !== undefined &&
    streak.count >= LASTING.failures &&
    streak.lastAt - streak.firstAt >= LASTING.durationMs
  );
}
