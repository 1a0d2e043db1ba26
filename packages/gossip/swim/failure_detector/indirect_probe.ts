/**
 * Indirect probes (SWIM section 3.1, "ping-req").
 *
 * A missing ack may mean only that the path between two nodes is congested. Before the prober
 * suspects its target, it asks a few other members, the relays, to ping the target on its behalf.
 *
 * A relay that gets no ack responds with a nack (Lifeguard section IV.A). If the prober receives
 * neither acks nor nacks, the fault is probably its own.
 */
import type { PingRequest } from "@dnd/protocol";
import type { SwimContext } from "../context.ts";
import type { MemberRecord } from "../membership/member_record.ts";
import type { AckHandler } from "./pinger.ts";

/** The number of relays: k in the paper, `IndirectChecks` in memberlist. */
const INDIRECT_CHECKS = 3;

/** The prober's side: asks random members to ping the target. */
export function requestIndirectProbes(
  { environment, table, disseminator }: SwimContext,
  { target, sequence, timeoutMs }: { target: MemberRecord; sequence: number; timeoutMs: number },
): void {
  const pingRequest = { sequence, address: target.update.address, timeoutMs };
  const candidates = table.up.filter((member) => member !== target);

  for (const relay of environment.random.sample(candidates, INDIRECT_CHECKS)) {
    disseminator.sendTo(relay, { pingRequest });
  }
}

/** The relay's side: pings the requested address and reports the outcome to the prober. */
export function relayIndirectProbe(
  { timing, pinger, disseminator }: SwimContext,
  { request, proberAddress }: { request: PingRequest; proberAddress: string },
): void {
  const handler: AckHandler = {
    onAck(targetId) {
      disseminator.send(proberAddress, { ack: { sequence: request.sequence, targetId } });
    },
    onTimeout() {
      disseminator.send(proberAddress, { nack: { sequence: request.sequence } });
    },
  };

  const timeoutMs = Math.min(request.timeoutMs, timing.maxProbeTimeoutMs);
  const sequence = pinger.expectAck(handler, timeoutMs);
  if (sequence !== undefined) {
    disseminator.send(request.address, { ping: { sequence } });
  }
}
