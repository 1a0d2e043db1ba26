// How a node gets its cluster. A node cannot tell an absent cluster from an unreachable one, so
// silence never founds one. A node without seeds founds a cluster when it starts, unless one
// invites it. Any other node waits until gossip finds a member, or until an operator runs
// `dnd init`, as in CockroachDB.
//
// Founders and joiners take the same three steps: save the placement, save the cluster id, and only
// then let gossip use the id. A node that others know of therefore has both on disk. After
// a crash between the saves, a founder draws an id for its placement, and a joiner starts over.
import { randomBytes } from "node:crypto";
import { DndError, type InitOptions, type InitResult, type Issue } from "@dnd/api";
import { sleep, withTimeout } from "@dnd/async";
import type { ClusterOffer, GossipNode } from "@dnd/gossip";
import type { MessageInput } from "@dnd/protocol";
import type { Replicator } from "@dnd/replication";
import type { VersionedMap } from "@dnd/store";
import { assertInvariant } from "@dnd/store/replica";
import type { StartupContext } from "../startup/startup_context.ts";
import { assertNotMixed, findMixedCluster } from "./mixed_cluster.ts";
import { callNode, decideInit, pollSeeds, WaitingNodes } from "./seed_poll.ts";

/** The mean pause between two attempts of `init`. */
const RETRY_INTERVAL_MS = 400;
const SYNC_POLL_INTERVAL_MS = 200;
const RESUME_INTERVAL_MS = 1_000;

/** Long enough to be found by members, which contact a missing peer or seed once a second. */
const INVITATION_WAIT_MS = 1_200;

interface FoundingComponents {
  gossip: GossipNode;
  map: VersionedMap;
  replicator: Replicator;
  /** Saves the id and the first peer in node.json, and then passes them to gossip. */
  enterCluster: GossipNode["setClusterId"];
}

export class Founding {
  readonly #context: StartupContext;
  readonly #components: FoundingComponents;
  readonly #waitingNodes = new WaitingNodes();
  readonly #shutdown = new AbortController();
  readonly #refusal = new AbortController();

  /** The founding or the join that is in progress. Never rejects. */
  #change: Promise<unknown> | undefined;
  /** Set from the decision to found a cluster until it is saved, which a full disk can delay. */
  #mustFound = false;
  #pollsInFlight = 0;
  /** Whether another node has fetched this node's cluster id, and may be about to arrive. */
  #hasAdmittedNode = false;
  #failedJoin: { clusterId: string; reason: string } | undefined;

  constructor(context: StartupContext, components: FoundingComponents) {
    this.#context = context;
    this.#components = components;
  }

  /**
   * Aborts with a `DndError` if this node has no cluster, and has found one that it must not join.
   * Waiting would not help, so the node should close.
   */
  get refusal(): AbortSignal {
    return this.#refusal.signal;
  }

  /** Says what a node without a cluster is waiting for. */
  get issues(): Issue[] {
    const isWaiting = this.#components.gossip.clusterId === undefined && !this.#mustFound;
    return isWaiting ? [{ code: "awaiting-cluster", message: this.#describeWait() }] : [];
  }

  /** Founds a cluster if this node is standalone, and follows the offers of gossip. */
  async start(): Promise<void> {
    const { lifecycle, failures } = this.#context;
    const { gossip, replicator } = this.#components;
    gossip.on("offer", (offer) => void this.#accept(offer));
    gossip.on("waiting", (address) => this.#waitingNodes.record(address));
    lifecycle.onClose(() => {
      this.#shutdown.abort();
      return this.#change;
    });

    if (this.#mayBeLostMember) {
      await sleep(INVITATION_WAIT_MS);
      await this.#change;
    }
    this.#mustFound =
      gossip.clusterId === undefined &&
      this.#failedJoin === undefined &&
      (this.#isStandalone || replicator.membership.hasJoined);

    const task = { name: "found-cluster", intervalMs: RESUME_INTERVAL_MS } as const;
    lifecycle.repeat(() => this.#foundIfDue(), task);
    // A full disk must not keep a standalone node from starting, or nothing could be deleted.
    await this.#foundIfDue().catch((error: unknown) => failures.recordFailure(task.name, error));
  }

  /**
   * Founds a cluster, unless this node or a seed has one, and waits until the nodes that have
   * answered are in sync.
   *
   * @throws {DndError} `timeout`, with what is missing, if the signal aborts; `invalid-argument` if
   *   only one of this node and a seed has a data directory; `storage-failed`; `closed`
   */
  async init({ expect = 1, signal }: InitOptions & { signal: AbortSignal }): Promise<InitResult> {
    const { gossip } = this.#components;
    const { settings } = this.#context;
    const caller = { ...this.#context, signal };
    let obstacle: string | undefined;

    while (gossip.clusterId === undefined) {
      this.#throwIfClosed();
      if (signal.aborted) {
        const message = `No cluster was founded, because ${obstacle ?? "this node was busy: try again"}`;
        throw new DndError("timeout", message, { outcome: "not-applied" });
      }

      // Until this node has decided, it tells other candidates that its `init` is under way. Of two
      // that poll each other, at least one therefore sees the other.
      this.#pollsInFlight++;
      const { seeds, others } = await pollSeeds(caller, gossip, this.#waitingNodes.addresses);
      this.#pollsInFlight--;
      assertNotMixed(settings, seeds);

      // A member that is not a seed may have invited this node.
      if (this.#failedJoin !== undefined) {
        return { founded: false, clusterId: this.#failedJoin.clusterId };
      }

      // A stray node of the other kind must not prevent the founding. It is refused afterwards.
      const compatible = others.filter((node) => findMixedCluster(settings, [node]) === undefined);
      const decision = decideInit([...seeds, ...compatible], expect);
      if (decision.type === "exists") {
        return { founded: false, clusterId: decision.clusterId };
      }
      if (decision.type === "wait") {
        const mixedCluster = findMixedCluster(settings, others);
        const reason = [decision.reason].concat(mixedCluster?.message ?? []).join(". ");
        // A poll that the timeout has cut short would also blame nodes that were about to answer.
        obstacle = signal.aborted ? (obstacle ?? reason) : reason;
      } else if (gossip.clusterId === undefined && !this.#isBusy && !signal.aborted) {
        this.#mustFound = true;
        const clusterId = await this.#runChange(() => this.#found());
        await this.#waitUntilInSync(decision.addressesById, signal);
        return { founded: true, clusterId };
      }

      // A random pause lets one of two candidates get ahead of the other.
      await sleep(2 * RETRY_INTERVAL_MS * Math.random(), signal);
    }
    return { founded: false, clusterId: gossip.clusterId };
  }

  /** Serves the RPC `PrepareInit`. */
  handlePrepareInit(candidateAddress: string): MessageInput<"PrepareInitResponse"> {
    this.#waitingNodes.record(candidateAddress);
    return {
      clusterId: this.#components.gossip.clusterId,
      isBusy: this.#isBusy || this.#pollsInFlight > 0,
      waitingAddresses: this.#waitingNodes.addresses,
    };
  }

  /** Serves the RPC `Join`. */
  handleJoin(): MessageInput<"JoinResponse"> {
    const { gossip, replicator } = this.#components;
    if (gossip.clusterId === undefined || !replicator.membership.hasJoined || this.#isBusy) {
      throw new DndError("unavailable", "This node is not a member yet: try again");
    }

    this.#hasAdmittedNode = true;
    return { clusterId: gossip.clusterId, table: replicator.membership.routingTable };
  }

  get #isStandalone(): boolean {
    const { gossip, replicator } = this.#components;
    return gossip.seeds().length === 0 && !replicator.seal.expectsPeers;
  }

  /**
   * Whether this node could be a member of a running cluster, and have lost its disk. If it
   * founded another at once, it would tell its clients that their keys do not exist. Members find
   * it by its address, so a node on a random port cannot be one.
   */
  get #mayBeLostMember(): boolean {
    const { gossip, map } = this.#components;
    const isEmpty = gossip.clusterId === undefined && map.recordCount === 0;
    return isEmpty && this.#isStandalone && this.#context.settings.port !== 0;
  }

  get #isBusy(): boolean {
    const isClosing = this.#shutdown.signal.aborted || this.refusal.aborted;
    return this.#mustFound || this.#change !== undefined || isClosing;
  }

  async #foundIfDue(): Promise<void> {
    const { gossip, replicator } = this.#components;
    // The only member of a cluster has no peer from which to recover a lost placement.pb.
    const hasLostOnlyPlacement =
      gossip.clusterId !== undefined &&
      !replicator.membership.hasJoined &&
      gossip.members().length === 1;

    if ((this.#mustFound || hasLostOnlyPlacement) && this.#change === undefined) {
      await this.#runChange(() => this.#found());
    }
  }

  async #found(): Promise<string> {
    const { gossip, replicator } = this.#components;
    const clusterId = gossip.clusterId ?? randomBytes(8).toString("hex");

    // The saved membership also lists the members that have left or were forgotten.
    await replicator.membership.found({ isSurvivor: gossip.savedMembership().members.length > 0 });
    if (gossip.clusterId === undefined) {
      await this.#components.enterCluster(clusterId);
      this.#context.logger.info({ clusterId }, "founded a new cluster");
    }
    this.#mustFound = false;
    return clusterId;
  }

  /** Gossip repeats an offer, so one that is ignored or fails needs no retry here. */
  async #accept(offer: ClusterOffer): Promise<void> {
    const { moveTo = offer.clusterId } = this.#context.settings;
    if (this.#isBusy || this.#hasAdmittedNode || moveTo !== offer.clusterId) {
      return;
    }

    const mixedCluster = findMixedCluster(this.#context.settings, [offer.member.update]);
    if (mixedCluster !== undefined) {
      // A standalone node keeps serving its own data, and reports the other as a foreign node.
      if (this.#components.gossip.clusterId === undefined && !this.#isStandalone) {
        this.#refusal.abort(mixedCluster);
      }
      return;
    }

    try {
      await this.#runChange(() => this.#join(offer));
    } catch (error) {
      const reason = `Joining through ${offer.member.update.address} failed: ${(error as Error).message}`;
      this.#failedJoin = { clusterId: offer.clusterId, reason };
    }
  }

  async #join({ clusterId, member }: ClusterOffer): Promise<void> {
    const response = await callNode(this.#context, member.update, "Join", {});
    if (response.clusterId !== clusterId || response.table === undefined) {
      throw new Error(`it is no longer in cluster ${clusterId}`);
    }

    const { replicator } = this.#components;
    const isMoving = replicator.membership.hasJoined || this.#context.settings.moveTo !== undefined;
    await replicator.membership.join(response.table, { isMoving });
    // If the member crashes now, this node must still know it: as a member that is down, and not
    // only as a registration that no operator can remove.
    await this.#components.enterCluster(clusterId, member);
    this.#context.logger.info({ clusterId }, `joined the cluster through ${member.update.address}`);
  }

  async #runChange<T>(change: () => Promise<T>): Promise<T> {
    assertInvariant(this.#change === undefined, "a node founds or joins one cluster at a time");
    const result = change();
    this.#change = Promise.allSettled([result]);
    try {
      return await result;
    } finally {
      this.#change = undefined;
    }
  }

  /** Until the other nodes are in sync, a quorum is the founder's disk alone. */
  async #waitUntilInSync(others: ReadonlyMap<string, string>, signal: AbortSignal): Promise<void> {
    const { gossip, replicator } = this.#components;
    const nodes = [[gossip.id, gossip.address] as const, ...others];

    let behind = nodes;
    while (!signal.aborted) {
      this.#throwIfClosed();
      // A status that fails or comes too late leaves the previous one in place.
      const status = await withTimeout(replicator.status.clusterStatus(), { signal }).catch(
        () => undefined,
      );
      if (status !== undefined) {
        behind = nodes.filter(([id]) => status.members.get(id)?.pendingPartitions !== 0);
      }
      if (behind.length === 0) {
        return;
      }
      await sleep(SYNC_POLL_INTERVAL_MS, signal);
    }

    throw new DndError(
      "timeout",
      "The cluster was founded, but these nodes are not in sync yet: " +
        `${behind.map(([, address]) => address).join(", ")}. Follow them with \`dnd status\``,
    );
  }

  #throwIfClosed(): void {
    this.refusal.throwIfAborted();
    if (this.#shutdown.signal.aborted) {
      throw new DndError("closed", "The node is closed");
    }
  }

  #describeWait(): string {
    const seeds = this.#components.gossip.seeds();
    if (seeds.length === 0) {
      return (
        this.#failedJoin?.reason ??
        "Waiting to join a cluster, because this node's data is from one. Give it a seed or, to " +
          "run it standalone, run `dnd init`"
      );
    }

    const states = seeds.map(({ address, state, reason }) => `${address} (${reason ?? state})`);
    const advice =
      this.#failedJoin?.reason ??
      "If the cluster exists, check that a member is running at a seed, with the same cluster " +
        "name and key file. If it is new, run `dnd init` on one node";
    return `Waiting to join a cluster through ${states.join(" or ")}. ${advice}`;
  }
}
