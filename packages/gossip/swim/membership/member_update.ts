/**
 * A `MemberUpdate` is the unit of gossip: one member's state at one incarnation. The six states
 * form three groups:
 *
 * | group    | states          | treatment                                                  |
 * | -------- | --------------- | ---------------------------------------------------------- |
 * | up       | alive, suspect  | probed, and receives gossip                                |
 * | down     | dead, stopped   | still a member, and pinged in case it returns              |
 * | departed | left, forgotten | no longer a member; its record remains as a tombstone      |
 */
import { hash } from "node:crypto";
import { MemberState, type MemberUpdate } from "@dnd/protocol";

export const MEMBER_ID_PATTERN: RegExp = /^[0-9a-f]{32}$/;
export const MAX_NAME_BYTES = 64;
export const MAX_METADATA_BYTES = 512;
const MAX_ADDRESS_LENGTH = 200;

/** The first suspecter and three confirmations, which already minimise the suspicion timeout. */
export const MAX_SUSPECTERS = 4;

/** Whether the member is alive or suspect. */
export function isUp({ state }: MemberUpdate): boolean {
  return state === MemberState.alive || state === MemberState.suspect;
}

/** Whether the member is dead or stopped. */
export function isDown({ state }: MemberUpdate): boolean {
  return state === MemberState.dead || state === MemberState.stopped;
}

/** Whether the member has left or was forgotten. */
export function hasDeparted({ state }: MemberUpdate): boolean {
  return state === MemberState.left || state === MemberState.forgotten;
}

/** Whether an update is well formed. It may come from a faulty or malicious sender. */
export function isValidUpdate(update: MemberUpdate): boolean {
  const hasValidState = isUp(update) || isDown(update) || hasDeparted(update);

  return (
    hasValidState &&
    MEMBER_ID_PATTERN.test(update.id) &&
    update.incarnation < Number.MAX_SAFE_INTEGER &&
    update.address.length <= MAX_ADDRESS_LENGTH &&
    (update.address !== "" || hasDeparted(update)) &&
    Buffer.byteLength(update.name) <= MAX_NAME_BYTES &&
    Buffer.byteLength(update.metadata) <= MAX_METADATA_BYTES &&
    update.suspectedBy.length <= MAX_SUSPECTERS
  );
}

/** A member's contribution to the membership digest, as defined in gossip.proto. */
export function checksumOf(update: MemberUpdate): number {
  // Not every node keeps a tombstone for an ephemeral member, so it must not affect the digest.
  if (update.ephemeral && hasDeparted(update)) {
    return 0;
  }

  // A suspect counts as alive. The suspicion soon ends in a refutation or a death, so it should not
  // trigger a push-pull sync.
  const state = update.state === MemberState.suspect ? MemberState.alive : update.state;

  // A CRC would not do. The same change flips the same bits for every member, so two such changes
  // would often cancel out in the sum.
  const text = `${update.id} ${update.generation} ${update.incarnation} ${state}`;
  return Number.parseInt(hash("sha256", text).slice(0, 8), 16);
}
