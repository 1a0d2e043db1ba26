import { toKey } from "../commands/arguments.ts";
import {
  type Args,
  type ClientState,
  type Command,
  FIRST_KEY,
  onKeys,
  type Plan,
} from "../commands/command.ts";
import { collectionOf } from "../commands/types.ts";
import { fromStored, SET, toStored } from "./encoding.ts";
import { type Editor, namesOf, Planner } from "./plans.ts";
import { sample, toPopCount, toSampler } from "./sampling.ts";

const READS_SET = { group: "set", access: "read", keys: FIRST_KEY } as const;
const WRITES_SET = { group: "set", access: "write", keys: FIRST_KEY } as const;

const sets = new Planner(SET);

function planMove([from, to, member]: Args, client: ClientState): Plan {
  const [source, destination, name] = [toKey(from, client), toKey(to, client), toStored(member)];
  const remove = (editor: Editor<true>) => editor.delete([name]);
  const add = (editor: Editor<true>) => Number(editor.members.has(name) || editor.set(name, true));

  return onKeys({
    keys: [source, destination],
    kind: "modify",
    run(workspace) {
      const [giver, taker] = [workspace.get(source), workspace.get(destination)];
      if (giver === undefined) {
        return 0;
      }
      collectionOf(taker, SET);
      const isMember = collectionOf(giver, SET).members.has(name);
      if (!isMember || source === destination) {
        return Number(isMember);
      }

      // Add first, because the destination may be full.
      const added = sets.apply(add, taker, client).next;
      if (added !== undefined) {
        workspace.set(destination, added);
      }
      workspace.set(source, sets.apply(remove, giver, client).next ?? null);
      return 1;
    },
  });
}

export const SET_COMMANDS: Command[] = [
  {
    ...WRITES_SET,
    name: "sadd",
    summary: "Adds members, and returns how many are new.",
    arity: -3,
    plan: ([key, ...names], client) =>
      sets.edit(key, client, (editor) => {
        const missing = names.map(toStored).filter((name) => !editor.members.has(name));
        missing.forEach((name) => editor.set(name, true));
        return editor.changes.size;
      }),
  },
  {
    ...WRITES_SET,
    name: "srem",
    summary: "Removes members, and with the last one the key.",
    arity: -3,
    plan: (args, client) => sets.remove(args, client),
  },
  {
    ...WRITES_SET,
    name: "smove",
    summary: "Moves a member from one set to another.",
    arity: 4,
    keys: [1, 2, 1],
    plan: planMove,
  },
  {
    ...WRITES_SET,
    name: "spop",
    summary: "Removes and returns random members.",
    arity: -2,
    plan([key, ...args], client) {
      const count = toPopCount(args);
      return sets.edit(key, client, (editor) => {
        const names = sample(editor.members, count ?? 1);
        editor.delete(names);
        const popped = names.map(fromStored);
        return count === undefined ? (popped[0] ?? null) : new Set(popped);
      });
    },
  },
  {
    ...READS_SET,
    name: "smembers",
    summary: "Returns all members.",
    arity: 2,
    plan: ([key], client) => sets.read(key, client, (members) => new Set(namesOf(members))),
  },
  {
    ...READS_SET,
    name: "sismember",
    summary: "Returns whether a member exists.",
    arity: 3,
    plan: ([key, name], client) =>
      sets.read(key, client, (members) => Number(members.has(toStored(name)))),
  },
  {
    ...READS_SET,
    name: "smismember",
    summary: "Returns which of several members exist.",
    arity: -3,
    plan: ([key, ...names], client) =>
      sets.read(key, client, (members) => names.map((name) => Number(members.has(toStored(name))))),
  },
  {
    ...READS_SET,
    name: "scard",
    summary: "Returns the number of members.",
    arity: 2,
    plan: ([key], client) => sets.read(key, client, ({ size }) => size),
  },
  {
    ...READS_SET,
    name: "srandmember",
    summary: "Returns random members.",
    arity: -2,
    plan: ([key, ...args], client) => sets.read(key, client, toSampler(args)),
  },
  {
    ...READS_SET,
    name: "sscan",
    summary: "Returns a page of the matching members.",
    arity: -3,
    plan: (args, client) =>
      sets.scan(args, client, (members, matches) => namesOf(members).filter(matches)),
  },
];
