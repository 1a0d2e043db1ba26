import { syntaxError, toKeyword, toPairs } from "../commands/arguments.ts";
import {
  type Args,
  type ClientState,
  type Command,
  FIRST_KEY,
  type Plan,
} from "../commands/command.ts";
import { type Reply, ReplyError } from "../reply.ts";
import { SORTED_SET, toStored } from "./encoding.ts";
import { type Editor, Planner } from "./plans.ts";
import { type RangeForm, type RangeKind, toRange, toRangeQuery } from "./ranges.ts";
import { type Ranked, rankingOf, rankOf } from "./ranking.ts";
import { toPopCount, toSampler } from "./sampling.ts";
import { formatStoredScore, scoreReply, toScore, toStoredScore } from "./scores.ts";

const READS_SORTED_SET = { group: "sorted-set", access: "read", keys: FIRST_KEY } as const;
const WRITES_SORTED_SET = { group: "sorted-set", access: "write", keys: FIRST_KEY } as const;

const ADD_FLAGS = ["nx", "xx", "gt", "lt", "ch", "incr"];

const RANGE_TITLES: Record<RangeKind, string> = {
  rank: "a range of ranks",
  score: "a range of scores",
  lex: "a lexicographical range",
};

const sortedSets = new Planner(SORTED_SET);

function toPair({ member, score }: Ranked): [Reply, Reply] {
  return [member, scoreReply(score)];
}

/** ZADD and ZINCRBY. */
function planAdd([key, ...args]: Args, client: ClientState, impliedFlags: string[] = []): Plan {
  const flagCount = args.findIndex((argument) => !ADD_FLAGS.includes(toKeyword(argument)));
  if (flagCount === -1 || (args.length - flagCount) % 2 === 1) {
    throw syntaxError();
  }
  const flags = new Set([...impliedFlags, ...args.slice(0, flagCount).map(toKeyword)]);
  const pairs = toPairs(args.slice(flagCount));
  checkAddFlags(flags, pairs.length);
  const additions = pairs.map(([operand, member]) => ({ operand: toScore(operand), member }));

  const add = (editor: Editor<number>) => {
    let count = 0;
    let score: number | undefined;
    for (const { operand, member } of additions) {
      const name = toStored(member);
      const current = editor.get(name);
      score = nextScore(current, operand, flags);
      if (score !== undefined && score !== current) {
        const isNew = editor.set(name, toStoredScore(score));
        count += Number(isNew || flags.has("ch"));
      }
    }
    return flags.has("incr") ? scoreReply(score) : count;
  };
  const isConditional = ["nx", "xx", "gt", "lt"].some((flag) => flags.has(flag));
  return isConditional ? sortedSets.edit(key, client, add) : sortedSets.rewrite(key, client, add);
}

function checkAddFlags(flags: ReadonlySet<string>, pairCount: number): void {
  if (flags.has("nx") && flags.has("xx")) {
    throw new ReplyError("ERR XX and NX options at the same time are not compatible");
  }
  if (["gt", "lt", "nx"].filter((flag) => flags.has(flag)).length > 1) {
    throw new ReplyError("ERR GT, LT, and/or NX options at the same time are not compatible");
  }
  if (flags.has("incr") && pairCount > 1) {
    throw new ReplyError("ERR INCR option supports a single increment-element pair");
  }
}

/** Returns the score that ZADD gives a member, or undefined if a flag leaves the member alone. */
function nextScore(
  current: number | undefined,
  operand: number,
  flags: ReadonlySet<string>,
): number | undefined {
  if (current === undefined) {
    return flags.has("xx") ? undefined : operand;
  }
  if (flags.has("nx")) {
    return undefined;
  }

  const score = flags.has("incr") ? current + operand : operand;
  if (Number.isNaN(score)) {
    throw new ReplyError("ERR resulting score is not a number (NaN)");
  }
  const isRefused = (flags.has("gt") && score <= current) || (flags.has("lt") && score >= current);
  return isRefused ? undefined : score;
}

function popCommand(name: string, end: "lowest" | "highest"): Command {
  return {
    ...WRITES_SORTED_SET,
    name,
    summary: `Removes and returns the members with the ${end} scores.`,
    arity: -2,
    plan([key, ...args], client) {
      const count = toPopCount(args);
      return sortedSets.edit(key, client, (editor) => {
        const ranking = rankingOf(editor.members);
        const length = Math.min(count ?? 1, ranking.length);
        const popped =
          end === "lowest"
            ? ranking.slice(0, length)
            : ranking.slice(ranking.length - length).reverse();
        editor.delete(popped.map((each) => each.name));
        return count === undefined ? popped.flatMap(toPair) : { pairs: popped.map(toPair) };
      });
    },
  };
}

function removeRangeCommand(name: string, kind: RangeKind): Command {
  return {
    ...WRITES_SORTED_SET,
    name,
    summary: `Removes the members in ${RANGE_TITLES[kind]}.`,
    arity: 4,
    plan([key, min, max], client) {
      const range = toRange(kind, min, max);
      return sortedSets.edit(key, client, (editor) => {
        const ranking = rankingOf(editor.members);
        return editor.delete(ranking.slice(...range(ranking)).map((each) => each.name));
      });
    },
  };
}

function countCommand(name: string, kind: RangeKind): Command {
  return {
    ...READS_SORTED_SET,
    name,
    summary: `Counts the members in ${RANGE_TITLES[kind]}.`,
    arity: 4,
    plan([key, min, max], client) {
      const range = toRange(kind, min, max);
      return sortedSets.read(key, client, (scores) => {
        const [start, end] = range(rankingOf(scores));
        return end - start;
      });
    },
  };
}

function rangeCommand(name: string, form: RangeForm): Command {
  const order = form.isReversed === true ? "descending" : "ascending";
  return {
    ...READS_SORTED_SET,
    name,
    summary:
      form.kind === undefined
        ? "Returns a range of members. Options: BYSCORE, BYLEX, REV, LIMIT, WITHSCORES."
        : `Returns the members in ${RANGE_TITLES[form.kind]}, in ${order} order.`,
    arity: -4,
    plan([key, ...args], client) {
      const { select, withScores } = toRangeQuery(args, form);
      return sortedSets.read(key, client, (scores) => {
        const selected = select(rankingOf(scores));
        return withScores ? { pairs: selected.map(toPair) } : selected.map(({ member }) => member);
      });
    },
  };
}

function rankCommand(name: string, first: "lowest" | "highest"): Command {
  return {
    ...READS_SORTED_SET,
    name,
    summary: `Returns the rank of a member, from the ${first} score. Option: WITHSCORE.`,
    arity: -3,
    plan([key, member, ...options], client) {
      if (options.length > 1 || options.some((option) => toKeyword(option) !== "withscore")) {
        throw syntaxError();
      }

      return sortedSets.read(key, client, (scores) => {
        const score = scores.get(toStored(member));
        if (score === undefined) {
          return null;
        }
        const lowerCount = rankOf(rankingOf(scores), toStored(member), score);
        const rank = first === "lowest" ? lowerCount : scores.size - 1 - lowerCount;
        return options.length > 0 ? [rank, scoreReply(score)] : rank;
      });
    },
  };
}

export const SORTED_SET_COMMANDS: Command[] = [
  {
    ...WRITES_SORTED_SET,
    name: "zadd",
    summary: "Adds members, or changes their scores. Options: NX, XX, GT, LT, CH, INCR.",
    arity: -4,
    plan: (args, client) => planAdd(args, client),
  },
  {
    ...WRITES_SORTED_SET,
    name: "zincrby",
    summary: "Adds a number to the score of a member.",
    arity: 4,
    plan: (args, client) => planAdd(args, client, ["incr"]),
  },
  {
    ...WRITES_SORTED_SET,
    name: "zrem",
    summary: "Removes members, and with the last one the key.",
    arity: -3,
    plan: (args, client) => sortedSets.remove(args, client),
  },
  removeRangeCommand("zremrangebyrank", "rank"),
  removeRangeCommand("zremrangebyscore", "score"),
  removeRangeCommand("zremrangebylex", "lex"),
  popCommand("zpopmin", "lowest"),
  popCommand("zpopmax", "highest"),
  {
    ...READS_SORTED_SET,
    name: "zscore",
    summary: "Returns the score of a member.",
    arity: 3,
    plan: ([key, name], client) =>
      sortedSets.read(key, client, (scores) => scoreReply(scores.get(toStored(name)))),
  },
  {
    ...READS_SORTED_SET,
    name: "zmscore",
    summary: "Returns the scores of several members.",
    arity: -3,
    plan: ([key, ...names], client) =>
      sortedSets.read(key, client, (scores) =>
        names.map((name) => scoreReply(scores.get(toStored(name)))),
      ),
  },
  {
    ...READS_SORTED_SET,
    name: "zcard",
    summary: "Returns the number of members.",
    arity: 2,
    plan: ([key], client) => sortedSets.read(key, client, ({ size }) => size),
  },
  countCommand("zcount", "score"),
  countCommand("zlexcount", "lex"),
  rankCommand("zrank", "lowest"),
  rankCommand("zrevrank", "highest"),
  rangeCommand("zrange", {}),
  rangeCommand("zrangebyscore", { kind: "score", isReversed: false }),
  rangeCommand("zrangebylex", { kind: "lex", isReversed: false }),
  rangeCommand("zrevrange", { kind: "rank", isReversed: true }),
  rangeCommand("zrevrangebyscore", { kind: "score", isReversed: true }),
  rangeCommand("zrevrangebylex", { kind: "lex", isReversed: true }),
  {
    ...READS_SORTED_SET,
    name: "zrandmember",
    summary: "Returns random members. Option: WITHSCORES.",
    arity: -2,
    plan: ([key, ...args], client) =>
      sortedSets.read(key, client, toSampler(args, { option: "withscores", toReply: scoreReply })),
  },
  {
    ...READS_SORTED_SET,
    name: "zscan",
    summary: "Returns a page of the matching members and their scores.",
    arity: -3,
    plan: (args, client) =>
      sortedSets.scan(args, client, (scores, matches) =>
        rankingOf(scores)
          .slice()
          .filter(({ member }) => matches(member))
          .flatMap(({ member, score }) => [member, formatStoredScore(score)]),
      ),
  },
];
