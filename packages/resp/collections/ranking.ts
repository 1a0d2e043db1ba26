// The order of a sorted set: by score, and then by the bytes of the members. A set is sorted when a
// command first needs its order, and edits keep that up to date. Otherwise each ZRANK or ZPOPMIN of
// a transaction would sort the whole set again.
import { fromStored, type Members } from "./encoding.ts";

/** Each change shifts the array, so after more changes than this, sorting again is cheaper. */
const MAX_CHANGES_IN_PLACE = 64;

export interface Ranked {
  /** The member as it is stored. */
  name: string;
  /** The member as a client sees it, with one character for each byte. */
  member: string;
  score: number;
}

export type Ranking = readonly Ranked[];

const rankings = new WeakMap<Members<unknown>, Ranked[]>();

/** Returns the members in ascending order. It is valid for as long as `scores` is. */
export function rankingOf(scores: Members<number>): Ranking {
  let ranking = rankings.get(scores);
  if (ranking === undefined) {
    ranking = Array.from(scores, ([name, score]) => toRanked(name, score)).sort(compare);
    rankings.set(scores, ranking);
  }
  return ranking;
}

/** Call this before changing the members of a collection. */
export function updateRanking(members: Members<unknown>, changes: Members<unknown>): void {
  const ranking = rankings.get(members);
  if (ranking === undefined || changes.size > MAX_CHANGES_IN_PLACE) {
    rankings.delete(members);
    return;
  }

  for (const [name, score] of changes) {
    const oldScore = members.get(name);
    if (typeof oldScore === "number") {
      ranking.splice(rankOf(ranking, name, oldScore), 1);
    }
    if (typeof score === "number") {
      ranking.splice(rankOf(ranking, name, score), 0, toRanked(name, score));
    }
  }
}

/** Returns the position that a member has, or would have, with this score. */
export function rankOf(ranking: Ranking, name: string, score: number): number {
  const wanted = toRanked(name, score);
  return countWhile(ranking, (each) => compare(each, wanted) < 0);
}

/** Counts the members before a boundary, by binary search. */
export function countWhile(ranking: Ranking, isBefore: (each: Ranked) => boolean): number {
  let [low, high] = [0, ranking.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(ranking[middle] as Ranked)) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

function toRanked(name: string, score: number): Ranked {
  return { name, member: fromStored(name), score };
}

function compare(a: Ranked, b: Ranked): number {
  if (a.score !== b.score) {
    return a.score - b.score;
  }
  return a.member < b.member ? -1 : Number(a.member > b.member);
}
