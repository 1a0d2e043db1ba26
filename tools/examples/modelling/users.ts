// Stores users with a unique e-mail address, and an index by team.
import type { Transaction } from "@dnd/client";
import { idText, key } from "./keys.ts";
import { readUser, type User, userKey } from "./schema.ts";

const emailKey = (user: User) => key("emails", user.email.toLowerCase());
const teamKeys = (user: User) => user.teams.map((id) => key("teams", idText(id), idText(user.id)));

export async function saveUser(tx: Transaction, user: User): Promise<void> {
  const old = await readUser(tx, user.id);
  if (old !== undefined) {
    await removeFromIndexes(tx, old);
  }

  const { contentType, expiresAt } = (await tx.entry(userKey(user.id))) ?? {};
  tx.put(userKey(user.id), { ...old, ...user }, { contentType });

  // The index keys expire with the record, or its address would stay taken for ever.
  const ttlMs = expiresAt === undefined ? null : Math.max(1, expiresAt - Date.now());
  tx.put(emailKey(user), user.id, { ttlMs, ifNoneMatch: "*" });
  teamKeys(user).forEach((name) => tx.put(name, user.id, { ttlMs }));
}

/** Returns false if there is no such user. */
export async function deleteUser(tx: Transaction, id: string): Promise<boolean> {
  const user = await readUser(tx, id);
  if (user === undefined) {
    return false;
  }
  await removeFromIndexes(tx, user);
  tx.delete(userKey(id));
  return true;
}

async function removeFromIndexes(tx: Transaction, user: User): Promise<void> {
  teamKeys(user).forEach((name) => tx.delete(name));

  // Until the migration has ended, another user may hold the address.
  const holder = await tx.get(emailKey(user));
  if (holder !== undefined && idText(holder) === idText(user.id)) {
    tx.delete(emailKey(user));
  }
}
