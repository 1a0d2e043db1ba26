// Consistent hashing (Dynamo, sections 4.2 and 4.3).
//
// Keys hash to a fixed number of partitions, as in Dynamo's third partitioning strategy (section
// 6.2). Instead of placing tokens on a ring, dnd assigns each partition by rendezvous hashing
// (Thaler and Ravishankar, "Using Name-Based Mappings to Increase Hit Rates", 1998): every member
// gets a pseudo-random score for the partition, and the highest scores win. The assignment depends
// only on the member list, needs no virtual nodes to be even, and a joining member takes only its
// own share from each of the others.
import { hash } from "node:crypto";
import type { PlacementMember } from "../peer.ts";

/** 2^32 divided by the golden ratio, which spreads consecutive partition numbers evenly. */
const GOLDEN_RATIO_32 = 0x9e3779b1;

const seeds = new WeakMap<PlacementMember, number>();

/** The number of replicas of each partition, or `all` for one on every member. */
export type ReplicationFactor = number | "all";

interface ScoredMember<T extends PlacementMember = PlacementMember> {
  member: T;
  score: number;
}

export interface PreferenceListOptions<T extends PlacementMember> {
  members: readonly T[];
  replicationFactor: ReplicationFactor;
}

/**
 * Returns the members that a partition is assigned to, highest score first and spread over zones.
 * The list is shorter than the replication factor if there are too few members.
 *
 * @param partition 0 to 1,023
 * @example
 * ```ts
 * import { preferenceList } from "@dnd/replication";
 *
 * const members = ["a", "b", "c", "d"].map((id) => ({ id }));
 * console.log(preferenceList(7, { members, replicationFactor: 3 }).length); // 3
 * ```
 */
export function preferenceList<T extends PlacementMember>(
  partition: number,
  { members, replicationFactor }: PreferenceListOptions<T>,
): T[] {
  const replicaCount = replicationFactor === "all" ? members.length : replicationFactor;
  const candidates = scoreMembers(partition, members);
  const chosen: T[] = [];
  const usedZones = new Set<string | undefined>();

  // Picking the best few is much cheaper than sorting all members.
  while (chosen.length < replicaCount && candidates.length > 0) {
    // A member without a zone counts as a zone of its own.
    const inNewZone = candidates.filter(
      ({ member: { zone } }) => zone === undefined || !usedZones.has(zone),
    );
    const eligible = inNewZone.length > 0 ? inNewZone : candidates;
    const best = eligible.reduce((a, b) => (byScore(a, b) < 0 ? a : b));

    candidates.splice(candidates.indexOf(best), 1);
    usedZones.add(best.member.zone);
    chosen.push(best.member);
  }
  return chosen;
}

/** Sorts members by their score for a partition, highest first, regardless of zones. */
export function rankMembers<T extends PlacementMember>(
  partition: number,
  members: readonly T[],
): T[] {
  return scoreMembers(partition, members)
    .sort(byScore)
    .map(({ member }) => member);
}

function scoreMembers<T extends PlacementMember>(
  partition: number,
  members: readonly T[],
): ScoredMember<T>[] {
  return members.map((member) => ({ member, score: scoreOf(partition, member) }));
}

/** Orders members by descending score, and then by id. */
function byScore(a: ScoredMember, b: ScoredMember): number {
  return b.score - a.score || (a.member.id < b.member.id ? -1 : 1);
}

/**
 * The logarithm makes a member's share proportional to its weight (Schindelhauer and Schomaker,
 * "Weighted Distributed Hash Tables", 2005).
 */
function scoreOf(partition: number, member: PlacementMember): number {
  const { weight = 1 } = member;
  const hash32 = fmix32(seedOf(member) ^ Math.imul(partition, GOLDEN_RATIO_32));
  const uniform = (hash32 + 0.5) / 2 ** 32;
  return -weight / Math.log(uniform);
}

/** Hashes a member's id once. A SHA-1 for each member and partition would be too slow. */
function seedOf(member: PlacementMember): number {
  let seed = seeds.get(member);
  if (seed === undefined) {
    seed = hash("sha1", member.id, "buffer").readInt32BE();
    seeds.set(member, seed);
  }
  return seed;
}

/** The finalizer of MurmurHash3: every bit of the input affects every bit of the output. */
function fmix32(input: number): number {
  let bits = Math.imul(input ^ (input >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return (bits ^ (bits >>> 16)) >>> 0;
}
