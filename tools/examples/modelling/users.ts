// Stores users with a unique e-mail address, and an index by team.
import type { Transaction } from "@dnd/client";
import { key } from "./keys.ts";
import { readUser, type User } from "./schema.ts";

const emailKey = (user: User) => key("emails", user.email.toLowerCase());

export async function saveUser(tx: Transaction, user: User): Promise<void> {
  await deleteUser(tx, user.id);
  tx.put(key("users", user.id), user);
  tx.put(emailKey(user), user.id, { ifNoneMatch: "*" });
  user.teams.forEach((team) => tx.put(key("teams", team, user.id), user.id));
}

export async function deleteUser(tx: Transaction, id: string): Promise<void> {
  const user = await readUser(tx, id);
  if (user === undefined) {
    return;
  }
  tx.delete(key("users", id));
  user.teams.forEach((team) => tx.delete(key("teams", team, id)));
  if ((await tx.get(emailKey(user))) === id) {
    tx.delete(emailKey(user));
  }
}
