// Supplies the store's clock with the times of the peers (see `model/clock.ts` in @dnd/store).
//
// Heartbeats keep a confirmed time up to date, but cannot be relied on to confirm it. They reach
// only a few peers per second, and none while the cluster has forgotten this node, which is when it
// needs the time to decide on a quarantine. A node therefore calls `GetTime` on its peers while its
// time is unconfirmed, or confirmed only by itself.
import type { Issue } from "@dnd/api";
import { clearInterval, performance, Semaphore, setInterval } from "@dnd/async";
import type { Clock } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import type { Peer } from "../peer.ts";
import type { HeartbeatResult } from "./heartbeats.ts";

const SAMPLE_INTERVAL_MS = 1_000;

/**
 * Limits the `GetTime` calls in flight. Overloaded peers respond too late to confirm the time, and
 * asking all of them each second would keep a large cluster overloaded.
 */
const MAX_CONCURRENT_REQUESTS = 4;

/** The timeout of `GetTime`. A slower response would give too imprecise a sample. */
const GET_TIME_TIMEOUT_MS = 1_000;

const REMEDY = "Check the time synchronization (NTP) of all members";

type Components = Pick<NodeContext, "placement" | "rpc">;

/** Takes the peers' times from heartbeats, and asks for them while the time is unconfirmed. */
export class ClockSync {
  readonly #clock: Clock;
  readonly #components: Components;
  readonly #timer = setInterval(() => this.#samplePeers(), SAMPLE_INTERVAL_MS).unref();
  readonly #onClockStep = () => this.#samplePeers();
  /** For each live peer, whether the first request for its time has ended, even in failure. */
  readonly #contacts = new Map<string, "first-request" | "known">();
  /**
   * Each peer's wall clock minus the local monotonic clock, for `offsetOf`. The store's clock
   * cannot supply these, because it drops the samples of wrong clocks, which matter most here.
   */
  readonly #offsetsMs = new Map<string, number>();
  readonly #slots = new Semaphore(MAX_CONCURRENT_REQUESTS);
  /** The peers with a request that is in flight or waits for its turn. */
  readonly #askedIds = new Set<string>();
  #isClosed = false;

  constructor(clock: Clock, components: Components) {
    this.#clock = clock;
    this.#components = components;
    clock.on("step", this.#onClockStep);
    this.#updateVoters();
  }

  /**
   * Whether requests can stop waiting for the clock: either the time is confirmed, or the first
   * attempt to sample each live peer has ended.
   */
  get isSettled(): boolean {
    const isKnown = ({ id }: Peer) => this.#contacts.get(id) === "known";
    return this.#clock.isConfirmed || this.#components.placement.livePeers.every(isKnown);
  }

  get issues(): Issue[] {
    const { skewMs, isInDoubt } = this.#clock;
    if (skewMs !== 0) {
      const skew = `${Math.round(Math.abs(skewMs) / 1000)} s ${skewMs > 0 ? "ahead of" : "behind"}`;
      const message = `This node's clock is ${skew} the cluster's time, which it uses instead`;
      return [{ code: "clock-skew", message: `${message}. ${REMEDY}` }];
    }
    if (isInDoubt) {
      const message =
        "This node's clock has stepped, or disagrees with a peer's, and no majority has confirmed " +
        "its time. Expired values are hidden, but not discarded yet";
      return [{ code: "clock-skew", message: `${message}. ${REMEDY}` }];
    }
    return [];
  }

  /** A peer's wall clock minus this node's. Undefined until the peer has told its time. */
  offsetOf(peerId: string): number | undefined {
    const offsetMs = this.#offsetsMs.get(peerId);
    if (offsetMs === undefined) {
      return undefined;
    }
    return Math.round(performance.now() + offsetMs) - Math.round(this.#clock.wallClock());
  }

  membersChanged(): void {
    const { placement } = this.#components;
    this.#updateVoters();

    placement.retainPeers(this.#offsetsMs);
    placement.retainLivePeers(this.#contacts);
    for (const peer of placement.livePeers.filter(({ id }) => !this.#contacts.has(id))) {
      this.#contacts.set(peer.id, "first-request");
      void this.#sample(peer);
    }
  }

  recordHeartbeat({ peer, timeMs, sentAt }: HeartbeatResult): void {
    if (this.#clock.isConfirmed) {
      this.#addSample(peer, { timeMs, sentAt });
    }
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#timer);
    this.#clock.off("step", this.#onClockStep);
  }

  get #needsSamples(): boolean {
    return !this.#clock.isConfirmed || this.#clock.isUnsupported;
  }

  #updateVoters(): void {
    const { peers, isSoleMember } = this.#components.placement;
    const expectsPeers = peers.length === 0 && !isSoleMember;
    this.#clock.setPeers(expectsPeers ? undefined : peers.map(({ id }) => id));
  }

  #samplePeers(): void {
    // Update the voters on every tick. A change of the routing table alone can make this node the
    // sole member, and does not call `membersChanged`.
    this.#updateVoters();

    if (this.#needsSamples) {
      // Also ask the peers that seem to be down. A node that was removed from the cluster receives
      // no gossip, so those peers may well be running.
      for (const peer of this.#components.placement.peers) {
        void this.#sample(peer);
      }
    }
  }

  #addSample(peer: Peer, sample: { timeMs: number; sentAt: number }): void {
    // Discard a sample with a long round trip, as after a pause of this process. The peer may have
    // read its clock at any moment of that interval.
    const roundTripMs = performance.now() - sample.sentAt;
    if (roundTripMs <= SAMPLE_INTERVAL_MS) {
      this.#offsetsMs.set(peer.id, sample.timeMs - (sample.sentAt + roundTripMs / 2));
      this.#clock.addSample(peer.id, sample);
    }
  }

  async #sample(peer: Peer): Promise<void> {
    if (this.#askedIds.has(peer.id)) {
      return;
    }

    this.#askedIds.add(peer.id);
    await this.#slots.run(() => this.#askIfNeeded(peer));
    this.#askedIds.delete(peer.id);
    if (this.#contacts.has(peer.id)) {
      this.#contacts.set(peer.id, "known");
    }
  }

  async #askIfNeeded(peer: Peer): Promise<void> {
    if (this.#isClosed || !this.#needsSamples) {
      return;
    }

    const sentAt = performance.now();
    try {
      const options = { timeoutMs: GET_TIME_TIMEOUT_MS };
      const { timeMs } = await this.#components.rpc.to(peer).call("GetTime", {}, options);
      this.#addSample(peer, { timeMs, sentAt });
    } catch {
      // Ignoring the error is safe: the timer asks again for as long as samples are needed.
    }
  }
}
