// The unions, intersections and differences of sets and of sorted sets.
import { syntaxError, toAtLeast, toInteger, toKey, toKeyword } from "../commands/arguments.ts";
import {
  type Args,
  type ClientState,
  type Command,
  EVERY_ARGUMENT,
  FIRST_KEY,
  onKeys,
  type Plan,
} from "../commands/command.ts";
import { collectionOf, typeOf } from "../commands/types.ts";
import type { Workspace } from "../commands/workspace.ts";
import { RefusalError, type Reply, ReplyError } from "../reply.ts";
import { type CollectionType, type Members, SET, SORTED_SET } from "./encoding.ts";
import { namesOf, Planner } from "./plans.ts";
import { rankingOf } from "./ranking.ts";
import { scoreReply, toScore, toStoredScore } from "./scores.ts";

/** The command cannot yield, and takes time for each member of each of its keys. */
const MAX_INPUT_MEMBERS = 1_000_000;

const TITLES = { union: "union", inter: "intersection", diff: "difference" };

const AGGREGATES: Record<string, (a: number, b: number) => number> = {
  sum: (a, b) => orZero(a + b),
  min: (a, b) => (b < a ? b : a),
  max: (a, b) => (b > a ? b : a),
};

type Operator = keyof typeof TITLES;

/** What a command does with the result: returns it, stores it, or returns its size. */
type Form = "" | "store" | "card";

/** A member of a set has the score 1. */
type Input = Members<number | true>;

interface Options {
  weights: number[];
  aggregate: string;
  withScores: boolean;
  /** 0 for none, as in the command. */
  limit: number;
}

const NO_OPTIONS: Options = { weights: [], aggregate: "sum", withScores: false, limit: 0 };

/** The sum of opposite infinities, and the product of one and 0, count as 0. */
function orZero(score: number): number {
  return Number.isNaN(score) ? 0 : score;
}

function combine(
  operator: Operator,
  inputs: readonly Input[],
  { weights, aggregate }: Options,
): Map<string, number> {
  const weighted = inputs.map((members, at) => ({ members, weight: weights[at] ?? 1 }));
  if (operator !== "diff") {
    // Redis begins with the smallest input, and the order affects how a sum is rounded.
    weighted.sort((a, b) => a.members.size - b.members.size);
  }

  const merge = AGGREGATES[aggregate] as (a: number, b: number) => number;
  const result = new Map<string, number>();
  weighted.forEach(({ members, weight }, position) => {
    if (position === 0 || operator === "union") {
      members.forEach((value, name) => {
        const [previous, score] = [result.get(name), orZero(weight * Number(value))];
        result.set(name, previous === undefined ? score : merge(previous, score));
      });
      return;
    }
    // Visit no more members than the input has, or many small inputs would take quadratic time.
    if (operator === "diff") {
      members.forEach((_, name) => result.delete(name));
      return;
    }
    result.forEach((previous, name) => {
      const value = members.get(name);
      if (value === undefined) {
        result.delete(name);
      } else {
        result.set(name, merge(previous, weight * Number(value)));
      }
    });
  });
  return result;
}

/** @param type a command on sorted sets also accepts sets */
function readInputs(workspace: Workspace, keys: readonly string[], type: CollectionType): Input[] {
  let memberCount = 0;
  return keys.map((key) => {
    const current = workspace.get(key);
    const isSet = current !== undefined && typeOf(current) === "set";
    const { members } = collectionOf(current, isSet ? SET : type);
    memberCount += members.size;
    if (memberCount > MAX_INPUT_MEMBERS) {
      const limit = `more than ${MAX_INPUT_MEMBERS} members together`;
      throw new RefusalError("execution", `ERR the keys have ${limit}: combine fewer at a time`);
    }
    return members as Input;
  });
}

function parseOptions(args: readonly Buffer[], allowed: string[], keyCount: number): Options {
  const options = { ...NO_OPTIONS };
  for (let index = 0; index < args.length; index++) {
    const keyword = toKeyword(args[index] as Buffer);
    const valueCount = keyword === "weights" ? keyCount : Number(keyword !== "withscores");
    const values = args.slice(index + 1, index + 1 + valueCount);
    if (!allowed.includes(keyword) || values.length < valueCount) {
      throw syntaxError();
    }
    index += valueCount;

    if (keyword === "weights") {
      options.weights = values.map((value) => toScore(value, "weight value is not a float"));
    } else if (keyword === "limit") {
      options.limit = toAtLeast(0, values[0] as Buffer, "LIMIT can't be negative");
    } else if (keyword === "aggregate") {
      options.aggregate = toKeyword(values[0] as Buffer);
    } else {
      options.withScores = true;
    }
    if (!Object.hasOwn(AGGREGATES, options.aggregate)) {
      throw syntaxError();
    }
  }
  return options;
}

function countUpTo({ size }: Input, { limit }: Options): number {
  return limit === 0 ? size : Math.min(size, limit);
}

function planRead(keys: string[], run: (workspace: Workspace) => Reply): Plan {
  return onKeys({ keys, kind: "read", run });
}

/** Replaces the destination, whatever its type and its expiry time, and returns its size. */
function planStore<Value>(
  [destination, ...sources]: [string, ...string[]],
  { type, client }: { type: CollectionType<Value>; client: ClientState },
  compute: (workspace: Workspace) => Members<Value>,
): Plan {
  return onKeys({
    keys: [destination, ...sources],
    writtenKeys: [destination],
    kind: "modify",
    run(workspace) {
      const members = compute(workspace);
      workspace.set(destination, new Planner(type).create(members, client));
      return members.size;
    },
  });
}

function setCommand(operator: Operator, form: "" | "store"): Command {
  const compute = (workspace: Workspace, keys: readonly string[]) => {
    const names = combine(operator, readInputs(workspace, keys, SET), NO_OPTIONS).keys();
    return new Map(Array.from(names, (name) => [name, true] as const));
  };

  return {
    name: `s${operator}${form}`,
    group: "set",
    summary: `${form === "store" ? "Stores" : "Returns"} the ${TITLES[operator]} of sets.`,
    arity: form === "store" ? -3 : -2,
    access: form === "store" ? "write" : "read",
    keys: EVERY_ARGUMENT,
    plan(args, client) {
      const keys = args.map((key) => toKey(key, client)) as [string, ...string[]];
      return form === "store"
        ? planStore(keys, { type: SET, client }, (workspace) => compute(workspace, keys.slice(1)))
        : planRead(keys, (workspace) => new Set(namesOf(compute(workspace, keys))));
    },
  };
}

function planSetCount([count, ...rest]: Args, client: ClientState): Plan {
  const keyCount = toAtLeast(1, count, "numkeys should be greater than 0");
  if (keyCount > rest.length) {
    throw new ReplyError("ERR Number of keys can't be greater than number of args");
  }

  const options = parseOptions(rest.slice(keyCount), ["limit"], keyCount);
  const keys = rest.slice(0, keyCount).map((key) => toKey(key, client));
  return planRead(keys, (workspace) =>
    countUpTo(combine("inter", readInputs(workspace, keys, SET), options), options),
  );
}

function optionsOf(operator: Operator, form: Form): string[] {
  if (form === "card") {
    return ["limit"];
  }
  const scoring = operator === "diff" ? [] : ["weights", "aggregate"];
  return form === "store" ? scoring : [...scoring, "withscores"];
}

function sortedSetCommand(operator: Operator, form: Form): Command {
  const name = `z${operator}${form}`;
  const allowed = optionsOf(operator, form);
  const verb = { "": "Returns", store: "Stores", card: "Counts" }[form];
  const optionList = allowed.length > 0 ? ` Options: ${allowed.join(", ").toUpperCase()}.` : "";

  const plan = (args: Args, client: ClientState) => {
    const [count, ...rest] = form === "store" ? args.slice(1) : args;
    const keyCount = Number(toInteger(count));
    if (keyCount < 1) {
      throw new ReplyError(`ERR at least 1 input key is needed for '${name}' command`);
    }
    if (keyCount > rest.length) {
      throw syntaxError();
    }

    const keys = rest.slice(0, keyCount).map((key) => toKey(key, client));
    const compute = (workspace: Workspace) => {
      // Redis reports WRONGTYPE before an invalid option, so the options are parsed only here.
      const inputs = readInputs(workspace, keys, SORTED_SET);
      const options = parseOptions(rest.slice(keyCount), allowed, keyCount);
      return { scores: combine(operator, inputs, options), options };
    };
    if (form === "store") {
      const target = { type: SORTED_SET, client };
      return planStore([toKey(args[0], client), ...keys], target, (workspace) => {
        const { scores } = compute(workspace);
        scores.forEach((score, member) => scores.set(member, toStoredScore(score)));
        return scores;
      });
    }
    return planRead(keys, (workspace) => {
      const { scores, options } = compute(workspace);
      return form === "card" ? countUpTo(scores, options) : toRankedReply(scores, options);
    });
  };

  return {
    name,
    group: "sorted-set",
    summary: `${verb} the ${TITLES[operator]} of sorted sets.${optionList}`,
    ...(form === "store"
      ? { arity: -4, access: "write", keys: FIRST_KEY, keyCountAt: 2 }
      : { arity: -3, access: "read", keyCountAt: 1 }),
    plan,
  };
}

function toRankedReply(scores: Members<number>, { withScores }: Options): Reply {
  const ranked = rankingOf(scores).slice();
  return withScores
    ? { pairs: ranked.map(({ member, score }) => [member, scoreReply(score)]) }
    : ranked.map(({ member }) => member);
}

const OPERATORS = Object.keys(TITLES) as Operator[];

export const ALGEBRA_COMMANDS: Command[] = [
  ...OPERATORS.flatMap((operator) => [setCommand(operator, ""), setCommand(operator, "store")]),
  {
    name: "sintercard",
    group: "set",
    summary: "Counts the intersection of sets. Option: LIMIT.",
    arity: -3,
    access: "read",
    keyCountAt: 1,
    plan: planSetCount,
  },
  ...OPERATORS.flatMap((each) => [sortedSetCommand(each, ""), sortedSetCommand(each, "store")]),
  sortedSetCommand("inter", "card"),
];
