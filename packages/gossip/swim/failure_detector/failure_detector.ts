/**
 * The SWIM failure detector (section 3.1).
 *
 * In each protocol period a node probes one member, so its load does not depend on the size of the
 * cluster. A probe has up to three stages, and an ack at any stage ends it:
 *
 * 1. `direct`: a ping.
 * 2. `retry`: a second ping. The paper has no such stage; it makes a single lost packet cheap.
 * 3. `indirect`: a third ping, together with indirect probes through other members.
 *
 * If all three time out, the member becomes suspect. The local health multiplier scales both the
 * period and the timeouts (Lifeguard section IV.A).
 */
import { type Ack, MemberState } from "@dnd/protocol";
import type { SwimContext } from "../context.ts";
import type { MemberRecord } from "../membership/member_record.ts";
import { requestIndirectProbes } from "./indirect_probe.ts";
import type { AckHandler } from "./pinger.ts";
import { ProbeTimeout, smoothRtt } from "./probe_timeout.ts";
import type { Suspicions } from "./suspicion.ts";
import { EXPECTED_VERIFIERS } from "./suspicion_timeout.ts";

interface Probe {
  readonly target: MemberRecord;
  readonly startUptimeMs: number;
  stage: "direct" | "retry" | "indirect";
  hasReceivedNack: boolean;
}

/** Probes members, and hands those that do not respond to {@linkcode Suspicions}. */
export class FailureDetector {
  readonly #context: SwimContext;
  readonly #suspicions: Suspicions;
  readonly #timeout: ProbeTimeout;
  readonly #activeTargets = new Set<MemberRecord>();

  constructor(context: SwimContext, suspicions: Suspicions) {
    this.#context = context;
    this.#suspicions = suspicions;
    this.#timeout = new ProbeTimeout(context.timing, context.localHealth);
  }

  /** Probes the next member and schedules the following period. */
  startProtocolPeriod(): void {
    const { environment, timing, localHealth, table } = this.#context;
    const periodMs = timing.probeIntervalMs * localHealth.multiplier;
    environment.schedule(periodMs, { name: "protocol-period" });

    const target = table.nextProbeTarget();
    if (target !== undefined) {
      this.#startProbe(target);
    }
  }

  /**
   * Reacts to another node's suspicion. A random few of the nodes that learn of it probe the
   * suspect out of turn, so that independent confirmations arrive quickly.
   */
  confirmSuspicion(memberId: string): void {
    const { environment, table } = this.#context;
    const member = table.get(memberId);
    if (member?.update.state !== MemberState.suspect || this.#suspicions.has(memberId)) {
      return;
    }

    if (environment.random.chance(EXPECTED_VERIFIERS / table.up.length)) {
      this.#startProbe(member);
    }
  }

  /** Discards the timeouts that ran during a process pause, when no ack could be received. */
  resetAfterPause(): void {
    this.#context.pinger.cancelAll();
    this.#activeTargets.clear();
    this.#suspicions.restartTimeouts();
  }

  #startProbe(target: MemberRecord): void {
    if (this.#activeTargets.has(target)) {
      return;
    }

    const { environment, pinger, disseminator } = this.#context;
    const probe: Probe = {
      target,
      startUptimeMs: environment.uptimeMs(),
      stage: "direct",
      hasReceivedNack: false,
    };
    const sequence = pinger.expectAck(this.#ackHandler(probe), this.#timeout.forMember(target));
    if (sequence === undefined) {
      return;
    }

    this.#activeTargets.add(target);
    disseminator.sendTo(target, { ping: { sequence } });
  }

  #ackHandler(probe: Probe): AckHandler {
    return {
      expectedId: probe.target.update.id,
      onAck: (_senderId, ack) => this.#succeed(probe, ack),
      onNack: () => {
        probe.hasReceivedNack = true;
      },
      onTimeout: (sequence) => this.#escalate(probe, sequence),
    };
  }

  #escalate(probe: Probe, sequence: number): void {
    switch (probe.stage) {
      case "direct":
        return this.#retry(probe, sequence);
      case "retry":
        return this.#probeIndirectly(probe, sequence);
      case "indirect":
        return this.#fail(probe);
    }
  }

  #retry(probe: Probe, sequence: number): void {
    const { pinger, disseminator } = this.#context;
    const { target } = probe;
    const timeoutMs = Math.ceil(this.#timeout.forMember(target));
    probe.stage = "retry";

    // Retry at the address that the member's packets come from, because its advertised address may
    // be a DNS name that does not resolve yet.
    const address = target.sourceAddress ?? target.update.address;
    disseminator.send(address, { ping: { sequence } }, target);
    pinger.keepWaiting(sequence, this.#ackHandler(probe), timeoutMs);
  }

  #probeIndirectly(probe: Probe, sequence: number): void {
    const { pinger, disseminator } = this.#context;
    const { target } = probe;
    const timeoutMs = Math.ceil(this.#timeout.forMember(target));
    probe.stage = "indirect";

    disseminator.sendTo(target, { ping: { sequence } });
    requestIndirectProbes(this.#context, { target, sequence, timeoutMs });

    // An indirect probe takes two round trips.
    pinger.keepWaiting(sequence, this.#ackHandler(probe), 2 * timeoutMs);
  }

  #succeed(probe: Probe, ack: Ack): void {
    this.#activeTargets.delete(probe.target);
    this.#context.localHealth.improve();

    const wasRelayed = ack.targetId !== "";
    if (!wasRelayed) {
      this.#measureRoundTrip(probe);
    }
  }

  #fail({ target, hasReceivedNack }: Probe): void {
    this.#activeTargets.delete(target);
    // A nack shows that this node can reach the relays. Without one, the fault may be its own.
    if (!hasReceivedNack) {
      this.#context.localHealth.degrade();
    }

    this.#suspicions.suspect(target);
  }

  #measureRoundTrip({ target, stage, startUptimeMs }: Probe): void {
    const { environment } = this.#context;
    const elapsedMs = environment.uptimeMs() - startUptimeMs;

    // After a retry it is unknown which ping was answered, so the sample is discarded (Karn's
    // algorithm). A member's first sample is the exception. Otherwise a distant member, whose acks
    // always arrive after the first timeout, would never be given a longer one.
    const isAmbiguous = stage !== "direct";
    if (isAmbiguous && target.rttMs !== undefined) {
      return;
    }
    target.rttMs = smoothRtt(target.rttMs, elapsedMs);

    if (!isAmbiguous) {
      this.#timeout.addSample(elapsedMs);
    }

    environment.notify({ type: "member-measured", member: target });
  }
}
