// Consistent hashing (Dynamo, sections 4.2 and 4.3).
//
// Keys hash to a fixed number of partitions, as in Dynamo's third partitioning strategy (section
// 6.2). Instead of placing tokens on a ring, dnd assigns each partition by rendezvous hashing
// (Thaler and Ravishankar, "Using Name-Based Mappings to Increase Hit Rates", 1998): every member
// gets a pseudo-random score for the partition, and the highest scores win. The assignment depends
// only on the member list, needs no virtual nodes to be even, and a joining member takes only its
// own share from each of the others.
//
// With independent scores, every node shares a few partitions with every other, so its requests are
// divided among many peers, and few share an RPC. The members of a *replica group* therefore share
// their score, and win or lose a partition together (Cidon et al., "Copysets", USENIX ATC 2013).
// Nine nodes in three groups then work like three clusters of three.
import { hash } from "node:crypto";
import type { PlacementMember } from "../peer.ts";

/** 2^32 divided by the golden ratio, which spreads consecutive partition numbers evenly. */
const GOLDEN_RATIO_32 = 0x9e3779b1;

const seeds = new WeakMap<PlacementMember, { own: number; group: number }>();

/** The number of replicas of each partition, or `all` for one on every member. */
export type ReplicationFactor = number | "all";

interface ScoredMember<T extends PlacementMember = PlacementMember> {
  member: T;
  groupScore: number;
  ownScore: number;
}

export interface PreferenceListOptions<T extends PlacementMember> {
  members: readonly T[];
  replicationFactor: ReplicationFactor;
}

/**
 * Returns the members that a partition is assigned to, in their order of preference. They are
 * spread over zones first, then over hosts, and taken from as few groups as that allows. The list
 * is shorter than the replication factor if there are too few members.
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
  const chosen: ScoredMember<T>[] = [];
  const replicasByZone = new Map<string | undefined, number>();
  const replicasByHost = new Map<string | undefined, number>();
  // Count a member without a zone as a zone of its own, and likewise for hosts.
  const zoneUse = ({ member: { zone } }: ScoredMember) =>
    zone === undefined ? 0 : (replicasByZone.get(zone) ?? 0);
  const hostUse = ({ member: { host } }: ScoredMember) =>
    host === undefined ? 0 : (replicasByHost.get(host) ?? 0);
  const byUse = (a: ScoredMember, b: ScoredMember) =>
    zoneUse(a) - zoneUse(b) || hostUse(a) - hostUse(b) || byScore(a, b);

  // Pick the best candidate repeatedly, which is much cheaper than sorting all members.
  while (chosen.length < replicaCount && candidates.length > 0) {
    const best = candidates.reduce((a, b) => (byUse(a, b) < 0 ? a : b));
    candidates.splice(candidates.indexOf(best), 1);
    replicasByZone.set(best.member.zone, zoneUse(best) + 1);
    replicasByHost.set(best.member.host, hostUse(best) + 1);
    chosen.push(best);
  }

  // Order the list by the members' own scores. In the order of the group scores, a member that is
  // alone in its group would come first for more than its share of the partitions.
  return chosen.sort(byOwnScore).map(({ member }) => member);
}

/**
 * Returns a member's own score for a partition, which no other member affects. A preference list is
 * ordered by it, highest first.
 *
 * @example
 * ```ts
 * import { ownScoreOf } from "@dnd/replication";
 *
 * console.log(ownScoreOf(7, { id: "a", weight: 2 }) / ownScoreOf(7, { id: "a" })); // 2
 * ```
 */
export function ownScoreOf(partition: number, member: PlacementMember): number {
  return scoreOf(partition, seedsOf(member).own, member.weight);
}

/** Sorts members by their group's score for a partition, highest first, regardless of zones. */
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
  return members.map((member) => {
    const { own, group } = seedsOf(member);
    const ownScore = scoreOf(partition, own, member.weight);
    const groupScore = group === own ? ownScore : scoreOf(partition, group, member.weight);
    return { member, groupScore, ownScore };
  });
}

function byScore(a: ScoredMember, b: ScoredMember): number {
  return b.groupScore - a.groupScore || byOwnScore(a, b);
}

function byOwnScore(a: ScoredMember, b: ScoredMember): number {
  return b.ownScore - a.ownScore || (a.member.id < b.member.id ? -1 : 1);
}

/**
 * Returns a pseudo-random score for a partition. The logarithm makes a member's share of the
 * highest scores proportional to its weight (Schindelhauer and Schomaker, "Weighted Distributed
 * Hash Tables", 2005).
 */
function scoreOf(partition: number, seed: number, weight = 1): number {
  const hash32 = fmix32(seed ^ Math.imul(partition, GOLDEN_RATIO_32));
  const uniform = (hash32 + 0.5) / 2 ** 32;
  return -weight / Math.log(uniform);
}

/** Returns the cached hashes of a member's id and group. A SHA-1 per score would be too slow. */
function seedsOf(member: PlacementMember): { own: number; group: number } {
  let memberSeeds = seeds.get(member);
  if (memberSeeds === undefined) {
    const seedOf = (name: string) => hash("sha1", name, "buffer").readInt32BE();
    memberSeeds = { own: seedOf(member.id), group: seedOf(member.group ?? member.id) };
    seeds.set(member, memberSeeds);
  }
  return memberSeeds;
}

/** The finalizer of MurmurHash3: every bit of the input affects every bit of the output. */
function fmix32(input: number): number {
  let bits = Math.imul(input ^ (input >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return (bits ^ (bits >>> 16)) >>> 0;
}
