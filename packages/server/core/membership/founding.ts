// How a node gets its cluster. A node cannot tell an absent cluster from an unreachable one, so
// silence never founds one. A node without seeds founds a cluster when it starts. Any other node
// waits until gossip finds a member, or until an operator runs `dnd init`, as in CockroachDB.
//
// Founders and joiners take the same three steps: save the placement, save the cluster id, and only
// then let gossip use the id. A node that others know of therefore survives a crash with both. After
// a crash between the saves, a founder draws an id for its placement, and a joiner starts over.
import { randomBytes } from "node:crypto";
import { DndError, type Issue } from "@dnd/api";
import { sleep } from "@dnd/async";
import type { ClusterOffer, GossipNode } from "@dnd/gossip";
import type { MessageInput } from "@dnd/protocol";
import type { Replicator } from "@dnd/replication";
import type { StartupContext } from "../startup/startup_context.ts";
import { callNode, decideInit, pollSeeds, WaitingNodes } from "./seed_poll.ts";

/** The mean pause between two attempts of `init`. */
const RETRY_INTERVAL_MS = 400;
const SYNC_POLL_INTERVAL_MS = 200;
const RESUME_INTERVAL_MS = 1_000;

export interface InitOptions {
  /** How many nodes must have answered, including this one. Default: 1. */
  expect?: number | undefined;
  signal: AbortSignal;
}

interface FoundingComponents {
  gossip: GossipNode;
  replicator: Replicator;
  /** Writes the id to node.json, and rejects if that fails. */
  saveClusterId(clusterId: string): Promise<void>;
}

export class Founding {
  readonly #context: StartupContext;
  readonly #components: FoundingComponents;
  readonly #waitingNodes = new WaitingNodes();
  readonly #shutdown = new AbortController();

  /** The founding or the join that is in progress. Never rejects. */
  #change: Promise<unknown> | undefined;
  /** Set from the decision to found a cluster until it is saved, which a full disk can delay. */
  #mustFound: boolean;
  #pollsInFlight = 0;
  /** Set once this node has shared a cluster id with another, even if gossip has yet to show it. */
  #isCommitted = false;
  #joinFailure: string | undefined;

  constructor(context: StartupContext, components: FoundingComponents) {
    const { gossip, replicator } = components;
    this.#context = context;
    this.#components = components;

    const isStandalone = gossip.seeds().length === 0 && !replicator.expectsPeers;
    this.#mustFound = gossip.clusterId === undefined && (isStandalone || replicator.hasJoined);
  }

  /** Says what a node without a cluster is waiting for. */
  get issues(): Issue[] {
    const isWaiting = this.#components.gossip.clusterId === undefined && !this.#mustFound;
    return isWaiting ? [{ code: "awaiting-cluster", message: this.#describeWait() }] : [];
  }

  /** Founds a cluster if this node is standalone, and follows the offers of gossip. */
  async start(): Promise<void> {
    const { lifecycle, failures } = this.#context;
    const { gossip } = this.#components;
    gossip.on("offer", (offer) => void this.#accept(offer));
    gossip.on("waiting", (address) => this.#waitingNodes.record(address));
    lifecycle.onClose(() => {
      this.#shutdown.abort();
      return this.#change;
    });

    const task = { name: "found-cluster", intervalMs: RESUME_INTERVAL_MS } as const;
    lifecycle.repeat(() => this.#foundIfDue(), task);
    // A full disk must not keep a standalone node from starting, or nothing could be deleted.
    await this.#foundIfDue().catch((error: unknown) => failures.recordFailure(task.name, error));
  }

  /**
   * Founds a cluster, unless this node or a seed has one, and waits until the nodes that have
   * answered are in sync.
   *
   * @throws {DndError} `timeout`, with what is missing, if the signal aborts; `storage-failed`;
   *   `closed`
   */
  async init({
    expect = 1,
    signal,
  }: InitOptions): Promise<{ founded: boolean; clusterId: string }> {
    const { gossip } = this.#components;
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
      const answers = await pollSeeds(caller, gossip, this.#waitingNodes.addresses);
      this.#pollsInFlight--;

      const decision = decideInit(answers, expect);
      if (decision.type === "exists") {
        return { founded: false, clusterId: decision.clusterId };
      }
      if (decision.type === "wait") {
        // A poll that the timeout has cut short would also blame nodes that were about to answer.
        obstacle = signal.aborted ? (obstacle ?? decision.reason) : decision.reason;
      } else if (gossip.clusterId === undefined && !this.#isBusy) {
        this.#mustFound = true;
        const clusterId = await this.#runChange(() => this.#found());
        await this.#waitUntilInSync(decision.addressesById, signal);
        return { founded: true, clusterId };
      }

      // A random pause lets one of two candidates get ahead of the other.
      await sleep(2 * RETRY_INTERVAL_MS * Math.random());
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
    if (gossip.clusterId === undefined || !replicator.hasJoined || this.#isBusy) {
      throw new DndError("unavailable", "This node is not a member yet: try again");
    }

    this.#isCommitted = true;
    return { clusterId: gossip.clusterId, table: replicator.routingTable };
  }

  get #isBusy(): boolean {
    return this.#mustFound || this.#change !== undefined || this.#shutdown.signal.aborted;
  }

  async #foundIfDue(): Promise<void> {
    const { gossip, replicator } = this.#components;
    // The only member of a cluster has no peer from which to recover a lost placement.pb.
    const hasLostOnlyPlacement =
      gossip.clusterId !== undefined && !replicator.hasJoined && gossip.members().length === 1;

    if ((this.#mustFound || hasLostOnlyPlacement) && this.#change === undefined) {
      await this.#runChange(() => this.#found());
    }
  }

  async #found(): Promise<string> {
    const { gossip, replicator } = this.#components;
    const clusterId = gossip.clusterId ?? randomBytes(8).toString("hex");

    await replicator.found();
    if (gossip.clusterId === undefined) {
      await this.#components.saveClusterId(clusterId);
      await gossip.setClusterId(clusterId);
      this.#context.logger.info({ clusterId }, "founded a new cluster");
    }
    this.#mustFound = false;
    return clusterId;
  }

  /** Gossip repeats an offer, so one that is ignored or fails needs no retry here. */
  async #accept(offer: ClusterOffer): Promise<void> {
    const { moveTo = offer.clusterId } = this.#context.settings;
    if (this.#isBusy || this.#isCommitted || moveTo !== offer.clusterId) {
      return;
    }

    try {
      await this.#runChange(() => this.#join(offer));
    } catch (error) {
      this.#joinFailure = `Joining through ${offer.address} failed: ${(error as Error).message}`;
    }
  }

  async #join(offer: ClusterOffer): Promise<void> {
    const { gossip, replicator } = this.#components;
    const { clusterId, table } = await callNode(this.#context, offer, "Join", {});
    if (clusterId !== offer.clusterId || table === undefined) {
      throw new Error(`it is no longer in cluster ${offer.clusterId}`);
    }

    await replicator.join(table);
    await this.#components.saveClusterId(clusterId);
    this.#isCommitted = true;
    await gossip.setClusterId(clusterId, { through: offer.address });
    this.#context.logger.info({ clusterId }, `joined the cluster through ${offer.address}`);
  }

  async #runChange<T>(change: () => Promise<T>): Promise<T> {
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

    for (;;) {
      this.#throwIfClosed();
      const { members } = await replicator.clusterStatus();
      const behind = nodes.filter(([id]) => members.get(id)?.pendingPartitions !== 0);
      if (behind.length === 0) {
        return;
      }
      if (signal.aborted) {
        throw new DndError(
          "timeout",
          "The cluster was founded, but these nodes are not in sync yet: " +
            `${behind.map(([, address]) => address).join(", ")}. Follow them with \`dnd status\``,
        );
      }
      await sleep(SYNC_POLL_INTERVAL_MS);
    }
  }

  #throwIfClosed(): void {
    if (this.#shutdown.signal.aborted) {
      throw new DndError("closed", "The node is closed");
    }
  }

  #describeWait(): string {
    const seeds = this.#components.gossip.seeds();
    if (seeds.length === 0) {
      return (
        "Waiting to join a cluster, because this node's data is from one. Give it a seed or, to " +
        "run it standalone, run `dnd init`"
      );
    }

    const states = seeds.map(({ address, state, reason }) => `${address} (${reason ?? state})`);
    const advice =
      this.#joinFailure ??
      "If the cluster exists, check that a member is running at a seed, with the same cluster " +
        "name and key file. If it is new, run `dnd init` on one node";
    return `Waiting to join a cluster through ${states.join(" or ")}. ${advice}`;
  }
}
