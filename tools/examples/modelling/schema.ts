// Reads a user in either of its stored shapes.
import type { Transaction } from "@dnd/client";
import { idText, key } from "./keys.ts";

export type User = { id: string; email: string; teams: string[] };
type OldUser = { id: string; email: string; team?: string | null };

export const userKey = (id: string) => key("users", idText(id));

export const readUser = (tx: Transaction, id: string) => readUserAt(tx, userKey(id));

export async function readUserAt(tx: Transaction, name: string): Promise<User | undefined> {
  const user = await tx.get<User | OldUser | null>(name);
  if (user === undefined) {
    return undefined;
  }
  if (typeof user?.email !== "string") {
    throw new TypeError(`The record at ${name} is not a user with an email`);
  }
  if (userKey(user.id) !== name) {
    throw new Error(`The user at ${name} has the id of ${userKey(user.id)}. Move it there`);
  }

  if ("teams" in user) {
    return user;
  }
  const { team = null, ...rest } = user;
  return { ...rest, teams: team === null ? [] : [team] };
}
