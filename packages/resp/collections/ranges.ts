// The ranges of a sorted set (https://redis.io/docs/latest/commands/zrange/). Whether a range is
// given by rank, by score or by member, it comes down to two positions in the ranking.
import { syntaxError, toInteger, toKeyword } from "../commands/arguments.ts";
import { ReplyError, toText } from "../reply.ts";
import type { Ranked, Ranking } from "./ranking.ts";
import { parseDouble } from "./scores.ts";

/** `lex` compares the bytes of the members, and is meaningful only if all scores are equal. */
export type RangeKind = "rank" | "score" | "lex";

/** Returns the first position of a range, and the one after its last. */
export type Range = (ranking: Ranking) => [start: number, end: number];

/** What the name of a command implies. ZRANGE takes both from its options. */
export interface RangeForm {
  kind?: RangeKind;
  isReversed?: boolean;
}

interface RangeOptions extends RangeForm {
  withScores: boolean;
  offset: number;
  /** Any negative number means all members. */
  count: number;
}

interface RangeQuery {
  select: (ranking: Ranking) => Ranked[];
  withScores: boolean;
}

type Side = "min" | "max";

/** Returns how many members come before one side of a range. */
type Boundary = (ranking: Ranking) => number;

const BOUNDARY_PARSERS: Record<RangeKind, (argument: Buffer, side: Side) => Boundary> = {
  rank(argument, side) {
    const index = Number(toInteger(argument));
    return ({ length }) => {
      const position = (index < 0 ? length + index : index) + (side === "max" ? 1 : 0);
      return Math.min(Math.max(position, 0), length);
    };
  },

  score(argument, side) {
    const text = toText(argument);
    // Redis reads an empty bound as 0.
    const score = parseDouble(text.replace(/^\(/, "").trimStart() || "0");
    if (score === undefined) {
      throw new ReplyError("ERR min or max is not a float");
    }
    return boundaryAt("score", score, { side, isExclusive: text.startsWith("(") });
  },

  lex(argument, side) {
    const text = toText(argument);
    if (text === "-" || text === "+") {
      return ({ length }) => (text === "-" ? 0 : length);
    }
    if (!/^[[(]/.test(text)) {
      throw new ReplyError("ERR min or max not valid string range item");
    }
    return boundaryAt("member", text.slice(1), { side, isExclusive: text.startsWith("(") });
  },
};

export function toRange(kind: RangeKind, min: Buffer, max: Buffer): Range {
  const findStart = BOUNDARY_PARSERS[kind](min, "min");
  const findEnd = BOUNDARY_PARSERS[kind](max, "max");
  return (ranking) => {
    const start = findStart(ranking);
    return [start, Math.max(start, findEnd(ranking))];
  };
}

/** Parses the arguments after the key of ZRANGE, or of one of its older forms. */
export function toRangeQuery(
  [from, to, ...args]: readonly [Buffer, Buffer, ...Buffer[]],
  form: RangeForm,
): RangeQuery {
  const { kind = "rank", isReversed = false, withScores, offset, count } = parseOptions(args, form);
  if (kind === "rank" && count !== -1) {
    const reason = "LIMIT is only supported in combination with either BYSCORE or BYLEX";
    throw new ReplyError(`ERR syntax error, ${reason}`);
  }
  if (kind === "lex" && withScores) {
    throw new ReplyError("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
  }

  // From here on, positions count in the order of the reply. Reversed ranks already do.
  const range =
    isReversed && kind !== "rank" ? mirrored(toRange(kind, to, from)) : toRange(kind, from, to);
  const page = kind === "rank" ? range : limited(range, offset, count);
  const select = (ranking: Ranking) =>
    isReversed
      ? ranking.slice(...mirrored(page)(ranking)).reverse()
      : ranking.slice(...page(ranking));
  return { select, withScores };
}

function parseOptions(args: readonly Buffer[], form: RangeForm): RangeOptions {
  const options: RangeOptions = { ...form, withScores: false, offset: 0, count: -1 };

  for (let index = 0; index < args.length; index++) {
    const keyword = toKeyword(args[index] as Buffer);
    if (keyword === "withscores") {
      options.withScores = true;
    } else if (keyword === "limit" && index + 2 < args.length) {
      options.offset = Number(toInteger(args[++index] as Buffer));
      options.count = Number(toInteger(args[++index] as Buffer));
    } else if (keyword === "rev" && options.isReversed === undefined) {
      options.isReversed = true;
    } else if ((keyword === "byscore" || keyword === "bylex") && options.kind === undefined) {
      options.kind = keyword === "byscore" ? "score" : "lex";
    } else {
      throw syntaxError();
    }
  }
  return options;
}

function boundaryAt<Field extends "score" | "member">(
  field: Field,
  value: Ranked[Field],
  { side, isExclusive }: { side: Side; isExclusive: boolean },
): Boundary {
  const isAfterEquals = side === "min" ? isExclusive : !isExclusive;
  return (ranking) =>
    ranking.countWhile((each) => (isAfterEquals ? each[field] <= value : each[field] < value));
}

/** Counts the positions of a range from the other end. */
function mirrored(range: Range): Range {
  return (ranking) => {
    const [start, end] = range(ranking);
    return [ranking.length - end, ranking.length - start];
  };
}

/** Applies LIMIT. As in Redis, a negative offset selects nothing. */
function limited(range: Range, offset: number, count: number): Range {
  return (ranking) => {
    const [start, end] = range(ranking);
    const first = offset < 0 ? end : Math.min(start + offset, end);
    return [first, count < 0 ? end : Math.min(first + count, end)];
  };
}
