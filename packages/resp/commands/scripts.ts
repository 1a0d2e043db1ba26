// EVAL and SCRIPT. The folder scripting/ has what runs and stores the scripts.
import { isUnderAny, permittedTo } from "../permissions.ts";
import { OK, RefusalError, ReplyError } from "../reply.ts";
import { usesArgumentsAsKeys } from "../scripting/argument_keys.ts";
import { type EvalRequest, Evaluation } from "../scripting/evaluation.ts";
import { noScriptError } from "../scripting/script_client.ts";
import { type Script, SCRIPTS_PREFIX, sha1Hex } from "../scripting/script_store.ts";
import { toInteger, toKey, toKeyIfValid, toKeyword } from "./arguments.ts";
import { type Args, type ClientState, type Command, onKeys, type Plan, task } from "./command.ts";

const SHA_LENGTH = 40;

/** Limits the arguments of SCRIPT EXISTS, which reads the store once for each of them. */
const MAX_QUERIED_SCRIPTS = 1000;

/** A script that only reads needs no more than a password that can read. */
const SCRIPTING = { group: "scripting", access: "read" } as const;

type LookUp = EvalRequest["lookUp"];

function toScript(source: Buffer): Script {
  return { source, sha: sha1Hex(source) };
}

function mayWrite(client: ClientState, keyOrPrefix: string): boolean {
  return isUnderAny(permittedTo(client, "write"), keyOrPrefix);
}

function bySource(source: Buffer, { scripts }: ClientState): EvalRequest["findScript"] {
  const script = toScript(source);
  return () => scripts.peek(script.sha) ?? scripts.offer(script);
}

function bySha(argument: Buffer, { scripts }: ClientState): EvalRequest["findScript"] {
  if (argument.length !== SHA_LENGTH) {
    throw noScriptError();
  }
  const sha = toKeyword(argument);
  return () => scripts.peek(sha) ?? scripts.find(sha);
}

/** Returns undefined for anything but a SHA-1, because a mistaken argument could be a secret. */
function parseSha(argument: Buffer): string | undefined {
  const text = argument.length === SHA_LENGTH ? toKeyword(argument) : "";
  return /^[\da-f]+$/.test(text) ? text : undefined;
}

function toKeyCount(argument: Buffer, available: number): number {
  const count = Number(toInteger(argument));
  if (count > available) {
    throw new ReplyError("ERR Number of keys can't be greater than number of args");
  }
  if (count < 0) {
    throw new ReplyError("ERR Number of keys can't be negative");
  }
  return count;
}

function planEval(
  [script, keyCount, ...rest]: Args,
  client: ClientState,
  { find, isReadOnly, lookUp }: { find: typeof bySha; isReadOnly: boolean; lookUp: LookUp },
): Plan {
  const findScript = find(script, client);
  const keys = rest.splice(0, toKeyCount(keyCount, rest.length));
  const declared = find === bySource && usesArgumentsAsKeys(script) ? [...keys, ...rest] : keys;
  const { storeKeys, forbiddenKeys } = resolveKeys(declared, client);
  const writableKeys = new Set(storeKeys.filter((key) => mayWrite(client, key)));

  // The script gets a copy of the client's state. It runs later, and by then a pipelined SELECT may
  // have changed the connection's database.
  const request = { findScript, lookUp, keys, args: rest, isReadOnly };
  const access = { storeKeys: new Set(storeKeys), writableKeys, forbiddenKeys };
  const evaluation = new Evaluation({
    ...request,
    ...access,
    client: { ...client, isScript: true },
  });

  if (storeKeys.length === 0) {
    return task((signal) => evaluation.runWithoutKey(signal));
  }
  return onKeys({
    keys: storeKeys,
    kind: isReadOnly || writableKeys.size === 0 ? "read" : "modify",
    run: (workspace) => evaluation.run(workspace),
    script: evaluation,
  });
}

/**
 * Some applications declare other arguments as further keys. One that is too long or not permitted
 * is therefore left out, and fails the script only if that uses it.
 */
function resolveKeys(
  declared: readonly Buffer[],
  client: ClientState,
): { storeKeys: string[]; forbiddenKeys: Set<string> } {
  const readable = permittedTo(client, "read");
  const storeKeys: string[] = [];
  const forbiddenKeys = new Set<string>();

  for (const [position, argument] of declared.entries()) {
    const key = position === 0 ? toKey(argument, client) : toKeyIfValid(argument, client);
    if (key !== undefined && (position === 0 || isUnderAny(readable, key))) {
      storeKeys.push(key);
    } else if (key !== undefined) {
      forbiddenKeys.add(key);
    }
  }
  return { storeKeys, forbiddenKeys };
}

/** @param lookUp finds the commands of `redis.call` in the table that these become part of */
export function scriptCommands(lookUp: LookUp): Command[] {
  const evalCommand = (name: string, find: typeof bySha, summary: string): Command => ({
    ...SCRIPTING,
    name,
    summary,
    arity: -3,
    keyCountAt: 2,
    scriptShaOf: ([script]) => script && (find === bySource ? sha1Hex(script) : parseSha(script)),
    plan: (args, client) =>
      planEval(args, client, { find, isReadOnly: name.endsWith("_ro"), lookUp }),
  });

  return [
    evalCommand("eval", bySource, "Runs a Lua script on the keys that it declares."),
    evalCommand("evalsha", bySha, "Runs a stored script on the keys that it declares."),
    evalCommand("eval_ro", bySource, "Runs a Lua script that does not write."),
    evalCommand("evalsha_ro", bySha, "Runs a stored script that does not write."),
    {
      ...SCRIPTING,
      name: "script|load",
      summary: "Stores a script for every node, and returns its SHA-1.",
      arity: 3,
      plan([source], { scripts }) {
        const script = toScript(source);
        return task(() => scripts.load(script).then(() => script.sha));
      },
    },
    {
      ...SCRIPTING,
      name: "script|exists",
      summary: "Returns which of the scripts are stored.",
      arity: -3,
      plan(shas, { scripts }) {
        if (shas.length > MAX_QUERIED_SCRIPTS) {
          throw new RefusalError(
            "request-size",
            `ERR ask for at most ${MAX_QUERIED_SCRIPTS} scripts at a time`,
          );
        }
        return task(async (signal) =>
          (await scripts.exist(shas.map(toKeyword), signal)).map(Number),
        );
      },
    },
    {
      ...SCRIPTING,
      name: "script|flush",
      summary: "Deletes all stored scripts.",
      arity: -2,
      access: "write",
      plan(args, client) {
        if (args.length > 1 || !args.every((mode) => /^a?sync$/.test(toKeyword(mode)))) {
          throw new ReplyError("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
        }
        if (!mayWrite(client, SCRIPTS_PREFIX)) {
          throw new ReplyError("NOPERM No permissions to delete the scripts of all clients");
        }
        return task(() => client.scripts.flush().then(() => OK));
      },
    },
  ];
}
