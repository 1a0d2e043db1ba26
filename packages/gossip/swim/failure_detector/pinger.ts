import type { Ack, Invitation, Packet } from "@dnd/protocol";
import type { Disseminator } from "../dissemination/disseminator.ts";
import type { Environment } from "../environment.ts";
import type { MemberRecord } from "../membership/member_record.ts";
import type { MemberTable } from "../membership/member_table.ts";
import type { Timing } from "../timing.ts";

/** Receives the outcome of a ping. Of `onAck`, `onRefusal` and `onTimeout`, one is called once. */
export interface AckHandler {
  /** If set, an ack from any other node is ignored: that node has merely taken over the address. */
  readonly expectedId?: string;
  onAck?(senderId: string, ack: Ack): void;
  onNack?(): void;

  /** Receives an ack from outside the cluster. If this is absent, such an ack is ignored. */
  readonly onRefusal?: (packet: Packet) => void;
  onTimeout?(sequence: number): void;
}

export interface HandshakeOptions extends AckHandler {
  /** The member that is expected at the address. */
  readonly recipient?: MemberRecord;

  /** Whether the address is a seed. See `Seeds`. */
  readonly join?: boolean;
  readonly invitation?: Invitation;
}

interface PingerDependencies {
  readonly environment: Environment;
  readonly timing: Timing;
  readonly table: MemberTable;
  readonly disseminator: Disseminator;
}

/** Far above normal load. It bounds the memory that a flood of ping requests can fill. */
const MAX_PENDING_PINGS = 1_000;

/** Assigns sequence numbers to pings, and matches acks, nacks and timeouts to them. */
export class Pinger {
  readonly #deps: PingerDependencies;
  readonly #handlers = new Map<number, AckHandler>();
  #lastSequence: number;

  constructor(deps: PingerDependencies) {
    this.#deps = deps;
    // A random start keeps late acks to a previous process from matching new pings.
    this.#lastSequence = deps.environment.random.integerBelow(2 ** 30);
  }

  /**
   * Registers a handler for a ping that the caller is about to send.
   *
   * @returns the ping's sequence number, or `undefined` if too many pings are pending
   */
  expectAck(handler: AckHandler, timeoutMs: number): number | undefined {
    if (this.#handlers.size >= MAX_PENDING_PINGS) {
      return undefined;
    }

    this.#lastSequence = (this.#lastSequence + 1) >>> 0;
    this.keepWaiting(this.#lastSequence, handler, timeoutMs);
    return this.#lastSequence;
  }

  /** Waits again on a sequence number that has timed out, so that a late ack still counts. */
  keepWaiting(sequence: number, handler: AckHandler, timeoutMs: number): void {
    this.#handlers.set(sequence, handler);
    this.#deps.environment.schedule(timeoutMs, { name: "ack-timeout", sequence });
  }

  /**
   * Sends a ping that carries this node's state and requests the receiver's. Unlike a probe, a
   * handshake that times out raises no suspicion.
   */
  handshake(address: string, options: HandshakeOptions = {}): void {
    const { timing, table, disseminator } = this.#deps;
    const sequence = this.expectAck(options, 2 * timing.maxProbeTimeoutMs);
    if (sequence === undefined) {
      return;
    }

    const message = {
      ping: { sequence },
      updates: [table.self.update],
      requestState: true,
      join: options.join,
      invitation: options.invitation,
    };
    disseminator.send(address, message, options.recipient);
  }

  /** Sends a handshake to a known member at its advertised address. */
  handshakeWith(member: MemberRecord): void {
    this.handshake(member.update.address, { recipient: member });
  }

  handleAck(ack: Ack, senderId: string): void {
    const handler = this.#handlers.get(ack.sequence);
    if (handler === undefined) {
      return;
    }

    // An ack that was relayed for an indirect probe names the node that really answered.
    const responderId = ack.targetId || senderId;
    if (handler.expectedId !== undefined && handler.expectedId !== responderId) {
      return;
    }

    this.#handlers.delete(ack.sequence);
    handler.onAck?.(senderId, ack);
  }

  /** Handles a packet from outside the cluster that acknowledges this sequence number. */
  handleRefusal(sequence: number, packet: Packet): void {
    const onRefusal = this.#handlers.get(sequence)?.onRefusal;
    if (onRefusal !== undefined) {
      this.#handlers.delete(sequence);
      onRefusal(packet);
    }
  }

  handleNack(sequence: number): void {
    this.#handlers.get(sequence)?.onNack?.();
  }

  handleTimeout(sequence: number): void {
    const handler = this.#handlers.get(sequence);
    this.#handlers.delete(sequence);
    handler?.onTimeout?.(sequence);
  }

  /** Drops all pending pings without calling their handlers. */
  cancelAll(): void {
    this.#handlers.clear();
  }
}
