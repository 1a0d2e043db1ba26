// What the commands on hashes, sets and sorted sets have in common. A collection is one value, so
// each operation on the store reads or rewrites all of it.
import { toKey } from "../commands/arguments.ts";
import {
  type Args,
  type ClientState,
  modifyKey,
  type Plan,
  readKey,
  rewriteKey,
} from "../commands/command.ts";
import { parseScanOptions, toPosition } from "../commands/generic.ts";
import { collectionOf, Draft } from "../commands/types.ts";
import { compileGlob } from "../glob.ts";
import type { Changed, StoredValue } from "../host.ts";
import { type Reply, RefusalError } from "../reply.ts";
import { EditedCollection } from "./edited_collection.ts";
import { type CollectionType, fromStored, type Members, toStored } from "./encoding.ts";
import { hashRankingOf } from "./ranking.ts";

/**
 * Each page of a scan reads the whole value, so a small COUNT is not followed. A page still has to
 * fit Lua's `unpack`.
 */
const PAGE_MEMBERS = 1000;

/** A script may ask for less, because it blocks the node while it handles a page. */
const MIN_SCRIPT_PAGE_MEMBERS = 100;

/** Redis returns a compact collection of up to this size as one page, and callers rely on it. */
const MAX_COMPACT_MEMBERS = 512;

/** Matching takes time for each byte of the pattern and of the members, and cannot yield. */
const MAX_PATTERN_BYTES = 512;

/** Collects the changes of one command, which take effect only if the command succeeds. */
export class Editor<Value> {
  /** The members before the command. */
  readonly members: Members<Value>;
  readonly changes: Map<string, Value | null> = new Map();
  readonly #checkLength: (bytes: number) => void;
  #addedNameBytes = 0;

  constructor(members: Members<Value>, checkLength: (bytes: number) => void) {
    this.members = members;
    this.#checkLength = checkLength;
  }

  get(name: string): Value | undefined {
    return (this.changes.has(name) ? this.changes : this.members).get(name) ?? undefined;
  }

  /** @returns whether the member is new */
  set(name: string, value: Value): boolean {
    const isNew = this.get(name) === undefined;
    if (isNew) {
      // V8 hashes a string above 16 KiB by its length alone, so a map of many such names takes
      // quadratic time to fill. Stop as soon as they cannot fit.
      this.#addedNameBytes += name.length;
      this.#checkLength(this.#addedNameBytes);
    }
    this.changes.set(name, value);
    return isNew;
  }

  /** @returns how many of the members existed */
  delete(names: readonly string[]): number {
    let count = 0;
    for (const name of names) {
      if (this.get(name) !== undefined) {
        this.changes.set(name, null);
        count++;
      }
    }
    return count;
  }
}

type Edit<Value> = (editor: Editor<Value>) => Reply;

/** Plans the commands of one type of collection. An absent key counts as an empty collection. */
export class Planner<Value> {
  readonly #type: CollectionType<Value>;

  constructor(type: CollectionType<Value>) {
    this.#type = type;
  }

  read(key: Buffer, client: ClientState, replyOf: (members: Members<Value>) => Reply): Plan {
    return readKey(toKey(key, client), (current) =>
      replyOf(collectionOf(current, this.#type).members),
    );
  }

  /** Keeps the expiry time, and deletes the key with its last member. */
  edit(key: Buffer, client: ClientState, edit: Edit<Value>): Plan {
    return modifyKey(toKey(key, client), (current) => this.apply(edit, current, client));
  }

  /** Like {@linkcode edit}, for a command that nearly always changes the collection. */
  rewrite(key: Buffer, client: ClientState, edit: Edit<Value>): Plan {
    return rewriteKey(toKey(key, client), (current) => this.apply(edit, current, client));
  }

  /** HDEL, SREM and ZREM. */
  remove([key, ...names]: Args, client: ClientState): Plan {
    return this.edit(key, client, (editor) => editor.delete(names.map(toStored)));
  }

  /**
   * HSCAN, SSCAN and ZSCAN.
   *
   * @param pageOf returns each matching member, followed by its value if it has one
   */
  scan(
    [key, cursor, ...options]: Args,
    client: ClientState,
    pageOf: (members: Members<Value>, matches: (member: string) => boolean) => string[],
  ): Plan {
    const position = toPosition(cursor);
    return this.read(key, client, (members) => {
      // Redis ignores the options if the key is absent.
      const { pattern, count } = parseScanOptions(members.size > 0 ? options : [], {
        hasTypes: false,
      });
      const minSize = client.isScript === true ? MIN_SCRIPT_PAGE_MEMBERS : PAGE_MEMBERS;
      const pageSize = Math.min(Math.max(count, minSize), PAGE_MEMBERS);
      const { page, next } = pageAt(members, position, pageSize);
      return [String(next), pageOf(page, toMatcher(pattern))];
    });
  }

  /** Returns a new collection, or null if it has no members. */
  create(members: Members<Value>, client: ClientState): StoredValue | null {
    const fill = (editor: Editor<Value>) => {
      members.forEach((value, name) => editor.set(name, value));
      return null;
    };
    return this.apply(fill, undefined, client).next ?? null;
  }

  /** Returns what an edit makes of a value. */
  apply(edit: Edit<Value>, current: StoredValue | undefined, client: ClientState): Changed<Reply> {
    const previous = collectionOf(current, this.#type);
    const editor = new Editor(previous.members, (bytes) => this.#checkLength(bytes, client));
    const result = edit(editor);
    if (editor.changes.size === 0) {
      return { result };
    }

    const edited = new EditedCollection(previous, editor.changes);
    // A collection that was stored under a higher limit must still be able to shrink.
    if (edited.length > previous.length) {
      this.#checkLength(edited.length, client);
    }
    const next = edited.members.size === 0 ? null : new Draft(edited, current?.expiresAt);
    return { next, result };
  }

  #checkLength(bytes: number, { host }: ClientState): void {
    const { maxValueBytes } = host.keyspace;
    if (bytes > maxValueBytes) {
      throw new RefusalError(
        "value-size",
        `ERR ${this.#type.name} exceeds maximum allowed size: it takes ${bytes} bytes or more as ` +
          `JSON, and the limit is ${maxValueBytes} (--max-value-bytes)`,
      );
    }
  }
}

export function namesOf(members: Members<unknown>): string[] {
  return Array.from(members.keys(), fromStored);
}

/**
 * A cursor is the hash at which its page starts, so edits between two pages cannot make a scan miss
 * a member. As in Redis, a small collection is one page, whatever the cursor.
 */
function pageAt<Value>(
  members: Members<Value>,
  cursor: number,
  pageSize: number,
): { page: Members<Value>; next: number } {
  if (members.size <= Math.max(pageSize, MAX_COMPACT_MEMBERS)) {
    return { page: members, next: 0 };
  }

  const ranking = hashRankingOf(members);
  const start = ranking.countWhile(({ score }) => score < cursor);
  const lastHash = ranking.at(start + pageSize - 1)?.score ?? Infinity;
  const end = ranking.countWhile(({ score }) => score <= lastHash);
  const names = ranking.slice(start, end).map(({ name }) => name);
  return {
    page: new Map(names.map((name) => [name, members.get(name) as Value])),
    next: ranking.at(end)?.score ?? 0,
  };
}

function toMatcher(pattern: string): (member: string) => boolean {
  if (pattern === "*") {
    return () => true;
  }

  if (pattern.length > MAX_PATTERN_BYTES) {
    const reason = `pattern of ${pattern.length} bytes is too long: the limit is ${MAX_PATTERN_BYTES}`;
    throw new RefusalError("argument", `ERR ${reason}`);
  }
  const glob = compileGlob(pattern, MAX_PATTERN_BYTES);
  return (member) => glob.matches(Buffer.from(member, "latin1"));
}
