// RENAME, as a copy and a delete. The source is deleted only after the copy is durable, and only if
// it is still the version that was copied. A failure or a race can therefore leave the value under
// both keys, but never under neither.
import type { Keyspace, Requester, StoredValue } from "../host.ts";
import { OK, type Reply, ReplyError } from "../reply.ts";
import { toKey } from "./arguments.ts";
import type { Command } from "./command.ts";
import { withExpiry } from "./expiry.ts";

interface Renaming {
  source: string;
  destination: string;
  requester: Requester;
  onWrite: () => void;
}

async function rename(
  keyspace: Keyspace,
  { source, destination, requester, onWrite }: Renaming,
): Promise<Reply> {
  // Read through `modify` instead of `get`, because `Keyspace` promises the `version` of a value
  // only to a change function. The delete below compares that version.
  const copied = await keyspace.modify(source, (current) => ({ result: current }), {
    likelyEffect: "read",
  });
  if (copied === undefined) {
    throw new ReplyError("ERR no such key");
  }
  if (source === destination) {
    return OK;
  }

  await copyTo(keyspace, destination, copied, requester);
  onWrite();

  // If another client has written the source since the copy, deleting it would lose that write.
  // The value then stays under both keys.
  return keyspace.modify(
    source,
    (current) => {
      const isRewritten = current !== undefined && current.version !== copied.version;
      return { next: isRewritten ? undefined : null, result: OK };
    },
    { likelyEffect: "write", requester },
  );
}

/** Resolves once a majority has the copy, which a plain `put` on some stores does not ensure. */
function copyTo(
  keyspace: Keyspace,
  destination: string,
  copied: StoredValue,
  requester: Requester,
): Promise<void> {
  if (keyspace.isAlwaysWritable !== true) {
    return keyspace.put(destination, copied, undefined, requester);
  }
  return keyspace.modify(
    destination,
    (_, now) => ({ next: withExpiry(copied, copied.expiresAt, now), result: undefined }),
    { likelyEffect: "write", inputBytes: copied.value.length, requester },
  );
}

export const RENAME_COMMAND: Command = {
  name: "rename",
  group: "generic",
  summary: "Copies a key to another name, and then deletes it. It is not atomic.",
  arity: 3,
  access: "write",
  keys: [1, 2, 1],
  plan([from, to], client) {
    const [source, destination] = [toKey(from, client), toKey(to, client)];
    return {
      type: "task",
      keys: [source, destination],
      run: (onWrite, _signal, requester) =>
        rename(client.host.keyspace, { source, destination, requester, onWrite }),
    };
  },
};
