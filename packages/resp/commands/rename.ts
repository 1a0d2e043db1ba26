// RENAME, as a copy and a delete. The source is deleted only after the copy is durable, and only if
// it is still the version that was copied. A failure or a race can therefore leave the value under
// both keys, but never under neither.
import type { Keyspace } from "../host.ts";
import { OK, type Reply, ReplyError } from "../reply.ts";
import { toKey } from "./arguments.ts";
import type { Command } from "./command.ts";
import { withExpiry } from "./expiry.ts";

const MAX_ATTEMPTS = 8;

async function rename(
  keyspace: Keyspace,
  { source, destination, onWrite }: { source: string; destination: string; onWrite: () => void },
): Promise<Reply> {
  // Only a change function gets the version in the form that the delete will compare.
  let latest = await keyspace.modify(source, (current) => ({ result: current }));
  if (latest === undefined) {
    throw new ReplyError("ERR no such key");
  }
  if (source === destination) {
    return OK;
  }

  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const copied: NonNullable<typeof latest> = latest;
    await keyspace.modify(destination, (_, now) => ({
      next: withExpiry(copied, copied.expiresAt, now),
      result: undefined,
    }));
    onWrite();

    latest = await keyspace.modify(source, (current) =>
      current === undefined || current.version === copied.version
        ? { next: null, result: undefined }
        : { result: current },
    );
    if (latest === undefined) {
      return OK;
    }
  }
  throw new ReplyError("ERR the key was copied but not deleted, because it keeps being written");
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
      run: (onWrite) => rename(client.host.keyspace, { source, destination, onWrite }),
    };
  },
};
