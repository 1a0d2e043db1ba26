// The commands that return or remove several members: the counts that they take, and random choice.
import { randomInt } from "node:crypto";
import { syntaxError, toAtLeast, toInteger, toKeyword } from "../commands/arguments.ts";
import { RefusalError, type Reply } from "../reply.ts";
import { fromStored, type Members } from "./encoding.ts";
import { hashRankingOf, type Ranked } from "./ranking.ts";

/** A reply is built before its memory is reserved, so a short request must not ask for billions. */
const MAX_REPEATED_MEMBERS = 100_000;

/** Parses the optional count of SPOP, ZPOPMIN and ZPOPMAX. */
export function toPopCount([argument, ...excess]: readonly Buffer[]): number | undefined {
  if (excess.length > 0) {
    throw syntaxError();
  }
  return argument && toAtLeast(0, argument, "value is out of range, must be positive");
}

/** The option that adds the values to a reply, and how a value appears there. */
interface WithValues<Value> {
  option: string;
  toReply(value: Value): Reply;
}

/** Parses the arguments after the key of HRANDFIELD, SRANDMEMBER or ZRANDMEMBER. */
export function toSampler<Value>(
  [argument, ...options]: readonly Buffer[],
  withValues?: WithValues<Value>,
): (members: Members<Value>) => Reply {
  if (argument === undefined) {
    return (members) => sample(members, 1).map(fromStored)[0] ?? null;
  }
  // Redis checks the syntax before the count in SRANDMEMBER, and after it in the other two.
  if (withValues === undefined && options.length > 0) {
    throw syntaxError();
  }

  const count = Number(toInteger(argument));
  if (options.length > 1 || options.some((option) => toKeyword(option) !== withValues?.option)) {
    throw syntaxError();
  }
  if (count < -MAX_REPEATED_MEMBERS) {
    const reason = `the count is ${count}, and the limit is -${MAX_REPEATED_MEMBERS}`;
    throw new RefusalError("argument", `ERR value is out of range: ${reason}`);
  }

  const values = options.length > 0 ? withValues : undefined;
  return (members) => {
    const names = sample(members, count);
    // A large member may be chosen many times, and is decoded only once.
    const decoded = new Map<string, [Reply, Reply]>();
    const decode = (name: string): [Reply, Reply] => [
      fromStored(name),
      values?.toReply(members.get(name) as Value) ?? null,
    ];
    const pairs = names.map((name) => decoded.getOrInsertComputed(name, decode));
    return values === undefined ? pairs.map(([member]) => member) : { pairs };
  };
}

/** Chooses names at random. With a negative count, a name may repeat. */
export function sample(members: Members<unknown>, count: number): string[] {
  const ranking = hashRankingOf(members);
  const nameAt = (rank: number) => (ranking.at(rank) as Ranked).name;
  if (count < 0 && ranking.length > 0) {
    return Array.from({ length: -count }, () => nameAt(randomInt(ranking.length)));
  }

  // The first steps of a Fisher-Yates shuffle, which records its swaps to avoid a copy.
  const swapped = new Map<number, string>();
  const names: string[] = [];
  for (let rank = 0; rank < Math.min(count, ranking.length); rank++) {
    const other = randomInt(rank, ranking.length);
    names.push(swapped.get(other) ?? nameAt(other));
    swapped.set(other, swapped.get(rank) ?? nameAt(rank));
  }
  return names;
}
