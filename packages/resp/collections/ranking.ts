// The orders of a collection. A sorted set is ranked by score, and then by the bytes of its names.
// For scans and random choice, any collection is ranked with a hash of each name as its score.
//
// A collection is sorted when a command first needs an order, and edits keep that up to date.
// Otherwise each ZPOPMIN or SSCAN of a transaction would sort the whole collection again.
import { hashKey } from "@dnd/api";
import { fromStored, type Members } from "./encoding.ts";
import { asSetup } from "./setup.ts";

/** Each insert shifts the array, so for more inserts than this, one pass over it is cheaper. */
const MAX_INSERTS_IN_PLACE = 64;

export interface Ranked {
  /** The member as it is stored. */
  name: string;
  /** The member as a client sees it, with one character for each byte. */
  member: string;
  score: number;
}

export type Ranking = readonly Ranked[];

/**
 * A ranking, and the edits since it was last read. Applying each edit at once would shift the whole
 * array for every HDEL of a script that removes a page.
 */
interface CachedRanking {
  ranking: Ranked[];
  removedRanks: number[];
  added: Map<string, Ranked>;
}

interface Order {
  scoreOf(name: string, value: unknown): number;
  rankings: WeakMap<Members<unknown>, CachedRanking>;
}

const BY_SCORE: Order = { scoreOf: (_name, score) => score as number, rankings: new WeakMap() };
const BY_HASH: Order = { scoreOf: (name) => hashKey(name), rankings: new WeakMap() };
const ORDERS = [BY_SCORE, BY_HASH];

/** Returns the members in ascending order. It is valid for as long as `scores` is. */
export function rankingOf(scores: Members<number>): Ranking {
  return rankingIn(BY_SCORE, scores);
}

/** Like `rankingOf`, with scores that depend only on the names, and are the same on every node. */
export function hashRankingOf(members: Members<unknown>): Ranking {
  return rankingIn(BY_HASH, members);
}

function rankingIn(order: Order, members: Members<unknown>): Ranking {
  const cached = order.rankings.get(members);
  if (cached !== undefined) {
    return applyEdits(cached);
  }

  const rank = ([name, value]: [string, unknown]) => toRanked(name, order.scoreOf(name, value));
  const ranking = asSetup(() => Array.from(members, rank).sort(compare));
  order.rankings.set(members, { ranking, removedRanks: [], added: new Map() });
  return ranking;
}

export function copyWithRankings<Value>(members: Members<Value>): Map<string, Value> {
  const copy = asSetup(() => new Map(members));
  for (const { rankings } of ORDERS) {
    const cached = rankings.get(members);
    if (cached !== undefined) {
      const ranking = applyEdits(cached).slice();
      rankings.set(copy, { ranking, removedRanks: [], added: new Map() });
    }
  }
  return copy;
}

/** Call this before changing the members of a collection. A change to null is a removal. */
export function updateRankings(members: Members<unknown>, changes: Members<unknown>): void {
  for (const order of ORDERS) {
    const cached = order.rankings.get(members);
    // After a change to much of a collection, sorting again costs no more, and may not be needed.
    if (cached === undefined || changes.size > members.size / 4) {
      order.rankings.delete(members);
      continue;
    }

    const { ranking, removedRanks, added } = cached;
    for (const [name, value] of changes) {
      if (added.has(name)) {
        added.delete(name);
      } else if (members.has(name)) {
        removedRanks.push(rankOf(ranking, name, order.scoreOf(name, members.get(name))));
      }
      if (value !== null) {
        added.set(name, toRanked(name, order.scoreOf(name, value)));
      }
    }
  }
}

function applyEdits({ ranking, removedRanks, added }: CachedRanking): Ranking {
  if (removedRanks.length > 0 || added.size > 0) {
    removeAll(ranking, removedRanks.splice(0));
    insertAll(ranking, [...added.values()]);
    added.clear();
  }
  return ranking;
}

function removeAll(ranking: Ranked[], ranks: number[]): void {
  ranks.sort((a, b) => a - b);

  // Move the members between the ranks forward, which leaves a single gap to close.
  let gapStart = ranks[0] ?? 0;
  for (const [index, rank] of ranks.entries()) {
    const nextRank = ranks[index + 1] ?? rank;
    for (let kept = rank + 1; kept < nextRank; kept++) {
      ranking[gapStart++] = ranking[kept] as Ranked;
    }
  }
  ranking.splice(gapStart, ranks.length);
}

function insertAll(ranking: Ranked[], added: Ranking): void {
  if (added.length <= MAX_INSERTS_IN_PLACE) {
    added.forEach((each) => ranking.splice(rankOf(ranking, each.name, each.score), 0, each));
  } else {
    // The sort takes linear time for the part that is in order already.
    added.forEach((each) => ranking.push(each));
    ranking.sort(compare);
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
