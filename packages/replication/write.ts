import type { Entry } from "@dnd/protocol";
import { partitionOf, StoreError } from "@dnd/store";
import type { Answer, Question } from "./calls.ts";
import type { LocalNode } from "./local_node.ts";
import type { Member } from "./member.ts";
import { agree, collect, type Copies, countCopies, countHolders, mustAgree } from "./quorum.ts";
import { lookUp, readAgreed, soon, spread } from "./read.ts";
import { ReplicationError } from "./replication_error.ts";

export interface WriteOptions {
  /** Time to live in milliseconds. Default: for ever. */
  ttlMs?: number;
  /** How many holders must have it on disk before the answer. Default `one`. */
  w?: Copies;
  /** Only if this is the version that is there, one of several with commas between them, or any (`*`). */
  ifMatch?: string;
  /** Only if it is none of these. */
  ifNoneMatch?: string;
  /** Ends the wait; the write stays. Default: after 10 s. */
  signal?: AbortSignal;
}

/** What became of a write. */
export interface Receipt {
  entry: Entry;
  /** Whether there was a value before. */
  existed: boolean;
  /** How many members had it on disk by the time of the answer. */
  acked: number;
  /** How many were asked for. */
  needed: number;
  /** How many should have it. */
  holders: number;
}

/** A key and its value; without one it is a delete. */
export type NewEntry = Pick<Entry, "key" | "value" | "contentType">;

type Written = Pick<Receipt, "entry" | "existed">;

/**
 * Writes a key for a client, whoever holds it. See {@linkcode Replicator.write}.
 *
 * The write gets its version here, a later one than any that is known, and goes to all who announce the key. It is never passed on:
 * what hangs somewhere and arrives late is still the same write.
 */
export async function write(
  node: LocalNode,
  change: NewEntry,
  options: WriteOptions = {},
): Promise<Receipt> {
  const { w = "one", ttlMs, ifMatch, ifNoneMatch, signal } = options;
  const { key } = change;
  const partition = partitionOf(key);
  const needed = await countCopies(node.view, w, partition, signal);
  const hasCondition = ifMatch !== undefined || ifNoneMatch !== undefined;
  const holders = node.view.owners(partition).length;
  if (!mustAgree(w)) {
    const write = hasCondition ? writeIf : writePlainly;
    const { entry, existed } = await write(node, change, options);
    return { entry, existed, acked: 1, needed, holders };
  }
  // Several copies agree on what is there, so that the new version is later, and then on the write.
  const withoutValue = !hasCondition;
  const replaces = await readAgreed(node, key, needed, { signal, withoutValue });
  const written = hasCondition
    ? await writeIf(node, change, options, replaces)
    : newVersion(node, change, ttlMs, replaces);
  const acked = await agreeOn(node, written.entry, needed, signal);
  return { ...written, acked, needed, holders };
}

function newVersion(
  { map }: LocalNode,
  change: NewEntry,
  ttlMs: number | undefined,
  replaces: Entry | undefined,
): Written {
  const entry = map.newEntry(change, { ttlMs, replaces });
  return { entry, existed: replaces?.value !== undefined };
}

/** Waits until as many holders as needed have a write on disk. Returns how many have. */
async function agreeOn(
  node: LocalNode,
  entry: Entry,
  needed: number,
  signal?: AbortSignal,
): Promise<number> {
  const { view, peers } = node;
  const partition = partitionOf(entry.key);
  const push = async (member?: Member) => {
    if (member !== undefined) return peers.push(member, entry);
    if (view.closing.has(partition)) throw new Error("This node gives the key away");
    await keep(node, entry);
    return { entry, isHolder: view.holds.has(partition) };
  };
  const { words, isEnough } = await agree(view, partition, needed, push, signal);
  const acked = countHolders(words);
  if (isEnough) return acked;
  const message = `${acked} of ${needed} holders have the write on disk. It stays and will spread`;
  throw new ReplicationError("quorum-unavailable", message, { outcome: "partial", acked, needed });
}

/** One copy is enough: this node's, if it takes writes for the key, else that of the first member that answers. */
async function writePlainly(
  node: LocalNode,
  change: NewEntry,
  { ttlMs, signal }: WriteOptions,
): Promise<Written> {
  const { map, view, peers } = node;
  const { entry: replaces } = await lookUp(node, change.key, { signal, withoutValue: true });
  const written = newVersion(node, change, ttlMs, replaces);
  const { entry } = written;
  const partition = partitionOf(entry.key);
  // The others write it to their disks while this node writes it to its own.
  const pushes = view.announcers(partition).map((member) => peers.push(member, entry));
  const taken = collect(pushes, () => true, signal);
  if (view.takesWrites(partition) && (!map.isHanging || pushes.length === 0)) {
    try {
      await keep(node, entry);
      return written;
    } catch (error) {
      const isFull = error instanceof StoreError && error.code === "storage-full";
      if (!isFull || pushes.length === 0) throw error;
    }
  }
  // Who reads through this node next asks the first one.
  await soon(pushes[0]);
  if ((await taken).length === 0) await keepForOthers(node, entry);
  // Others have it, so this node does not have all any more.
  else await soon(view.miss([partition]));
  return written;
}

/** Nobody who should have a write is in reach: the next living member of the ring keeps it until they are. */
async function keepForOthers(node: LocalNode, entry: Entry): Promise<void> {
  const { view, peers } = node;
  const partition = partitionOf(entry.key);
  for (const member of view.ranking(partition)) {
    if (member === undefined) {
      if (!view.closing.has(partition)) return keep(node, entry);
    } else if (await peers.push(member, entry).catch(() => undefined)) return;
  }
  const message = "Cannot write: nobody in reach takes this key now";
  throw new ReplicationError("not-ready", message, { outcome: "unknown" });
}

/** Stores a client's write here. */
async function keep({ map, feed }: LocalNode, entry: Entry): Promise<void> {
  feed.add(await map.merge([entry]));
}

/**
 * A condition is checked by the first living holder of the key, whoever was asked, so that two writers rarely both win.
 *
 * @param known what others have agreed on: the one that decides may have missed it
 */
async function writeIf(
  node: LocalNode,
  change: NewEntry,
  { ttlMs, ifMatch, ifNoneMatch, signal }: WriteOptions,
  known?: Entry,
): Promise<Written> {
  const { map, view, peers } = node;
  const partition = partitionOf(change.key);
  const question = { entry: { ...change, version: "" }, ttlMs, ifMatch, ifNoneMatch };
  const ask = async (missed: Entry[], member?: Member) => {
    if (member === undefined) {
      await map.merge(missed);
      return decide(node, question);
    }
    try {
      if (missed.length > 0) await peers.ask(member, "take", { entries: missed }, signal);
      return await peers.ask(member, "write", question, signal);
    } catch (cause) {
      const message = `${member.address}, which decides about this key, did not answer`;
      throw new ReplicationError("timeout", message, { outcome: "unknown", cause });
    }
  };
  for (const member of view.ranking(partition)) {
    const { id } = member ?? view.self;
    const missed = known && view.announcements.has(id, partition) ? [known] : [];
    const answer = await ask(missed, member);
    if (answer.isStranger) continue;
    const { entry, existed } = answer;
    if (entry === undefined) {
      const message = "Cannot write: the condition does not hold";
      throw new ReplicationError("precondition-failed", message);
    }
    // Who reads through this node next finds it, too.
    await spread(node, entry, id);
    return { entry, existed };
  }
  throw new ReplicationError("not-ready", "Cannot write: nobody in reach holds this key yet");
}

/** A write with a condition, on the member that decides about its key. */
export async function decide(
  { map, view, feed }: LocalNode,
  { entry: { key, value, contentType }, ttlMs, ifMatch, ifNoneMatch }: Question<"write">,
): Promise<Answer<"write">> {
  const partition = partitionOf(key);
  if (!view.isSure(partition)) return { existed: false, isStranger: true };
  let existed = false;
  const options = {
    if: (version: string | undefined) => {
      existed = version !== undefined;
      return isMet(version, ifMatch, ifNoneMatch);
    },
  };
  try {
    const entry =
      value === undefined
        ? await map.delete(key, options)
        : await map.set(key, value, { ...options, ttlMs, contentType });
    feed.add([entry]);
    return { entry, existed, isStranger: false };
  } catch (error) {
    if (!(error instanceof StoreError && error.code === "precondition-failed")) throw error;
    return { existed: false, isStranger: false };
  }
}

/** Whether the conditions of a write hold for the version that is there. */
function isMet(version: string | undefined, ifMatch?: string, ifNoneMatch?: string): boolean {
  const isAmong = (versions: string) =>
    version !== undefined && (versions === "*" || versions.split(",").includes(version));
  return (
    (ifMatch === undefined || isAmong(ifMatch)) &&
    !(ifNoneMatch !== undefined && isAmong(ifNoneMatch))
  );
}
