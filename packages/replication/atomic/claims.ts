// Hands a key over from one primary replica to the next.
//
// When a member stops, returns or joins, coordinators learn of it at different times, so for a
// moment they send the operations of one key to two replicas. If both applied them to the same
// value, both results would reach a quorum, and one would be lost. A replica therefore *claims* a
// key before it applies a quorum operation: it tells the other replicas, which stop modifying the
// key and send it their last result. The key moves between the two like a cache line between
// processors, until all coordinators agree again.
//
// This is not consensus. A replica that does not respond is skipped, so a crash or a network
// partition can still give a key two primaries. "Claims" in the protocol's SPEC.md has the rules.
import { batched, resultWithin, sleep } from "@dnd/async";
import { partitionOf } from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import pLimit from "p-limit";
import type { Peer } from "../peer.ts";
import type { Placement } from "../placement/placement.ts";
import type { RpcClient } from "../rpc/client.ts";

/** Claims are renewed, so that the two primaries of a healed partition notice each other. */
const VALIDITY_MS = 2_000;

/** After this time, the coordinators have replicated the results of a claim or have given up. */
const RETENTION_MS = 15_000;
const MAX_RETAINED_CLAIMS = 10_000;

const RESPONSE_TIMEOUT_MS = 1_000;
const HANDOVER_TIMEOUT_MS = 3_000;

/** A replica that has lost a key waits up to this long, so that the winner can use its claim. */
const MAX_BACKOFF_MS = 50;

/** Limits the values that a handover holds in memory. */
const HANDOVER_CONCURRENCY = 32;

interface Claim {
  /** `lost` means that another replica has claimed the key since. */
  state: "requested" | "held" | "refused" | "lost";
  requestedAt: number;
  /** Resolves when the request has its answer or, for a lost claim, when the backoff is over. */
  settled: Promise<unknown>;
}

interface Components {
  map: VersionedMap;
  placement: Placement;
  rpc: RpcClient;
}

/** The keys for which this node is, or recently was, the primary replica of quorum operations. */
export class Claims {
  readonly #components: Components;
  /** By key, the oldest first. */
  readonly #claims = new Map<string, Claim>();
  /** The peers with an overdue response. Nothing waits for them until it arrives or fails. */
  readonly #silentPeers = new Set<string>();
  readonly #announce = batched((keys: string[]) => this.#announceAll(keys));
  readonly #limitHandovers = pLimit(HANDOVER_CONCURRENCY);
  #hasResigned = false;

  constructor(components: Components) {
    this.#components = components;
  }

  /** Whether this node is shutting down, and must not act as a primary replica. */
  get hasResigned(): boolean {
    return this.#hasResigned;
  }

  /** Whether this node may modify a key. The caller must queue its write without yielding. */
  holds(key: string): boolean {
    const claim = this.#claims.get(key);
    return claim?.state === "held" && ageOf(claim) < VALIDITY_MS;
  }

  /** Whether a replica has refused the latest claim, so that another should be the primary. */
  wasRefused(key: string): boolean {
    return this.#claims.get(key)?.state === "refused";
  }

  /** Tries once to claim a key. Concurrent calls share the attempt. */
  async acquire(key: string): Promise<void> {
    const previous = this.#claims.get(key);
    if (previous?.state === "lost") {
      await previous.settled;
    }

    const current = this.#claims.get(key);
    const needsRequest = current === previous && current?.state !== "requested";
    await (needsRequest ? this.#request(key) : current)?.settled;
  }

  /**
   * Handles the claim of another replica.
   *
   * @returns the keys that it must not modify
   */
  async release(keys: readonly string[], claimantId: string): Promise<string[]> {
    const { placement, rpc } = this.#components;
    const refusedKeys: string[] = [];

    const releases = keys.map(async (key) => {
      const partition = partitionOf(key);
      const claimant = placement.liveReplicas(partition).find(({ id }) => id === claimantId);
      if (claimant !== undefined && rpc.to(claimant).failure === undefined) {
        await this.#handOver(key, [claimant]);
      } else if (placement.states.isCaughtUp(partition)) {
        // This node cannot reach the claimant, so its own next claim would skip it, and both would
        // then modify the key.
        refusedKeys.push(key);
      }
    });
    await Promise.all(releases);
    return refusedKeys;
  }

  /** Gives up all claims for good, and sends the recent results to the other replicas. */
  async resign(): Promise<void> {
    const { placement } = this.#components;
    this.#hasResigned = true;

    const handovers = [...this.#claims.keys()]
      .reverse()
      .map((key) => this.#handOver(key, placement.liveReplicas(partitionOf(key))));
    await Promise.all(handovers);
    this.#limitHandovers.clearQueue();
  }

  #request(key: string): Claim {
    const finish = (isGranted: boolean) => {
      if (claim.state === "requested") {
        claim.state = isGranted ? "held" : "refused";
      }
    };
    const claim: Claim = {
      state: "requested",
      requestedAt: performance.now(),
      // A full queue counts as a refusal.
      settled: this.#announce(key).then(finish, () => finish(false)),
    };

    this.#claims.delete(key);
    this.#claims.set(key, claim);
    for (const [oldKey, old] of this.#claims) {
      const isExcess = this.#claims.size > MAX_RETAINED_CLAIMS && old.state !== "requested";
      if (!isExcess && ageOf(old) < RETENTION_MS) {
        break;
      }
      this.#claims.delete(oldKey);
    }
    return claim;
  }

  /** Sends one RPC to each replica of the keys. Returns for each key whether none has refused. */
  async #announceAll(keys: string[]): Promise<boolean[]> {
    const { placement } = this.#components;
    const requests = new Map<string, { peer: Peer; keys: string[] }>();
    for (const key of keys) {
      for (const peer of placement.liveReplicas(partitionOf(key))) {
        const request = requests.get(peer.id) ?? { peer, keys: [] };
        request.keys.push(key);
        requests.set(peer.id, request);
      }
    }

    const refusals = await Promise.all(
      [...requests.values()].map((request) => this.#announceTo(request.peer, request.keys)),
    );
    const refusedKeys = new Set(refusals.flat());
    return keys.map((key) => !refusedKeys.has(key));
  }

  /** Returns the keys that the peer refuses. A peer that fails or is silent refuses none. */
  async #announceTo(peer: Peer, keys: string[]): Promise<string[]> {
    const { placement, rpc } = this.#components;
    if (this.#silentPeers.has(peer.id)) {
      return [];
    }

    const call = rpc.to(peer).call("Claim", { memberId: placement.self.id, keys });
    const response = await resultWithin(call, RESPONSE_TIMEOUT_MS);
    if (response === undefined) {
      this.#silentPeers.add(peer.id);
      void Promise.allSettled([call]).then(() => this.#silentPeers.delete(peer.id));
    }
    return response?.refusedKeys ?? [];
  }

  /** Stops modifying a key, and sends its entry to the peers if this node may have changed it. */
  async #handOver(key: string, peers: readonly Peer[]): Promise<void> {
    const { map, rpc } = this.#components;
    const claim = this.#claims.get(key);
    if (claim === undefined || ageOf(claim) >= RETENTION_MS) {
      return;
    }

    const send = async () => {
      await map.writer.flush();
      const entry = await map.reader.read(key, "entry");
      if (entry !== undefined) {
        await Promise.allSettled(peers.map((peer) => rpc.to(peer).replicate(entry)));
      }
    };

    claim.state = "lost";
    // A handover that fails is no worse than a crash of this node.
    const sent = resultWithin(this.#limitHandovers(send), HANDOVER_TIMEOUT_MS);
    claim.settled = sent.then(() => sleep(MAX_BACKOFF_MS * Math.random()));
    await sent;
  }
}

function ageOf({ requestedAt }: Claim): number {
  return performance.now() - requestedAt;
}
